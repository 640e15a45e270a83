import { expect } from 'chai'
import { startedByNpm } from '../../../lib/cli/stop-signal.ts'

describe('a peer that npm started', () => {
  const foreground = [
    'vivarium',
    'vivarium serve zoo.cfg',
    'NODE_ENV=production vivarium serve zoo.cfg >log 2>&1',
    'mkdir -p data && exec vivarium serve zoo.cfg &>log',
    'node node_modules/vivarium/dist/lib/cli/main.js serve zoo.cfg',
  ]
  const outliving = [
    undefined,
    './start-all.sh',
    'nohup vivarium serve zoo.cfg >log 2>&1 &',
    'vivarium serve zoo.cfg & sleep 5 && echo started',
    'setsid vivarium serve zoo.cfg',
    'pm2 start vivarium -- serve zoo.cfg',
  ]
  for (const script of foreground) {
    it(`ends with it: ${script}`, () => expect(startedByNpm({ npm_lifecycle_script: script })).to.equal(true))
  }
  for (const script of outliving) {
    it(`may outlive it: ${script}`, () => {
      expect(startedByNpm(script === undefined ? {} : { npm_lifecycle_script: script })).to.equal(false)
    })
  }
})
