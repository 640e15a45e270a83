/** A process that runs out of file descriptors for a while. Needs a build. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { builtFile, root } from '../../support/built.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const PROGRAM = join(import.meta.dirname, 'descriptors.mjs')

describe('a shortage of file descriptors', function () {
  this.timeout(120_000)
  before(function () {
    if (process.platform !== 'win32') return
    console.log('skipped: Windows has no ulimit')
    this.skip()
  })

  if (process.platform === 'linux')
    it('shows in the metrics as all descriptors in use', async () => {
      const program = `
        import { openSync } from 'node:fs'
        import { openDescriptors } from ${JSON.stringify(builtFile('modules/lib/platform/process-facts.js'))}
        const { stdout } = process
        await openDescriptors()
        try { for (;;) openSync('/dev/null') } catch {}
        stdout.write(JSON.stringify(await openDescriptors()))`
      const command = ['-c', 'ulimit -n 64 && exec "$@"', '-', process.execPath, '--input-type=module', '-e', program]
      expect(JSON.parse((await promisify(execFile)('sh', command)).stdout)).to.deep.equal({ open: 64, max: 64 })
    })

  if (process.platform === 'linux')
    it('delays the socket for scripts, loses no parser, and grants no file lock that it could not take', async () => {
      const program = join(import.meta.dirname, 'descriptors-retries.mjs')
      const command = ['-c', 'ulimit -n 256 && exec "$@"', '-', process.execPath, program, testFolder()]
      const { stdout } = await promisify(execFile)('sh', command, { timeout: 30_000, killSignal: 'SIGKILL' })
      expect(JSON.parse(stdout)).to.deep.equal({ byCommand: ['EMFILE', 'held'], byName: ['EMFILE', 'held'], leaked: 0 })
    })

  async function useEachPart(when: 'before' | 'during') {
    const command = ['-c', 'ulimit -n 256 && exec "$@"', '-', process.execPath, PROGRAM, testFolder(), when]
    const { stdout } = await promisify(execFile)('sh', command, { timeout: 100_000, killSignal: 'SIGKILL' })
    return JSON.parse(stdout) as { refusal: string; failures: Record<string, string>; reasons: string[] }
  }

  it('that begins before the first use of each part fails no later use', async () => {
    expect(await useEachPart('before')).to.deep.equal({ refusal: 'EMFILE', failures: {}, reasons: [] })
  })

  it('that begins during an import fails the later uses of that part, and says to restart', async () => {
    // Without a store or a disk, nothing else closes a descriptor that the import could get.
    const program = `
      import { settings, start } from 'vivarium'
      import { free, takeAll } from ${JSON.stringify(new URL('descriptors-taken.mjs', import.meta.url))}
      const zk = await start({ env: { VIVARIUM_DATA_DIR: ':memory:', VIVARIUM_LOG_LEVEL: 'error' }, wait: true })
      const open = () => settings(zk, '/config', { defaults: {} }).then(() => 'opened', error => error.message)
      const first = open()
      takeAll()
      await first
      free()
      const message = await open()
      const causes = zk.health().causes.filter(({ code }) => code === 'load-failed')
      console.log(JSON.stringify([message, ...causes.map(({ message }) => message)]))
      process.exit()`
    const command = ['-c', 'ulimit -n 256 && exec "$@"', '-', process.execPath, '--input-type=module', '-e', program]
    const { stdout } = await promisify(execFile)('sh', command, { cwd: root })
    const messages: string[] = JSON.parse(stdout)
    expect(messages).to.have.length(2)
    for (const message of messages)
      expect(message).to.match(/descriptors ran out during the import.*Restart the process/)
  })

  it('that begins during the imports of all parts fails no later use for another reason', async () => {
    const { failures, reasons } = await useEachPart('during')
    // Which imports fail is a race: an import may get a descriptor that the store has just closed.
    expect(reasons).to.have.length(Math.min(1, Object.keys(failures).length))
    for (const message of [...Object.values(failures), ...reasons])
      expect(message).to.match(/descriptors ran out during the import.*Restart the process/)
  })
})
