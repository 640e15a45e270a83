/** A process whose stop leaves a job behind ends as after any other stop, also at a top-level `await`. */
import { spawnSync } from 'node:child_process'
import { expect } from 'chai'
import { root } from '../../support/built.ts'
import { onBuild } from '../../support/children.ts'

const PRELUDE = `
  import { consoleLogger, Peer, start } from 'vivarium'
  import { Lock, lead, Queue, Schedule, untilShutdown } from 'vivarium/recipes'
  const logger = consoleLogger({ level: 'warn' })
  const hang = () => new Promise(() => process.kill(process.pid, 'SIGTERM'))
  const work = async (zk, signal) => {
    await new Queue(zk, '/a').put(undefined)
    await new Queue(zk, '/a').work(hang, { signal })
  }`
const STOPS = 'const zk = await start({ env: {}, logger, stopOnSignal: true })'
const HANDLES = `const zk = await start({ env: {}, logger }); process.on('SIGTERM', () => zk.close())`

const programs: Record<string, [program: string, code: number, goesOn: boolean]> = {
  untilShutdown: [`${STOPS}; await untilShutdown(zk, signal => work(zk, signal), { timeout: 50 })`, 0, true],
  'an exit code of its own': [
    `${STOPS}; process.exitCode = 7; await untilShutdown(zk, hang, { timeout: 50 })`,
    7,
    true,
  ],
  'a peer': [
    `const peer = await Peer.open({ id: 1, dataDir: ':memory:', logger })
     await untilShutdown(peer, async signal => work(await peer.client(), signal), { timeout: 50 })`,
    0,
    true,
  ],
  'a leader': [`${STOPS}; await lead(zk, '/a', hang, { signal: zk.signal })`, 0, false],
  'a handler of its own': [
    `${HANDLES}; await (await Schedule.open(zk, '/a', '* * * * * *')).run(hang, { signal: zk.signal })`,
    0,
    true,
  ],
  'work of the application after it': [
    `${HANDLES}; await untilShutdown(zk, signal => lead(zk, '/a', hang, { signal }), { timeout: 50 })
     await new Promise(resolve => setTimeout(resolve, 50))`,
    0,
    true,
  ],
  'a handler of its own, and a lock': [`${HANDLES}; await new Lock(zk, '/a').run(hang)`, 0, false],
  'a handler of its own, and a leader that is not awaited': [
    `${HANDLES}; process.exitCode = 7; void lead(zk, '/a', hang, { signal: zk.signal })`,
    7,
    true,
  ],
}

describe('a stop that leaves a hung job behind', function () {
  this.timeout(120_000)
  for (const [name, [program, code, goesOn]] of Object.entries(programs))
    it(`is logged, and ends the process with ${code}: ${name}`, () => {
      const args = onBuild(`${PRELUDE}\n${program}\nconsole.log('goes on')`)
      const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' })
      expect([status, stdout.includes('goes on')], stderr).to.deep.equal([code, goesOn])
      expect(stdout + stderr).to.include('has not ended')
    })
})
