/** Real processes on one host: a reload with the variables of PM2, and workers of node:cluster. Needs a build. */
import { join } from 'node:path'
import { expect } from 'chai'
import { builtFile, root } from '../../support/built.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('processes on one host', function () {
  this.timeout(60_000)
  const programs: RunningProgram[] = []
  afterEach(() => Promise.all(programs.splice(0).map(program => program.kill())))

  function run(args: readonly string[], env: NodeJS.ProcessEnv, cwd = testFolder(), name = 'one-host'): RunningProgram {
    builtFile('lib', 'index.js')
    const file = join(root, `test/integration/start/${name}.mjs`)
    programs.push(new RunningProgram(process.execPath, [file, ...args], { cwd, env }))
    return programs.at(-1)!
  }
  async function outputOf(program: RunningProgram): Promise<string> {
    await program.ended
    return program.lines.join('\n')
  }

  it('Peer.open waits in a reload by PM2 until the former process has stopped or is killed', async () => {
    const cwd = testFolder()
    let former = run(['peer'], { pm_id: '0', restart_time: '0' }, cwd)
    await former.line(/^opened/)
    for (const [where, signal] of [
      ['thread', 'SIGINT'],
      ['main', 'SIGKILL'],
    ] as const) {
      const next = run(['peer', where], { pm_id: '0', restart_time: '1' }, cwd)
      await next.line(/waiting for PM2/)
      former.signal(signal)
      await next.line(/^opened/)
      former = next
    }
  })

  for (const [how, args, lines] of [
    [
      'loads from the former process',
      [],
      ['loaded: true true true 7', 'stopping the former process', 'live: version 2'],
    ],
    [
      'waits for a frozen one',
      ['frozen'],
      ['after a timeout: false loading', 'stopping the former process', 'loaded: true true true 7', 'live: version 1'],
    ],
  ] as const)
    it(`C28: a single instance takes no defaults in a reload by PM2, and ${how}`, async () => {
      const output = await outputOf(run(args, {}, testFolder(), 'pm2-reload'))
      expect(output.split('\n').filter(line => !line.includes('health=not-loaded'))).to.deep.equal(lines)
    })

  it('Peer.open does not wait for its own process, nor for another instance of PM2', async () => {
    const cwd = testFolder()
    const first = run(['peer', 'twice'], { pm_id: '0', restart_time: '1' }, cwd)
    await first.line(/^opened/)
    const other = await outputOf(run(['peer'], { pm_id: '1', restart_time: '1' }, cwd))
    for (const output of [first.lines.join(), other])
      expect(output)
        .to.include('DATA_DIR_LOCKED')
        .and.not.match(/PM2|node:cluster/)
  })

  it('start gives no advice on workers outside node:cluster', async () => {
    const [env, cwd] = [{ VIVARIUM_DATA_DIR: 'data' }, testFolder()]
    await run(['start'], env, cwd).line(/^opened/)
    const output = await outputOf(run(['start'], env, cwd))
    expect(output).to.include('DATA_DIR_LOCKED').and.not.include('Workers of node:cluster')
  })

  for (const [kind, name, remedy] of [
    ['start', 'zk', /DATA_DIR_LOCKED.*VIVARIUM_STORE.*NODE_APP_INSTANCE/],
    ['peer', 'peer', /DATA_DIR_LOCKED.*Give each worker its own id, dataDir/],
    ['connect', 'zk', undefined],
  ] as const)
    it(`${kind}: a disconnected worker is warned unless it closes, and a refused one gets a remedy`, async () => {
      const [stays, closes] = await Promise.all([
        outputOf(run([kind], { WORKERS: remedy ? '2' : '1', VIVARIUM_DATA_DIR: 'data' })),
        outputOf(run([kind, 'closes'], { WORKERS: '1' })),
      ])
      expect(stays.split(`cluster.worker.on('disconnect', () => ${name}.close())`), stays).to.have.length(2)
      if (remedy) expect(stays).to.match(remedy)
      expect(closes).to.include('opened').and.not.include('was disconnected')
    })
})
