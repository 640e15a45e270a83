/** A bus between real processes of `start()`. It prints how long a flood blocks the event loop. Needs a build. */
import { join } from 'node:path'
import { expect } from 'chai'
import { root } from '../../support/built.ts'
import { WITH_SEED_OFFSET } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { until } from '../../support/until.ts'
import { namespacesMissing, unshare } from '../network/namespaces.ts'
import { allLinked, Instance, memberVariables, statesOf } from './instances.ts'

interface Flood {
  readonly sent: number
  readonly p99Ms: number
  readonly longestMs: number
}

describe('a bus between three members', function () {
  this.timeout(60_000)
  let all: Instance[] = []

  before(async () => {
    const ports = await freePorts(3)
    const shared = memberVariables(ports.map(port => `127.0.0.1:${port}`))
    all = ports.map(
      port => new Instance({ ...shared, VIVARIUM_PEER_PORT: `${port}`, VIVARIUM_SESSION_TIMEOUT: '4000' }),
    )
    await allLinked(all)
  })
  after(() => Promise.all(all.map(each => each.kill())))

  for (const [bytes, inFlight, ms] of [
    [100, 64, 5000],
    [64_000, 2, 1000],
    [1_000_000, 1, 1000],
  ])
    it(`K15: has no election, lost lease or silent loss in a flood of messages of ${bytes} bytes`, async () => {
      const before = await statesOf(all)
      const floods = await Promise.all(all.map(each => each.ask<Flood>('flood', bytes, inFlight, ms)))
      const after = await statesOf(all)
      const [p99, longest] = (['p99Ms', 'longestMs'] as const).map(name => Math.max(...floods.map(each => each[name])))
      const got = Math.min(...after.map(({ messages }, at) => messages - before[at]!.messages))
      const gaps = Math.max(...after.map(({ gaps }, at) => gaps - before[at]!.gaps))
      console.log(
        `      ${got} messages, ${gaps} gaps; a 1 ms timer: p99 ${p99!.toFixed(1)}, longest ${longest!.toFixed(1)} ms`,
      )
      expect(got).to.be.above(0)
      for (const state of after) expect(state).to.include({ epoch: before[0]!.epoch, holds: true, silentLosses: 0 })
    })

  it('K15: gives a frozen subscriber a gap', async () => {
    const [sender, frozen] = all as [Instance, Instance]
    const [before] = await statesOf([frozen])
    const { sent } = await sender.ask<Flood>('flood', 0, 0, 0)
    frozen.signal('SIGSTOP')
    await until('40 MB are sent', async () => (await sender.ask<Flood>('flood', 1_000_000, 4, 100)).sent > sent + 40)
    frozen.signal('SIGCONT')
    await until('the gap', async () => (await statesOf([frozen]))[0]!.gaps > before!.gaps)
    await allLinked(all)
    for (const state of await statesOf(all)) expect(state.silentLosses).to.equal(0)
  })

  it('K16, K17: fails no request and forgets no count when an owner gets SIGTERM', async () => {
    const [caller, staying, stopping] = all as [Instance, Instance, Instance]
    for (const each of [staying, stopping]) await each.ask('serve')
    await caller.ask('requests')
    expect(await stopping.ask('count')).to.deep.equal([1])
    stopping.signal('SIGTERM')
    expect(await stopping.ended).to.include({ code: 0 })
    expect(await caller.ask('stop')).to.have.members([staying.child.pid, stopping.child.pid])
    expect(await caller.ask('count')).to.deep.equal([2])
  })
})

describe('a bus on three machines', () => {
  it('finds the addresses of members and of clients without a setting', async function () {
    this.timeout(90_000)
    const missing = namespacesMissing()
    if (missing !== undefined) {
      console.log(`      skipped: ${missing}`)
      this.skip()
    }
    const program = join(import.meta.dirname, 'machines.ts')
    const options = { cwd: root, input: true, lineWaitMs: 80_000 }
    const inside = new RunningProgram('unshare', [...unshare, process.execPath, WITH_SEED_OFFSET, program], options)
    const [, found] = await inside.line(/^= (.*)/).finally(() => inside.kill())
    expect(JSON.parse(found!)).to.deep.equal({
      members: ['10.77.0.1', '10.77.0.2', '10.77.0.3'],
      // A lone peer knows no other machine. It dials its clients.
      clients: ['10.77.1.2', '10.77.1.3', '127.0.0.1'],
    })
  })
})
