/** Runs `vivarium sync` against Apache ZooKeeper, which checks that the reference accepts our client's requests. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { vivarium } from '../../support/command-line.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { absence, Reference } from './reference.ts'

describe('vivarium sync with Apache ZooKeeper', function () {
  this.timeout(60_000)

  it('copies creations, changes and deletions to the server, and back into a folder', async function () {
    const why = absence()
    if (why !== undefined) {
      console.log(`      skipped: ${why}`)
      this.skip()
    }
    const folder = testFolder()
    const reference = await Reference.start()
    const run = async (...words: string[]): Promise<readonly string[]> => {
      const server = ['--server', `127.0.0.1:${reference.port}`]
      return (await vivarium(['sync', ...words, '/apps/config', ...server, '--once'])).lines
    }
    try {
      const config = join(folder, 'config')
      mkdirSync(join(config, 'sub'), { recursive: true })
      writeFileSync(join(config, 'sub', 'a.yaml'), 'city: Zürich')
      writeFileSync(join(config, 'b.toml'), 'n = 1')
      expect(await run(config)).to.deep.equal(['/apps/config/b.toml created', '/apps/config/sub/a.yaml created'])
      rmSync(join(config, 'sub'), { recursive: true })
      writeFileSync(join(config, 'b.toml'), 'n = 2')
      expect(await run(config)).to.deep.equal(['/apps/config/b.toml changed: n', '/apps/config/sub/a.yaml deleted'])
      expect(await run(join(folder, 'copy'), '--to-folder')).to.deep.equal(['/apps/config/b.toml created'])
      expect(await run(config)).to.deep.equal(['in sync: nothing to change'])
    } finally {
      await reference.stop()
    }
  })
})
