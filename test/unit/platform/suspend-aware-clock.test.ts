import { expect } from 'chai'
import { SuspendAwareClock } from '../../../lib/platform/suspend-aware-clock.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'

/** A machine that can sleep. Its monotonic clock and its timers stop during sleep, as on Linux. */
class Machine {
  /** The clock that runs only while the machine is awake. */
  readonly awake = new VirtualClock()
  sleptMs = 0
  wallStepMs = 0
  /** How often the uptime was read. */
  looks = 0
  readonly clock = new SuspendAwareClock({
    monotonic: () => this.awake.now(),
    wall: () => 1_700_000_000_000 + this.awake.now() + this.sleptMs + this.wallStepMs,
    up: () => {
      this.looks += 1
      return 10 * Math.floor((60_000 + this.awake.now() + this.sleptMs) / 10)
    },
    schedule: (afterMs, callback) => this.awake.schedule(afterMs, callback),
  })
}

describe('the clock of a machine that sleeps', () => {
  let machine: Machine
  let rung: [string, number][]
  beforeEach(() => {
    machine = new Machine()
    rung = []
  })
  const timer = (name: string, afterMs: number): (() => void) =>
    machine.clock.schedule(afterMs, () => rung.push([name, machine.awake.now()]))

  it('counts the sleep', async () => {
    await machine.awake.advance(1000)
    machine.sleptMs += 3_600_000
    expect(machine.clock.now()).to.equal(3_601_000)
    await machine.awake.advance(1000)
    machine.sleptMs += 5000
    expect(machine.clock.now()).to.equal(3_607_000)
  })
  it('is not moved by a step of the wall clock, in either direction or while it sleeps', async () => {
    for (const step of [3_600_000, -7_200_000, 40, 40, 40]) {
      machine.wallStepMs += step
      expect(machine.clock.now()).to.equal(0)
    }
    machine.sleptMs += 10_000
    machine.wallStepMs -= 3_600_000
    expect(machine.clock.now()).to.equal(10_000)
  })
  it('reads the uptime only after a step', async () => {
    for (let count = 0; count < 1000; count++) machine.clock.now()
    expect(machine.looks).to.equal(1)
  })
  it('does not mistake a pause between two readings for a sleep', () => {
    let passed = 0
    let wallStepMs = 0
    const pauses = [5000, 0, 3000, 700]
    const clock = new SuspendAwareClock({
      monotonic: () => passed,
      wall: () => passed + wallStepMs,
      up: () => {
        passed += pauses.shift() ?? 0
        return 60_000 + passed
      },
      schedule: () => () => undefined,
    })
    wallStepMs += 1000
    clock.now()
    expect(pauses).to.deep.equal([])
    expect(clock.now()).to.equal(passed)
  })
  it('never goes back, however coarse the uptime is', async () => {
    let last = 0
    for (let count = 0; count < 200; count++) {
      await machine.awake.advance(count % 7)
      if (count % 3 === 0) machine.sleptMs += 1000 + count
      if (count % 5 === 0) machine.wallStepMs -= 700
      const now = machine.clock.now()
      expect(now >= last, `${now} after ${last}`).to.equal(true)
      last = now
    }
    expect(last).to.be.within(machine.awake.now() + machine.sleptMs - 100, machine.awake.now() + machine.sleptMs)
  })
  it('fires timers that came due during the sleep, soon after it, and the others at their time', async () => {
    timer('due', 60_000)
    timer('later', 3_660_000)
    const cancel = timer('cancelled', 60_000)
    cancel()
    await machine.awake.advance(1000)
    machine.sleptMs += 3_600_000
    await machine.awake.advance(200)
    expect(rung).to.deep.equal([['due', 1200]])
    await machine.awake.advance(60_000)
    expect(rung).to.deep.equal([
      ['due', 1200],
      ['later', 60_000],
    ])
  })
  it('R3: fires a timer once, even one that detects the sleep itself', async () => {
    timer('first', 100)
    timer('second', 100)
    machine.sleptMs += 10_000
    await machine.awake.advance(1000)
    expect(rung.map(([name]) => name).sort()).to.deep.equal(['first', 'second'])
    expect(machine.awake.pending).to.equal(0)
  })
  it('R3: fires coarse timers with its poll, and keeps no timer for them', async () => {
    const coarse = (name: string, afterMs: number) =>
      machine.clock.scheduleCoarse(afterMs, () => rung.push([name, machine.awake.now()]))
    coarse('one', 450)
    coarse('two', 500)
    coarse('cancelled', 100)()
    expect(machine.awake.pending).to.equal(1)
    await machine.awake.advance(600)
    expect(rung.join(' ')).to.equal('one,600 two,600')
    expect(machine.awake.pending).to.equal(0)
    coarse('last', 100)()
    expect(machine.awake.pending).to.equal(0)
  })
  it('R3: leaves no timer behind when the last one has fired or was cancelled', async () => {
    const cancel = timer('one', 5000)
    timer('two', 10)
    await machine.awake.advance(100)
    expect(machine.awake.pending).to.equal(2)
    cancel()
    cancel()
    expect(machine.awake.pending).to.equal(0)
    timer('three', 10)
    await machine.awake.advance(10)
    expect(machine.awake.pending).to.equal(0)
  })

  it('detects a stall of the event loop before any timer fires', async () => {
    timer('regular', 10_000)
    await machine.awake.advance(1000)
    expect(machine.clock.takeStall()).to.equal(undefined)
    machine.awake.stall(3000)
    machine.clock.now()
    // It may have begun at the previous poll.
    expect(machine.clock.takeStall()).to.deep.equal({ since: 1200, ms: 2800 })
    expect(machine.clock.takeStall()).to.equal(undefined)
  })
  it('notifies its listeners once, at the next reading or poll', async () => {
    timer('regular', 60_000)
    let reported = 0
    const stop = machine.clock.onStall(() => {
      reported += 1
      machine.clock.now()
    })
    await machine.awake.advance(1000)
    machine.awake.stall(3000)
    machine.clock.now()
    expect(reported).to.equal(0)
    await Promise.resolve()
    expect(reported).to.equal(1)
    machine.sleptMs += 5000
    machine.clock.now()
    await Promise.resolve()
    expect(reported).to.equal(2)
    await machine.awake.advance(1000)
    machine.awake.stall(3000)
    const before = reported
    await machine.awake.advance(1000)
    expect(reported).to.equal(before + 1)
    stop()
    machine.awake.stall(3000)
    await machine.awake.advance(1000)
    expect(reported).to.equal(before + 1)
  })
  it('keeps the longest stall until it is taken, although the last timer has fired', async () => {
    timer('first', 500)
    machine.awake.stall(3000)
    await machine.awake.advance(200)
    expect(rung).to.deep.equal([['first', 3000]])
    timer('second', 10_000)
    machine.awake.stall(400)
    await machine.awake.advance(1000)
    expect(machine.clock.takeStall()).to.deep.equal({ since: 200, ms: 2800 })
  })
  it('counts a sleep of the machine as a stall', async () => {
    timer('regular', 10_000)
    machine.sleptMs += 3_600_000
    machine.clock.now()
    expect(machine.clock.takeStall()).to.deep.equal({ since: 200, ms: 3_599_800 })
  })
})
