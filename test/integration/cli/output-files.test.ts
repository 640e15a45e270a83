import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { vivarium } from '../../support/command-line.ts'
import { cleanUp, openPeers, serversOf } from '../../support/peers/admin-site.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('a command that writes a file', function () {
  this.timeout(60_000)
  const file = join(testFolder(), 'package.json')
  let env: NodeJS.ProcessEnv
  before(async () => {
    env = { VIVARIUM_SERVER: serversOf(await openPeers(1, { clientPort: { port: 0, host: '127.0.0.1' } })) }
  })
  after(cleanUp)
  const codeOf = async (...words: string[]) => (await vivarium(words, { env })).code

  for (const words of [['export', '/'], ['backup'], ['bench', '--out']])
    it(`${words[0]} keeps a file that it has not written`, async () => {
      writeFileSync(file, '{}')
      const { code, stderr } = await vivarium([...words, file], { env })
      expect([code, stderr.includes('--force'), readFileSync(file, 'utf8')]).to.deep.equal([64, true, '{}'])
    })

  for (const words of [['export', '/'], ['backup']])
    it(`${words[0]} replaces its own file, an empty one, and any other with --force`, async () => {
      writeFileSync(file, '{}')
      expect([await codeOf(...words, file, '--force'), await codeOf(...words, file)]).to.deep.equal([0, 0])
      writeFileSync(file, '')
      expect(await codeOf(...words, file)).to.equal(0)
    })
})
