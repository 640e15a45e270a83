import { expect } from 'chai'
import { StallWatch } from '../../../../lib/host/monitors/stall-watch.ts'
import { silentLogger } from '../../../../lib/platform/logger.ts'
import type { Stall } from '../../../../lib/platform/suspend-aware-clock.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

describe('stall watch', () => {
  let clock: VirtualClock
  let untaken: Stall | undefined
  let isAlone: boolean
  let warnings: string[]
  let watch: StallWatch
  let busyMs = 0
  beforeEach(() => {
    clock = new VirtualClock()
    clock.advanceSync(1000)
    untaken = undefined
    warnings = []
    isAlone = false
    const takeStall = (): Stall | undefined => {
      const stall = untaken
      untaken = undefined
      return stall
    }
    watch = new StallWatch({
      clock: { now: () => clock.now(), wall: () => clock.wall(), takeStall },
      logger: { ...silentLogger, warn: (...line) => void warnings.push(JSON.stringify(line)) },
      sampler: { loopBusyMs: () => busyMs },
      protocol: { tickMs: 2000, syncLimitTicks: 5, probeTimeoutMs: 300 },
      isAlone: () => isAlone,
    })
  })
  const pauseFor = (ms: number): void => {
    untaken = { since: clock.now(), ms }
    clock.advanceSync(ms)
  }
  const take = () => watch.take(clock.now())

  it('C20: reports each stall to the core once, and one below a quarter of tickMs as short', () => {
    expect(take()).to.equal(undefined)
    pauseFor(499)
    expect([watch.isPending, take()]).to.deep.equal([false, { kind: 'shortStall', ms: 499 }])
    pauseFor(500)
    expect([watch.isPending, take()]).to.deep.equal([true, { kind: 'stalled', ms: 500 }])
    expect([watch.isPending, take()]).to.deep.equal([false, undefined])
  })

  it('keeps a long stall, although a short one follows before the core runs', () => {
    pauseFor(3000)
    expect(watch.isPending).to.equal(true)
    clock.advanceSync(10)
    pauseFor(600)
    expect(watch.isPending).to.equal(true)
    expect(take()).to.deep.equal({ kind: 'stalled', ms: 3000 })
  })

  it('reports a stall again if it continues for long enough, and counts it once', () => {
    pauseFor(600)
    const since = clock.now() - 600
    take()
    clock.advanceSync(400)
    untaken = { since, ms: 1000 }
    expect(take()).to.deep.equal({ kind: 'shortStall', ms: 400 })
    clock.advanceSync(100)
    untaken = { since, ms: 1100 }
    expect(take()).to.deep.equal({ kind: 'stalled', ms: 1100 })
    expect(watch.times.longestMs).to.equal(1100)
  })

  it('reports each part of a short stall once', () => {
    const since = clock.now()
    pauseFor(100)
    expect(take()).to.deep.equal({ kind: 'shortStall', ms: 100 })
    clock.advanceSync(30)
    untaken = { since, ms: 130 }
    expect([take(), take()]).to.deep.equal([{ kind: 'shortStall', ms: 30 }, undefined])
    expect(watch.times.longestMs).to.equal(0)
  })

  it('reports the longest of a minute, and the last with its end', () => {
    expect([watch.times, watch.causes[0]?.message]).to.deep.equal([{ longestMs: 0, last: undefined }, undefined])
    pauseFor(3000)
    busyMs += 3000
    take()
    clock.advanceSync(30_000)
    pauseFor(700.4)
    take()
    const last = { ms: 700, at: clock.wall() }
    expect(watch.times).to.deep.equal({ longestMs: 3000, last })
    expect(watch.causes[0]?.message).to.match(/stalled for 3000 ms.*10000 ms.*tickMs.*other members/)
    expect(watch.causes[0]?.next).to.include('worker thread')
    isAlone = true
    expect(watch.causes[0]?.message).to.match(/stalled for 3000 ms.*suspended$/)
    clock.advanceSync(40_000)
    expect(watch.times).to.deep.equal({ longestMs: 700, last })
    clock.advanceSync(30_000)
    expect([watch.times, watch.causes[0]?.message]).to.deep.equal([{ longestMs: 0, last }, undefined])
  })

  it('distinguishes a frozen process from a blocked event loop, and warns of each', () => {
    busyMs += 5000
    clock.advanceSync(6000)
    take()
    pauseFor(3000)
    busyMs += 20
    take()
    expect(watch.causes.map(({ code }) => code)).to.deep.equal(['process-frozen'])
    pauseFor(1000)
    busyMs += 1000
    take()
    expect(watch.causes.map(({ code }) => code)).to.deep.equal(['event-loop-blocked', 'process-frozen'])
    expect(warnings.map(text => text.includes('thread: true'))).to.deep.equal([false, true])
  })

  it('warns once in ten minutes, and earlier only of a stall that is twice as long', () => {
    for (let count = 0; count < 20; count++) {
      pauseFor(1000)
      take()
      clock.advanceSync(10_000)
    }
    expect(warnings.length).to.equal(1)
    pauseFor(2000)
    take()
    expect(warnings.length).to.equal(2)
    expect(warnings[1]).to.include('2000 ms')
    clock.advanceSync(600_000)
    pauseFor(500)
    take()
    expect(warnings.length).to.equal(3)
  })
})
