/** A member of `start()` whose shared map fills the application's heap, while the heap of its peer has room. */
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { root } from '../../support/built.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

/** Each value of 50 kB takes 200 kB when it is decoded. */
const MEMBER = `
import { sharedMap, start } from 'vivarium'

const zk = await start({ wait: true, sessionTimeoutMs: 40_000 })
const map = await sharedMap(zk, '/entries')
const list = Array(25_000).fill(1)
const warning = () => zk.health().causes.find(({ code }) => code === 'memory-low')?.message
for (let at = 0; at < 200; at++) await map.set('same', [list, at])
console.log('after garbage:', warning())
let count = 0
while (warning() === undefined) await map.set('key ' + count++, list)
await map.set('one more', list)
console.log('after a further write:', warning())
await zk.close()`

describe('a member with a heap of 64 MiB', function () {
  this.timeout(120_000)

  it("warns when a map fills the application's heap, and not for garbage, and refuses no write", async () => {
    const env = {
      VIVARIUM_STORE: pathToFileURL(testFolder()).href,
      VIVARIUM_SECRET: 'the secret of a small heap',
      VIVARIUM_ADDRESS: '127.0.0.1',
    }
    const args = ['--max-old-space-size=64', '--input-type=module', '-e', MEMBER]
    const program = new RunningProgram(process.execPath, args, { cwd: root, env, lineWaitMs: 100_000 })
    try {
      expect((await program.line(/^after garbage: (.*)/))[1]).to.equal('undefined')
      expect((await program.line(/^after a further write: (.*)/))[1]).to.include("the application's heap nears")
      await program.line(/the application's heap nears its limit.*health=memory-low/)
    } finally {
      await program.kill()
    }
  })
})
