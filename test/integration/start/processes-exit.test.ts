/** A real process with a store ends without `close()`. Needs a build. */
import { spawnSync } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { builtFile } from '../../support/built.ts'
import { testFolder } from '../../support/temporary-folders.ts'

interface Ending {
  readonly before?: string
  readonly code: string
  readonly status: number
  readonly writesEnd: boolean
}

const WORKER = "new Worker('setInterval(() => {}, 1000)', { eval: true })"
const wrap = (name: string) => `const own = process.${name}; process.${name} = (...all) => own.apply(process, all)`
const exitAfter = (code: string, writesEnd: boolean): Ending => ({
  code: `${code}; process.exit(7)`,
  status: 7,
  writesEnd,
})

const endings: Record<string, Ending> = {
  'process.exit()': { ...exitAfter('', true), before: "process.once('exit', () => {})" },
  'an exception': { code: "setImmediate(() => { throw new Error('meant') })", status: 1, writesEnd: true },
  'a rejection': { code: "Promise.reject(new Error('meant'))", status: 1, writesEnd: true },
  'an exception that a listener throws again': {
    code: "process.on('uncaughtException', error => { throw error }); setImmediate(() => { throw new Error('meant') })",
    status: 7,
    writesEnd: false,
  },
  'an exit whose first listener exits': {
    ...exitAfter("process.prependListener('exit', () => process.exit(4))", true),
    status: 4,
  },
  SIGHUP: { code: "process.kill(process.pid, 'SIGHUP')", status: 0, writesEnd: true },
  'an exit after a handled exception': exitAfter(
    "setImmediate(() => { throw 1 }); await once(process, 'uncaughtException'); await zk.create('/later')",
    true,
  ),
  'an exit during close()': exitAfter('zk.close(); await new Promise(setImmediate)', true),
  'an exit after the end of a worker': exitAfter(`await ${WORKER}.terminate()`, true),
  'an exit beside a worker': exitAfter(WORKER, false),
  'an exit beside an earlier worker': { ...exitAfter('', false), before: WORKER },
  'an exit with a later listener': {
    ...exitAfter("process.on('exit', () => (process.exitCode = 8))", false),
    status: 8,
  },
  'an exit with a later listener that is removed too late': {
    ...exitAfter("process.on('exit', later)", false),
    before: "const later = () => {}; process.on('exit', () => process.off('exit', later))",
  },
  'an exit with a wrapped emit': exitAfter(wrap('emit'), false),
  'an exit with a wrapped reallyExit': exitAfter(wrap('reallyExit'), false),
}

describe('an instance that waits for its settings', () => {
  it('ends with 0 at a signal, and never gets them', () => {
    const program = `
      import { settings, start } from '${pathToFileURL(builtFile('lib', 'index.js'))}'
      const zk = await start({ stopOnSignal: true })
      const opened = settings(zk, '/config', { defaults: {} })
      const watch = setInterval(() => {
        if (!zk.health().causes.some(({ code }) => code === 'not-loaded')) return
        clearInterval(watch)
        process.kill(process.pid, 'SIGTERM')
      }, 50)
      console.log((await opened).value)`
    const env = { VIVARIUM_CONNECT: `unix:${testFolder()}/absent`, VIVARIUM_LOG_LEVEL: 'error' }
    const options = { env, encoding: 'utf8', timeout: 50_000 } as const
    const { status, stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], options)
    expect([status, stdout, stderr]).to.deep.equal([0, '', ''])
  }).timeout(60_000)
})

describe('the only instance', function () {
  this.timeout(120_000)

  function run(folder: string, code: string, before = '') {
    const program = `
      import { once } from 'node:events'
      import { Worker } from 'node:worker_threads'
      import { start } from '${pathToFileURL(builtFile('lib', 'index.js'))}'
      ${before}
      const zk = await start({ wait: true, stopOnSignal: true })
      ${code}`
    const env = {
      VIVARIUM_STORE: `${pathToFileURL(folder)}/store`,
      VIVARIUM_ADDRESS: '127.0.0.1',
      VIVARIUM_SECRET: 'sixteen bytes or more',
    }
    const options = { cwd: folder, env, encoding: 'utf8', timeout: 50_000 } as const
    return spawnSync(process.execPath, ['--input-type=module', '--eval', program], options)
  }

  it('keeps its exit code and its last write with a data directory', () => {
    const [folder, onDisk] = [testFolder(), "process.env.VIVARIUM_DATA_DIR = 'data'"]
    expect(run(folder, "await zk.create('/n', 20); process.exit(7)", onDisk).status).to.equal(7)
    expect(run(folder, "process.exit((await zk.get('/n')).value)", onDisk).status).to.equal(20)
  })

  for (const [name, { before, code, status, writesEnd }] of Object.entries(endings))
    it(`A30: keeps its last write at ${name}, and writes ${writesEnd ? 'the' : 'no'} end`, () => {
      const folder = testFolder()
      const first = run(
        folder,
        `for (let n = 1; n <= 20; n++) await zk.set('/n', n, { upsert: true }); ${code}`,
        before,
      )
      expect(first.status, first.stderr).to.equal(status)
      if (status === 1) expect(first.stderr).to.include('Error: meant')
      const { stdout, stderr } = run(folder, "console.log('value', (await zk.get('/n')).value); await zk.close()")
      expect(stdout, stderr).to.include('value 20')
      expect(stdout.includes('restoring the fleet from its last backup'), stdout + stderr).to.equal(writesEnd)
    })
})
