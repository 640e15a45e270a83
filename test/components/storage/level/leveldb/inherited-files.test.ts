import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readlinkSync } from 'node:fs'
import { expect } from 'chai'
import { Peer, text } from '../../../../../lib/index.ts'
import { testFolder } from '../../../../support/temporary-folders.ts'

const ENTRY = new URL('../../../../../dist/lib/index.js', import.meta.url).href
/** Its child reads the test's pipe, so it ends with the test. */
const APPLICATION = `
  import { spawn } from 'node:child_process'
  import { Peer, text } from '${ENTRY}'
  const [dataDir, end] = process.argv.slice(1)
  const peer = await Peer.open({ id: 1, dataDir })
  await (await peer.client({ codec: text, sessionTimeoutMs: 40_000 })).create('/a', 'kept')
  const child = spawn('cat', { stdio: [3, 'ignore', 'ignore'] })
  child.unref()
  process.stdout.write(String(child.pid), () => (end === 'kill' ? process.kill(process.pid, 'SIGKILL') : peer.close()))`

describe('a child process of the application, which inherits the files of LevelDB', function () {
  this.timeout(60_000)
  for (const end of ['close', 'kill'])
    it(`prevents no restart after a ${end}`, async () => {
      const dataDir = testFolder()
      const application = spawn(process.execPath, ['--input-type=module', '-e', APPLICATION, dataDir, end], {
        stdio: ['ignore', 'pipe', 'inherit', 'pipe'],
      })
      try {
        const [[pid]] = await Promise.all([once(application.stdout!, 'data'), once(application, 'exit')])
        await using peer = await Peer.open({ id: 1, dataDir })
        expect((await (await peer.client({ codec: text })).get('/a')).value).to.equal('kept')
        if (process.platform !== 'linux') return
        const files = readdirSync(`/proc/${pid}/fd`).map(name => readlinkSync(`/proc/${pid}/fd/${name}`))
        expect(files.join('\n'))
          .to.match(/log\/\d+\.log/)
          .and.include('log/LOCK')
      } finally {
        application.stdio[3]!.destroy()
      }
    })
})
