/** Jest's environment jsdom, which many projects with a user interface set for all their tests. */
import { expect } from 'chai'
import { run, write } from '../bundlers/project.ts'
import { install } from './projects.ts'

const WORKS = `
const { start } = require('vivarium')
const { Bus, Lock, lead } = require('vivarium/recipes')
const member = {
  VIVARIUM_STORE: require('node:url').pathToFileURL('store').href,
  VIVARIUM_ADDRESS: '127.0.0.1',
  VIVARIUM_SECRET: 'sixteen bytes or more',
}
test.each([{}, { VIVARIUM_DATA_DIR: 'data' }, member])('starts with %j', async env => {
  const zk = await start({ env })
  await new Lock(zk, '/lock').run(() => zk.create('/a', { n: 1 }))
  expect((await zk.get('/a')).value).toEqual({ n: 1 })
  expect(await lead(zk, '/lead', async () => 1)).toBe(1)
  const bus = await Bus.open(zk, '/bus', { address: '127.0.0.1' })
  await bus.serve('echo', (_, value) => value)
  expect(await bus.request('echo', 'key', 'hello')).toBe('hello')
  await zk.close()
}, 60_000)`
const REFUSES = `test('refuses', () => expect(require('vivarium').start({ env: {} })).rejects.toThrow('jsdom'))`

export function describeJestJsdom(): void {
  describe('Jest with jsdom', () => {
    for (const [what, version, spec, numPassedTests] of [
      ['runs start()', '30.5.2', WORKS, 3],
      ['is refused with the cause', '29.7.0', REFUSES, 1],
    ] as const)
      it(`${what} in version ${version}`, async () => {
        const project = await install({ jest: version, 'jest-environment-jsdom': version })
        write(project, { 'a.test.js': spec })
        const printed = await run(project, ['npx', '--no', '--', 'jest', '--json', '--env=jsdom'])
        expect(JSON.parse(printed.trimEnd().split('\n').at(-1)!)).to.include({ success: true, numPassedTests })
      })
  })
}
