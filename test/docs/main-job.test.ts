/** Runs `npm start` as a user without a terminal would: plain lines, signals, an exit code. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { builtFile, root } from '../support/built.ts'
import { freeBasePort } from '../support/free-ports.ts'
import { RunningProgram } from '../support/running-program.ts'
import { testFolder } from '../support/temporary-folders.ts'

describe('npm start', function () {
  this.timeout(120_000)
  const folder = testFolder()
  let config: string
  let basePort: number
  const started: RunningProgram[] = []

  /** Skips `prestart`, because the test run has already built the package. */
  const start = (...args: string[]): RunningProgram => {
    const options = ['--data', join(folder, 'data'), '--config', config, '--port', String(basePort), ...args]
    const program = new RunningProgram('npm', ['start', '--ignore-scripts', '--', ...options], { cwd: root })
    started.push(program)
    return program
  }
  const edit = (file: string, from: string, to: string): void => {
    const text = readFileSync(join(config, file), 'utf8')
    expect(text).to.include(from)
    writeFileSync(join(config, file), text.replace(from, to))
  }
  const everyMember = (program: RunningProgram, text: string, members = [1, 2, 3]) =>
    Promise.all(members.map(id => program.line(new RegExp(`member ${id}  ${text}`))))
  /** The leader that the job has named last. On a busy machine another member may lead by now. */
  const lastLeader = async (program: RunningProgram) => {
    const pattern = /leader (\d): kill -9 (\d+); freeze: kill -USR2 \2$/
    await program.line(pattern)
    const namedAt = program.lines.findLastIndex(line => pattern.test(line))
    const [, leader, pid] = await program.line(pattern, namedAt)
    return { leader, pid: Number(pid), namedAt, survivors: [1, 2, 3].filter(id => id !== Number(leader)) }
  }
  /** Resolves with the number of the first line after the signal. */
  const freeze = async (program: RunningProgram, pid: number): Promise<number> => {
    const frozenAt = program.lines.length
    process.kill(pid, 'SIGUSR2')
    await program.line(/member \d {2}frozen for 8 s/, frozenAt)
    return frozenAt
  }

  before(async () => {
    builtFile('examples', 'main-job', 'main.js')
    config = join(folder, 'config')
    cpSync(join(root, 'examples', 'config'), config, { recursive: true })
    basePort = await freeBasePort(3)
  })

  afterEach(() => Promise.all(started.splice(0).map(program => program.kill())))

  it('shows an edited file on every member, loses its leader to kill -9 and carries on, takes the killed one back, ends on SIGINT', async () => {
    const program = start('--for', '110s')
    const [, supervisor] = await program.line(/restart from elsewhere: kill -USR2 (\d+)/)
    await everyMember(program, 'configuration: \\d+ values')
    await everyMember(program, 'members: 1, 2, 3')

    edit('gateway/limits.json', '"burst": 100', '"burst": 150')
    await everyMember(program, '/config/gateway/limits.json: perClient.burst 100 -> 150  zxid 0x[0-9a-f]+, \\d+ ms')
    edit('gateway/limits.json', '"burst": 150', '"burst": 175')
    await everyMember(program, '/config/gateway/limits.json: perClient.burst 150 -> 175')

    const { leader, pid, namedAt, survivors } = await lastLeader(program)
    process.kill(pid, 'SIGKILL')
    const { input: gone } = await program.line(new RegExp(`member ${leader}  is gone: SIGKILL`), namedAt)
    await program.line(new RegExp(`leader [${survivors.join('')}]: kill -9`), namedAt)
    const hadStayed = !program.lines.slice(namedAt + 1, program.lines.indexOf(gone)).some(line => /leader/.test(line))
    if (hadStayed) await program.line(new RegExp(`took over from member ${leader} after \\d+ ms`), namedAt)
    edit('logging.json', '"info"', '"debug"')
    await everyMember(program, '/config/logging.json: level "info" -> "debug"', survivors)

    const restartedAt = program.lines.length
    process.kill(Number(supervisor), 'SIGUSR2')
    await program.line(new RegExp(`member ${leader}  starts again on the data it left`), restartedAt)
    await program.line(new RegExp(`member ${leader}  (following|leading) .* pid \\d+$`), restartedAt)
    await program.line(new RegExp(`member ${leader}  members: 1, 2, 3`), restartedAt)
    rmSync(join(config, 'logging.json'))
    await everyMember(program, '/config/logging.json: deleted')

    process.kill(Number(supervisor), 'SIGINT')
    expect(await program.ended, program.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
    expect(program.lines.at(-1)).to.match(/ended$/)
  })

  it('survives a paused leader: another leads, every member opens a session again @long', async () => {
    const program = start('--for', '110s')
    await everyMember(program, 'members: 1, 2, 3')
    const { leader, pid, namedAt, survivors } = await lastLeader(program)
    const frozenAt = program.lines.length
    process.kill(pid, 'SIGSTOP')
    try {
      await program.line(new RegExp(`leader [${survivors.join('')}]: kill -9`), namedAt)
      await program.line(new RegExp(`members: ${survivors.join(', ')}$`), frozenAt)
    } finally {
      process.kill(pid, 'SIGCONT')
    }
    await program.line(new RegExp(`member ${leader}  session expired, continues with a new one`), frozenAt)
    await program.line(new RegExp(`member ${leader}  (following|leading) .* pid \\d+$`), frozenAt)
    await Promise.all([1, 2, 3].map(id => program.line(new RegExp(`member ${id}  members: 1, 2, 3`), frozenAt)))
    expect(program.lines.filter(line => line.includes('session expired')).length).to.be.at.most(6)
    const [, supervisor] = await program.line(/kill -USR2 (\d+)/)
    // The end of the job wakes a member that is frozen in either way.
    await freeze(program, pid)
    process.kill(pid, 'SIGSTOP')
    process.kill(Number(supervisor), 'SIGTERM')
    expect(await program.ended, program.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
  })

  it('freezes its leader, says who took over, and leaves no frozen process when it is killed', async () => {
    const program = start('--for', '110s')
    const [, supervisor] = await program.line(/kill -USR2 (\d+)/)
    await everyMember(program, 'members: 1, 2, 3')
    for (let isReplaced = false; !isReplaced;) {
      const { leader, pid, survivors } = await lastLeader(program)
      const frozenAt = await freeze(program, pid)
      const tookOver = `member [${survivors.join('')}]  took over from member ${leader} after \\d+ ms`
      // On a busy machine the frozen member may not have been the leader any more.
      isReplaced = (await program.line(new RegExp(`(${tookOver})|wakes up`), frozenAt))[1] !== undefined
      process.kill(Number(supervisor), 'SIGUSR2')
      await program.line(new RegExp(`member ${leader}  wakes up`), frozenAt)
      await program.line(new RegExp(`member ${leader}  (following|leading) .* pid \\d+$`), frozenAt)
    }
    await freeze(program, (await lastLeader(program)).pid)
    process.kill(Number(supervisor), 'SIGKILL')
    // The members share the job's output, which closes when the last of them has ended.
    await program.ended
  })

  it('works again on the data it left @long', async () => {
    const data = join(folder, 'data')
    const identities = () => readdirSync(data).map(member => readFileSync(join(data, member, 'identity'), 'utf8'))
    const runOnce = async () => {
      const program = start('--for', '110s')
      const loaded = await everyMember(program, 'configuration: (\\d+) values')
      const [, epoch] = await program.line(/leading +epoch (\d+)/)
      const [, supervisor] = await program.line(/restart from elsewhere: kill -USR2 (\d+)/)
      process.kill(Number(supervisor), 'SIGINT')
      await program.ended
      return { counts: loaded.map(([, count]) => count), epoch: Number(epoch), identities: identities() }
    }
    rmSync(data, { recursive: true, force: true })
    cpSync(join(root, 'examples', 'config'), config, { recursive: true })
    const first = await runOnce()
    const second = await runOnce()
    expect(second.counts).to.deep.equal(['6', '6', '6'])
    // A leader shows its stored epoch until a quorum has accepted the next one.
    expect(second.epoch).to.be.at.least(first.epoch)
    expect(second.identities).to.have.length(3).and.deep.equal(first.identities)
  })

  it('ends by itself', async () => {
    const program = start('--for', '1s')
    expect(await program.ended, program.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
  })

  it('says why its members cannot open, and gives up', async () => {
    const first = start('--for', '110s')
    await everyMember(first, 'members: 1, 2, 3')
    const second = start('--for', '110s')
    expect((await second.ended).code, second.lines.join('\n')).to.equal(1)
    const errorLines = [1, 2, 3].map(id => second.lines.find(line => line.includes(`member ${id}  cannot open: `)))
    for (const errorLine of errorLines) expect(errorLine).to.match(/DATA_DIR_LOCKED.* in the process with pid \d+/)
    const [, supervisor] = await first.line(/kill -USR2 (\d+)/)
    process.kill(Number(supervisor), 'SIGTERM')
    expect(await first.ended, first.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
  })

  it('refuses an option that it does not have, with the usage', async () => {
    const program = start('--four', '8s')
    expect((await program.ended).code).to.equal(2)
    expect(program.lines.join('\n')).to.include('unknown or incomplete option --four').and.include('--for 20s')
  })
})
