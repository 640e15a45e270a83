/** A backlog of 60 MB in a container with little free memory. */
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { root } from '../../support/built.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

/** Less than is free. */
const MIB_MAX = 32

describe('a member with a backlog, near the limit of its container', function () {
  this.timeout(300_000)
  const programs: RunningProgram[] = []
  const killAll = () => Promise.all(programs.splice(0).map(program => program.kill()))
  afterEach(killAll)

  /** Returns a function that runs commands of backlog-program.ts, and resolves with the MiB of the last. */
  function member(store: string): (...commands: string[]) => Promise<number> {
    const env = {
      ...{ VIVARIUM_STORE: store, VIVARIUM_SECRET: 'the secret of a backlog', VIVARIUM_ADDRESS: '127.0.0.1' },
      ...{ VIVARIUM_THREAD: '0', VIVARIUM_DURABLE: '0', VIVARIUM_STORE_BACKUP_MS: '600000' },
    }
    // V8 chooses this size in a small container.
    const args = ['--max-semi-space-size=1', 'test/faults/memory/backlog-program.ts']
    const program = new RunningProgram(process.execPath, args, { cwd: root, env, input: true, lineWaitMs: 200_000 })
    programs.push(program)
    return async (...commands) => {
      let mib = Number.NaN
      for (const command of commands) {
        program.type(command)
        mib = Number((await program.line(new RegExp(`^${command}: (.*)`), program.lines.length))[1])
      }
      return mib
    }
  }

  it('A50: uploads it as changes, restores it after a crash, and uploads it as a base', async () => {
    const store = pathToFileURL(testFolder()).href
    const changes = await member(store)('start', 'makeBase', 'start', 'fillWithText', 'upload')
    await killAll()
    const run = member(store)
    const [restore, base] = [await run('start'), await run('check', 'stop')]
    expect(Math.max(changes, restore, base), JSON.stringify({ changes, restore, base })).to.be.below(MIB_MAX)
  })

  it('A50: uploads it if it does not compress, and has piled up since the last upload', async () => {
    const run = member(pathToFileURL(testFolder()).href)
    expect(await run('start', 'makeBase', 'start', 'fillWithNoise', 'upload')).to.be.below(MIB_MAX)
  })
})
