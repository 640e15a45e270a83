/** A process that runs out of file descriptors for a while. Needs a build. */
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { testFolder } from '../../support/temporary-folders.js'

const PROGRAM = fileURLToPath(new URL('descriptors.mjs', import.meta.url))

describe('a shortage of file descriptors', function () {
  this.timeout(120_000)
  before(function () {
    if (process.platform !== 'win32') return
    console.log('skipped: Windows has no ulimit')
    this.skip()
  })

  for (const when of ['before', 'during'])
    it(`that begins ${when} the first use of each part fails no later use`, async () => {
      const command = ['-c', 'ulimit -n 256 && exec "$@"', '-', process.execPath, PROGRAM, testFolder(), when]
      const { stdout } = await promisify(execFile)('sh', command, { timeout: 100_000, killSignal: 'SIGKILL' })
      expect(JSON.parse(stdout)).to.deep.equal({ refusal: 'EMFILE', failures: {} })
    })
})
