/** `start()` without variables, in real processes that are no tests. Needs a build. */
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { connect } from '../../../lib/index.ts'
import { builtFile, root } from '../../support/built.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'

/** Counts once. With the argument "stay" it runs on. */
const PROGRAM = `
import { sharedValue, start } from 'vivarium'
const zk = await start(JSON.parse(process.env.OPTIONS ?? '{}'))
const count = await sharedValue(zk, '/count', { initial: 0 })
console.log('count: ' + (await count.update(n => n + 1)))
if (process.argv[2] !== 'stay') await zk.close()
process.on('SIGUSR2', () => zk.set('/count', 0).then(() => console.log('set: done'), ({ code }) => console.log('set: ' + code)))
`

/** Holds a lock through a stall. With the argument "marked", its end is written down meanwhile. */
const STALLS = `
import { readdirSync, writeFileSync } from 'node:fs'
import { start } from 'vivarium'
import { Lock } from 'vivarium/recipes'
const zk = await start()
const lease = await new Lock(zk, '/lock').acquire()
const folder = '.vivarium/store/vivarium.processes/'
if (process.argv[2] === 'marked') writeFileSync(folder + readdirSync(folder)[0] + '.ended', '')
Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 9100)
console.log('aborted: ' + lease.signal.aborted)
await new Lock(zk, '/next').run(() => console.log('has a lock again'))
await zk.close()
`

/** Takes locks while all threads of the pool wait, as they do on a hung disk. */
const HANGS = `
import { execFileSync } from 'node:child_process'
import { open } from 'node:fs/promises'
import { start } from 'vivarium'
import { Lock } from 'vivarium/recipes'
const lock = new Lock(await start(), '/lock')
await lock.run(() => {})
execFileSync('mkfifo', ['pipe'])
for (let thread = 0; thread < 4; thread++) open('pipe')
let count = 0
for (const end = Date.now() + 1500; Date.now() < end; count++) await lock.run(() => {})
console.log('locks: ' + count)
`

