/** `vivarium bench` as the built program. The runs are short, and no test depends on a speed. */
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { connect, Peer } from '../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { builtFile, root } from '../../support/built.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'

/** One process without a thread starts soonest. */
const SMALL = '--transport memory --for 200ms'
const urlOf = (...path: string[]) => JSON.stringify(pathToFileURL(builtFile(...path)).href)

describe('vivarium bench', function () {
  this.timeout(90_000)
  const started: RunningProgram[] = []
  let cwd: string
  let temporary: string

  beforeEach(() => {
    cwd = testFolder()
    temporary = testFolder()
  })
  afterEach(() => Promise.all(started.splice(0).map(program => program.kill())))

  function start(line: string, files: Record<string, string> = {}, env: NodeJS.ProcessEnv = {}): RunningProgram {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text)
    const args = [builtFile('lib', 'cli', 'main.js'), 'bench', ...line.split(' ')]
    const program = new RunningProgram(process.execPath, args, {
      cwd,
      env: { TMPDIR: temporary, ...env },
      lineWaitMs: 80_000,
    })
    started.push(program)
    return program
  }
  /** The members share the program's standard error, so it ends only after the last of them. */
  async function outcome(program: RunningProgram) {
    const { code } = await program.ended
    const records = program.lines.filter(line => line.startsWith('{')).map(line => JSON.parse(line))
    return { code, text: program.lines.join('\n'), results: records.filter(({ kind }) => kind === 'result') }
  }
  const run = (...given: Parameters<typeof start>) => outcome(start(...given))

  it('measures the four loads on members of its own, whatever the variables say, and leaves nothing', async () => {
    const env = { VIVARIUM_SERVER: 'no server', VIVARIUM_STORE: 'no store', VIVARIUM_DATA_DIR: cwd }
    const { code, text } = await run('--for 200ms --disk --out page.html', {}, env)
    expect(code, text).to.equal(0)
    for (const load of ['read', 'write', 'lock', 'subscribers'])
      expect(text).to.match(new RegExp(`^${load}( +[\\d.,]+){4} +0 +member [123] `, 'm'))
    expect(readFileSync(join(cwd, 'page.html'), 'utf8')).to.include('Latency over time: subscribers')
    expect([readdirSync(cwd), readdirSync(temporary)]).to.deep.equal([['page.html'], []])
  })

  it('runs the example, and a curve', async () => {
    const example = join(root, 'examples/bench-orders.mjs')
    const { code, text, results } = await run(`${example} ${SMALL} --observers 0,1 --rate 20 --json`)
    expect(code, text).to.equal(0)
    expect(results.map(({ value, calls, members }) => [value, calls, members.length])).to.deep.equal([
      ['0', 4, 3],
      ['1', 4, 4],
    ])
    expect(results[1].members[3].role).to.equal('observing')
  })

  it('gives each member its own module and each call its own number, and sets the exit code by --p99', async () => {
    const load = `let own
      export async function setup(zk) { own = zk; await zk.create('/orders') }
      export default async (zk, n) => {
        if (zk !== own || process.env.VIVARIUM_ZONE) throw new Error('shared')
        await zk.create('/orders/' + n)
        await new Promise(resolve => setTimeout(resolve, 21))
      }`
    const line = `load.mjs ${SMALL} --json --p99 19.5ms`
    const { code, text, results } = await run(line, { 'load.mjs': load }, { VIVARIUM_ZONE: 'north' })
    expect(text).to.match(/member 2: setup runs in each member/)
    expect(text).to.match(/"BENCH_FAILED","message":"load.mjs: the p99 is .* --p99 allows 19.5 ms/)
    expect([code, results[0].p50Ms >= 20]).to.deep.equal([1, true])
  })

  it('takes the transport of a module, and adds a round trip to it @long', async () => {
    const transport = `import { tcp } from ${urlOf('transports', 'tcp', 'index.js')}
      export default () => tcp({ port: 0 })`
    const line = 'write --transport own.mjs --round-trip 40ms --voters 2 --for 200ms --json --p99 1m'
    const { code, text, results } = await run(line, { 'own.mjs': transport })
    expect(code, text).to.equal(0)
    expect(results[0].percentiles[0].ms).to.be.above(38)
  })

  it('kills the leader, and goes on with the others', async () => {
    const line = 'subscribers --kill-leader --transport ipc --round-trip 0 --for 1500ms --json'
    const { code, text, results } = await run(line)
    expect(code, text).to.equal(0)
    const [{ killed, timeline, members }] = results
    expect(members.find(({ name }: { name: string }) => name === killed.member)).to.not.have.property('cpuMs')
    expect(text).to.match(/longest time without an answer was \d+ ms.*without --store/)
    expect(timeline.at(-1).atMs).to.be.above(killed.atMs)
    expect(readdirSync(temporary)).to.deep.equal([])
  })

  it('frees the locks of a killed leader before its session expires, with --store @long', async () => {
    const load = `import { Lock } from ${urlOf('lib', 'recipes', 'index.js')}
      let lease
      export async function setup(zk) {
        if (zk.peer.status.role === 'leading') lease = await new Lock(zk, '/held').acquire()
      }
      export default zk => zk.exists('/')
      export async function teardown(zk) {
        await (lease ?? (await new Lock(zk, '/held').acquire({ timeout: 15_000 }))).release()
      }`
    const line = 'load.mjs --store --kill-leader --rate 10 --for 2s --session-timeout 40s --json'
    const { code, text, results } = await run(line, { 'load.mjs': load })
    expect(code, text).to.equal(0)
    expect(text).to.not.include('without --store')
    for (const { peakRssBytes } of results[0].members) expect(peakRssBytes).to.be.within(2e7, 1e9)
    // All stores of a user share that folder.
    expect(readdirSync(temporary)).to.deep.equal([`vivarium-locks-${process.getuid!()}`])
  })

  it('takes a rate above the capacity as one point of the curve @long', async () => {
    const load = `let last = Promise.resolve()
      export default () => (last = last.then(() => new Promise(resolve => setTimeout(resolve, 100))))`
    const line = `load.mjs ${SMALL} --voters 1 --rate 2000,5 --timeout 2s --json`
    const { code, text, results } = await run(line, { 'load.mjs': load })
    expect(code, text).to.equal(0)
    expect(results.map(({ unfinished }) => unfinished > 0)).to.deep.equal([true, false])
    expect(results[0].perSecond).to.be.within(1, 16)
  })

  it('runs TypeScript, compiled CommonJS and observables, with an instance for each member', async () => {
    symlinkSync(join(root, 'node_modules'), join(cwd, 'node_modules'))
    const body = `let own, made = 0
      const setup = zk => defer(async () => { own = zk })
      const call = zk => defer(async () => { made += zk === own ? 1 : 100 })
      const teardown = (zk, member) => console.log('member', member, 'made', made)`
    const { code, text } = await run(`a.ts b.cjs ${SMALL} --voters 2 --rate 20`, {
      'a.ts': `import { defer } from 'rxjs'; enum Kind { A }; ${body}; export { setup, teardown, call as default }`,
      'b.cjs': `const { defer } = require('rxjs'); ${body}; Object.assign(exports, { setup, teardown, default: call })`,
    })
    expect(code, text).to.equal(0)
    expect(text.match(/^member [12] made 3$/gm), text).to.have.length(4)
  })

  it('runs a generator function, and leaves alone a generator that setup only assigns', async () => {
    const load = `let ids; function* count() { yield 'first' }
      export const setup = () => (ids = count())
      export default async function* () { console.log('id', ids.next().value) }`
    const { code, text } = await run(`load.mjs ${SMALL} --voters 1 --rate 20`, { 'load.mjs': load })
    expect(code, text).to.equal(0)
    expect(text).to.include('id first')
  })

  it('fails by a teardown, after all points of the curve', async () => {
    const load = "export default () => {}; export function teardown() { throw new Error('oversold') }"
    const { code, text, results } = await run(`load.mjs ${SMALL} --voters 1 --rate 5,10 --json`, { 'load.mjs': load })
    expect(text).to.include('the teardown of load.mjs has thrown in member 1: Error: oversold')
    expect([code, results.length]).to.deep.equal([1, 2])
  })

  it('outlives a hangup, and after Ctrl-C has its figures, a teardown and a normal exit', async () => {
    const load = `process.on('exit', () => console.log('has exited'))
      export default (zk, n) => console.log('call', n)
      export const teardown = () => console.log('torn down')`
    const line = 'load.mjs --transport memory --voters 1 --rate 20 --for 1h --json --out page.html'
    const program = start(line, { 'load.mjs': load })
    await program.line(/^call 0$/)
    program.signalAll('SIGHUP')
    await program.line(/^call 10$/)
    program.signalAll('SIGINT')
    const { code, text, results } = await outcome(program)
    expect(code, text).to.equal(130)
    expect(results[0]).to.include({ stoppedIn: 'warm-up', notStarted: 0, calls: text.match(/^call /gm)!.length })
    expect(text).to.include('torn down').and.include('has exited')
    expect(readdirSync(cwd)).to.include('page.html')
  })

  it('measures nothing if the file of a later load is missing', async () => {
    const { code, text, results } = await run(`write wirte ${SMALL} --json`)
    expect([code, results]).to.deep.equal([1, []])
    expect(text).to.include('there is no file wirte')
  })

  const faults: Record<string, readonly [load: string, message: RegExp]> = {
    'does not load': ['export default (', /^load.mjs does not load: SyntaxError/m],
    'has no default export': ['export const setup = () => {}', /^load.mjs needs a default export/m],
    throws: ["export default () => { throw new Error('no') }", /in call 0: Error: no\n +at .*load.mjs:1/],
    hangs: ['export default () => new Promise(() => {})', /^load.mjs hangs: call 0 has not ended/m],
    blocks: ['export default () => { for (;;); }', /^load.mjs hangs: it has blocked the event loop/m],
    exits: ['export default () => process.exit(3)', /member 1 has ended with code 3/],
  }
  for (const [fault, [load, message]] of Object.entries(faults))
    it(`exits with 1 if the module ${fault}`, async () => {
      const { code, text } = await run(`load.mjs ${SMALL} --voters 1 --timeout 2s`, { 'load.mjs': load })
      expect(text).to.match(message)
      expect(code).to.equal(1)
    })

  for (const signal of ['SIGINT', 'SIGKILL'] as const)
    it(`leaves no process and no data after ${signal}`, async () => {
      const program = start('write --transport memory --voters 1 --disk --for 1h')
      await program.line(/warm-up$/)
      expect(readdirSync(temporary)).to.have.length(1)
      if (signal === 'SIGINT') program.signalAll(signal)
      else program.signal(signal)
      expect((await program.ended).code).to.equal(signal === 'SIGINT' ? 130 : null)
      expect(readdirSync(temporary)).to.deep.equal([])
    })

  describe('with --server', () => {
    let peer: Peer
    let server: string
    const topLevel = () => peer.view.children('/')

    before(async () => {
      const timing = { tickMs: 500, containerCheckIntervalMs: 50 }
      peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort: 0, ...timing })
      server = `127.0.0.1:${peer.clientPort!.port}`
    })
    after(() => peer.close())

    it('makes 50 calls a second at each server, in a chroot that goes away', async () => {
      const files = { 'load.mjs': "export default (zk, n) => zk.create('/' + n)" }
      const { code, text, results } = await run(`load.mjs subscribers -s ${server},${server} --for 200ms --json`, files)
      expect(code, text).to.equal(0)
      for (const { calls, notStarted, members } of results) expect([calls + notStarted, members.length]).to.eql([10, 2])
      expect(topLevel()).to.deep.equal(['zookeeper'])
    })

    it('stops at repeated errors', async () => {
      const load = `import { ZooKeeperError } from ${urlOf('lib', 'index.js')}
        export default () => { throw new ZooKeeperError('THROTTLED_OP', 'busy') }`
      const { code, text } = await run(`load.mjs -s ${server} --for 1h`, { 'load.mjs': load })
      expect(text).to.match(/has stopped after \d\d failed calls, the first with THROTTLED_OP/)
      expect(text).to.match(/^load.mjs +0( +–){3} +\d\d /m)
      expect([code, topLevel()]).to.deep.equal([1, ['zookeeper']])
    })

    it('begins with a session at each server, and moves on when one stops', async () => {
      const network = memoryNetwork()
      const members = { 1: 'memory://1', 2: { address: 'memory://2', role: 'observer' } } as const
      const open = (id: number) =>
        Peer.open({ id, members, transport: memory({ network, name: `${id}` }), dataDir: ':memory:', clientPort: 0 })
      await using staying = await open(1)
      await using stopping = await open(2)
      await stopping.serving()
      const servers = [staying, stopping].map(({ clientPort }) => `127.0.0.1:${clientPort!.port}`)
      const program = start(`load.mjs -s ${servers} --rate 10 --for 2s --json`, {
        'load.mjs': `export default zk => zk.exists('/')
          export const setup = (zk, member) => console.log('member', member, 'at', BigInt(zk.session.id) >> 56n)`,
      })
      await program.line(/^member 2 at/)
      await stopping.close()
      const { code, text, results } = await outcome(program)
      expect(text).to.include('member 1 at 1n').and.include('member 2 at 2n')
      expect([code, results[0]?.errors], text).to.deep.equal([0, 0])
    })

    it('removes the znodes of a module after Ctrl-C', async () => {
      const program = start(`load.mjs -s ${server} --for 1h`, {
        'load.mjs': "export default (zk, n) => zk.create('/' + n)",
      })
      await program.line(/measuring$/)
      program.signalAll('SIGINT')
      expect([(await program.ended).code, topLevel()]).to.deep.equal([130, ['zookeeper']])
    })

    it('leaves nothing of the built-in loads after a kill', async () => {
      const program = start(`-s ${server} --for 1s --session-timeout 2s`)
      await program.line(/subscribers: warm-up$/)
      await program.kill()
      await using zk = await connect(server)
      expect(topLevel()).to.have.length(2)
      await new Promise<void>(resolve =>
        zk.children$('/').subscribe(({ children }) => children.length === 1 && resolve()),
      )
    })
  })
})