describe('start() without variables', function () {
  this.timeout(60_000)
  const programs: RunningProgram[] = []
  const project = testFolder()
  let cwd: string
  before(() => {
    builtFile('lib', 'index.js')
    mkdirSync(join(project, 'node_modules'))
    symlinkSync(root, join(project, 'node_modules/vivarium'))
    writeFileSync(join(project, 'count.mjs'), PROGRAM)
    writeFileSync(join(project, 'stalls.mjs'), STALLS)
    writeFileSync(join(project, 'hangs.mjs'), HANGS)
  })
  beforeEach(() => {
    cwd = testFolder("Ada's app, $HOME; ")
  })
  afterEach(() => Promise.all(programs.splice(0).map(program => program.kill())))

  function node(args: readonly string[], env: NodeJS.ProcessEnv = {}): RunningProgram {
    programs.push(new RunningProgram(process.execPath, args, { cwd, spawnOptions: { env } }))
    return programs.at(-1)!
  }
  const stay = () => node([join(project, 'count.mjs'), 'stay'])
  const countOf = async (program: RunningProgram) => Number((await program.line(/^count: (\d+)/))[1])
  async function outputOf(program: RunningProgram): Promise<string> {
    await program.ended
    return program.lines.join('\n')
  }
  const once = (env?: NodeJS.ProcessEnv, ...flags: string[]) =>
    outputOf(node([...flags, join(project, 'count.mjs')], env))
  const command = (...words: string[]) => outputOf(node([builtFile('lib', 'cli', 'main.js'), ...words]))

  it('shares its data between processes that start together and the command, and keeps them through a kill', async () => {
    const both = [stay(), stay()]
    expect(await Promise.all(both.map(countOf))).to.have.members([1, 2])
    expect(await command('get', '/count')).to.equal('2')
    const addresses = (await command('get', '/zookeeper/config')).match(/(?<==)[\d.]+(?=:)/g)
    expect(addresses).to.deep.equal(['127.0.0.1', '127.0.0.1'])
    await Promise.all(both.map(program => program.kill()))
    expect(await once()).to.include('count: 3')
    expect(await once({ OPTIONS: '{"bootstrap":false}' })).to.equal('count: 4')
    expect(await once({ VIVARIUM_ENSEMBLE: 'other' })).to.equal('count: 1')
    expect(readFileSync(join(cwd, '.vivarium/.gitignore'), 'utf8')).to.equal('*\n')
    expect(statSync(join(cwd, '.vivarium/secret')).mode & 0o077).to.equal(0)
  })

  it('takes a copy of the folder for another fleet, while the original runs', async () => {
    const original = stay()
    await countOf(original)
    original.signal('SIGSTOP')
    const copy = testFolder()
    cpSync(cwd, copy, { recursive: true })
    original.signal('SIGCONT')
    const first = cwd
    cwd = copy
    expect(await once()).to.include('count: 2')
    expect(await once()).to.include('count: 3')
    cwd = first
    expect(await once()).to.include('count: 2')
  })

  it('starts again at once after a kill, unless a client of its client port may hold a lease', async () => {
    const [port] = await freePorts(1)
    const env = { VIVARIUM_CLIENT_PORT: `${port}`, VIVARIUM_LOG_LEVEL: 'info' }
    const withPort = () => node([join(project, 'count.mjs'), 'stay'], env)
    const first = withPort()
    await countOf(first)
    await first.kill()
    const second = withPort()
    expect(await countOf(second)).to.equal(2)
    expect(second.lines.join()).to.include('Acknowledged writes are kept').and.not.include('leases')
    await using client = await connect(`127.0.0.1:${port}`)
    await client.create('/lease', undefined, { ephemeral: true })
    await second.kill()
    await withPort().line(/a client that is no member may still hold leases/)
  })

  it('writes the secret again with the store, if the folder is deleted while it runs', async () => {
    const running = stay()
    await countOf(running)
    running.signal('SIGSTOP')
    rmSync(join(cwd, '.vivarium'), { recursive: true })
    running.signal('SIGCONT')
    await eventually(() => statSync(join(cwd, '.vivarium/store/record.object')), 30_000)
    expect(await once()).to.include('count: 2')
    expect(readdirSync(join(cwd, '.vivarium'))).to.have.members(['.gitignore', 'secret', 'store'])
  })

  it('makes no new secret for a store that has lost its own', async () => {
    await once()
    rmSync(join(cwd, '.vivarium/secret'))
    expect(await once()).to.match(/BAD_OPTIONS.*lacks the file secret/)
  })

  it('stays in memory in tests and builds, also in a pod', async () => {
    const pod = { KUBERNETES_SERVICE_HOST: '127.0.0.1', NODE_ENV: 'production' }
    // In turn, because so many starts at once would stall each other, and say so.
    const outputs = [
      await once({ VIVARIUM_DATA_DIR: ':memory:' }),
      await once({ ...pod, OPTIONS: '{"env":{}}' }),
      await once({ ...pod, NODE_ENV: 'test' }),
      await once({ NODE_ENV: 'test', OPTIONS: '{"env":{"VIVARIUM_LOG_LEVEL":"error"}}' }),
      await once({ ...pod, NODE_TEST_CONTEXT: 'child' }),
      await once({ ...pod, VITEST: 'true' }),
      await once({ ...pod, SVELTEKIT_FORK: 'true' }),
      await once({ PLAYWRIGHT_TEST: '1' }),
      await once({ TEST_WORKER_INDEX: '0' }),
      await once({}, '--import=node:test'),
      await once({}, '--import=data:text/javascript,process.argv[1]="/shop/node_modules/.bin/mocha"'),
      await once({ ...pod, NEXT_PHASE: 'phase-production-build' }),
      await once(pod, '--import=data:text/javascript,globalThis.describe=()=>{}'),
    ]
    expect([new Set(outputs), readdirSync(cwd)]).to.deep.equal([new Set(['count: 1']), []])
  })

  it('is refused in production although it has loaded node:test, or runs under Playwright', async () => {
    const outputs = [
      once({ NODE_ENV: 'production' }, '--import=node:test'),
      once({ DYNO: 'web.1', PLAYWRIGHT_TEST: '1' }),
    ]
    for (const output of await Promise.all(outputs)) expect(output).to.match(/BAD_OPTIONS.*VIVARIUM_STORE=/)
  })

  it('refuses writes once the folder of the project is gone, and does not make it again', async () => {
    const running = stay()
    await countOf(running)
    running.signal('SIGSTOP')
    rmSync(cwd, { recursive: true })
    running.signal('SIGCONT')
    await running.line(/writes are refused \(STORAGE_LOW\)/)
    running.signal('SIGUSR2')
    expect((await running.line(/^set: (.*)/))[1]).to.equal('STORAGE_LOW')
    running.signal('SIGSTOP')
    expect(existsSync(cwd)).to.equal(false)
  })

  it('A7: gives locks while the disk hangs', async () => {
    const [, count] = await node([join(project, 'hangs.mjs')]).line(/^locks: (\d+)/)
    expect(Number(count)).to.be.above(10)
  })

  it('A10: keeps its locks through a stall, unless another process has taken it for ended', async () => {
    const outputs = ['alone', 'marked'].map(how => {
      cwd = testFolder()
      return outputOf(node([join(project, 'stalls.mjs'), how]))
    })
    const [alone, marked] = await Promise.all(outputs)
    expect(alone).to.include('aborted: false').and.include('has a lock again').and.not.include('for ended')
    expect(marked).to.include('aborted: true').and.include('took it for ended').and.include('has a lock again')
  })

  it('refuses a process in another network while the fleet runs, and gives it the data afterwards', async function () {
    const unshare = [...(process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']), '--net']
    const { error, status, stderr } = spawnSync('unshare', [...unshare, 'ip', 'link', 'set', 'lo', 'up'])
    if (status !== 0) {
      console.log(`      skipped: no network namespace can be made here: ${error?.message ?? stderr}`)
      return this.skip()
    }
    const apart = () => {
      const words = ['sh', '-c', 'ip link set lo up && exec "$@"', 'sh', process.execPath, join(project, 'count.mjs')]
      const { PATH } = process.env
      programs.push(new RunningProgram('unshare', [...unshare, ...words], { cwd, spawnOptions: { env: { PATH } } }))
      return outputOf(programs.at(-1)!)
    }
    const running = stay()
    await countOf(running)
    expect(await apart()).to.match(/BAD_OPTIONS.*another container or network.*VIVARIUM_STORE.*VIVARIUM_ENSEMBLE/)
    await running.kill()
    expect(await apart()).to.include('count: 2')
  })

  it('makes a new secret if only a lock is left, as after a kill that follows git clean', async () => {
    mkdirSync(join(cwd, '.vivarium/store/vivarium.processes'), { recursive: true })
    expect(await once()).to.equal('count: 1')
  })

  it('takes the token that its store offers', async () => {
    await once()
    const record = join(cwd, '.vivarium/store/record.object')
    for (const name of readdirSync(record))
      writeFileSync(join(record, name), readFileSync(join(record, name)).subarray(0, -1))
    const waiting = node([join(project, 'count.mjs')], { VIVARIUM_LOG_LEVEL: 'info' })
    const [, VIVARIUM_RECOVER] = await waiting.line(/VIVARIUM_RECOVER=(\S+)/)
    await waiting.kill()
    expect(await once({ VIVARIUM_RECOVER })).to.include('count: 2')
  })

  it('is refused in production before it makes the folder, until it has a directory and is meant to be alone', async () => {
    const env = { NODE_ENV: 'production', FLY_ALLOC_ID: 'a' }
    expect(await once(env)).to.match(/BAD_OPTIONS.*NODE_ENV is production.*VIVARIUM_STORE=.*VIVARIUM_ALONE=1/)
    expect(readdirSync(cwd)).to.deep.equal([])
    expect(await once({ ...env, VIVARIUM_DATA_DIR: 'data', VIVARIUM_ALONE: '1' })).to.include('count: 1')
  })

  it('names a file system that has no hard links, or cannot sync', async () => {
    const withFault = (fault: string) =>
      once(
        {},
        `--import=data:text/javascript,import fs from 'node:fs'; import module from 'node:module';
        const error = (syscall, code) => Object.assign(new Error(code), { syscall, code });
        ${fault}; module.syncBuiltinESMExports()`,
      )
    const noSync = "fs.fsync = (_, done) => done(error('fsync', 'EINVAL'))"
    const noLink = "fs.promises.link = () => Promise.reject(error('link', 'EPERM'))"
    expect(await withFault(noSync)).to.match(/BAD_OPTIONS.*cannot sync/)
    expect(await withFault(noLink)).to.match(/BAD_OPTIONS.*has no hard links/)
  })

  it('is refused if the folder cannot be made', async () => {
    writeFileSync(join(cwd, '.vivarium'), '')
    expect(await once()).to.match(/BAD_OPTIONS.*\.vivarium cannot be written.*VIVARIUM_DATA_DIR=:memory:/)
  })
})
