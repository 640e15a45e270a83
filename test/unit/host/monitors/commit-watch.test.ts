import { expect } from 'chai'
import { CommitWatch, MEASURE_EVERY_MS } from '../../../../lib/host/monitors/commit-watch.ts'
import { silentLogger } from '../../../../lib/platform/logger.ts'
import { systemPoolSampler } from '../../../../lib/platform/pool-sampler.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

describe('commit watch', () => {
  let clock: VirtualClock
  let busyMs: number
  let asked: (() => void)[]
  let warnings: string[]
  let watch: CommitWatch
  beforeEach(() => {
    clock = new VirtualClock()
    clock.advanceSync(1000)
    busyMs = 0
    asked = []
    warnings = []
    watch = new CommitWatch({
      clock,
      sampler: { ask: done => asked.push(done), loopBusyMs: () => busyMs, threads: 4 },
      logger: { ...silentLogger, warn: message => void warnings.push(message) },
    })
  })
  /** Simulates a commit that waits, then syncs, long enough after the previous one. */
  const commit = (waitMs: number, syncMs: number, loopMs = 0) => {
    const durable = watch.begin()
    clock.advanceSync(waitMs)
    asked.shift()!()
    clock.advanceSync(syncMs)
    busyMs += loopMs
    durable()
    clock.advanceSync(MEASURE_EVERY_MS)
  }

  it('times the writes of a log in memory, and gives the pool no job', () => {
    const sampler = { ask: (done: () => void) => asked.push(done), loopBusyMs: () => 0, threads: 4 }
    watch = new CommitWatch({ clock, sampler, logger: silentLogger, inMemory: true })
    const durable = watch.begin()
    clock.advanceSync(7)
    durable()
    expect(watch.times).to.deep.equal({ poolWaitMs: 0, syncMs: 7 })
    expect(asked).to.deep.equal([])
  })

  it('gives each of the three causes its code', () => {
    const codeAfter = (...times: Parameters<typeof commit>) => {
      clock.advanceSync(10_000)
      for (let count = 0; count < 3; count++) commit(...times)
      return watch.cause?.code
    }
    const codes = [codeAfter(300, 5), codeAfter(1, 300), codeAfter(1, 300, 300)]
    expect(codes).to.deep.equal(['pool-busy', 'disk-slow', 'event-loop-blocked'])
    expect(warnings, 'one cause does not hide the next').to.have.length(3)
  })

  it('reports a stuck commit, even an unmeasured one, unless the process stalled', () => {
    const measured = watch.begin()
    clock.advanceSync(3000)
    expect(watch.stuck(Number.POSITIVE_INFINITY)?.code).to.equal('pool-busy')
    measured()
    expect(watch.stuck(Number.POSITIVE_INFINITY)).to.equal(undefined)
    const unmeasured = watch.begin()
    asked.shift()!()
    clock.advanceSync(2999)
    expect(watch.stuck(Number.POSITIVE_INFINITY)).to.equal(undefined)
    clock.advanceSync(1)
    expect([watch.stuck(3000)?.code, watch.stuck(10)]).to.deep.equal(['disk-slow', undefined])
    unmeasured()
    expect(watch.stuck(3000)).to.equal(undefined)
  })

  describe('the cause of a stuck commit', () => {
    const codeAfter = (ms: number, awakeMs = Number.POSITIVE_INFINITY) => {
      clock.advanceSync(ms)
      return watch.stuck(awakeMs)?.code
    }
    const beginUnmeasured = () => {
      watch.begin()()
      asked.shift()?.()
      watch.begin()
    }

    it('stays the pool until the disk has taken longer', () => {
      watch.begin()
      clock.advanceSync(3500)
      asked.shift()!()
      expect([codeAfter(5), codeAfter(3495), codeAfter(1)]).to.deep.equal(['pool-busy', 'pool-busy', 'disk-slow'])
    })

    it('is not the pool if a stall of the process delayed the sample', () => {
      watch.begin()
      clock.advanceSync(10_000)
      asked.shift()!()
      expect(codeAfter(3000, 3000)).to.equal('disk-slow')
    })

    it('is the pool if the one late sample of an unmeasured write waits', () => {
      beginUnmeasured()
      expect([codeAfter(199), asked.length]).to.deep.equal([undefined, 0])
      expect([codeAfter(301), codeAfter(2500), asked.length]).to.deep.equal([undefined, 'pool-busy', 1])
    })

    it('is the disk if that sample runs at once', () => {
      beginUnmeasured()
      codeAfter(500)
      asked.shift()!()
      expect(codeAfter(2500)).to.equal('disk-slow')
    })

    for (const [name, threads, inMemory] of [
      ['a pool that the peer itself can fill', 3, false],
      ['a log in memory', 4, true],
    ] as const) {
      it(`needs no late sample with ${name}`, () => {
        const sampler = { ask: (done: () => void) => asked.push(done), loopBusyMs: () => 0, threads }
        watch = new CommitWatch({ clock, sampler, logger: silentLogger, inMemory })
        beginUnmeasured()
        expect([codeAfter(500), codeAfter(2500), asked.length]).to.deep.equal([undefined, 'disk-slow', 0])
      })
    }
  })

  it('names the cause of commits that are too slow for three to fit into 10 s, but not after one stall', () => {
    const codeAfter = (waitMs: number) => {
      commit(waitMs, 5)
      return watch.cause?.code
    }
    expect([12_000, 1, 12_000, 12_000].map(codeAfter)).to.deep.equal([undefined, undefined, undefined, 'pool-busy'])
    expect(warnings).to.have.length(1)
    clock.advanceSync(10_000)
    expect(watch.cause).to.equal(undefined)
  })

  it('distinguishes the wait in the pool from the sync', () => {
    commit(30, 5)
    expect(watch.times).to.deep.equal({ poolWaitMs: 30, syncMs: 5 })
    commit(1, 80)
    expect(watch.times).to.deep.equal({ poolWaitMs: 30, syncMs: 80 })
    expect([watch.cause?.message, warnings]).to.deep.equal([undefined, []])
  })

  it('does so also when the sampler completes after the write', () => {
    const durable = watch.begin()
    clock.advanceSync(300)
    durable()
    expect(watch.times).to.deep.equal({ poolWaitMs: 0, syncMs: 0 })
    clock.advanceSync(1)
    asked.shift()!()
    expect(watch.times).to.deep.equal({ poolWaitMs: 300, syncMs: 0 })
  })

  it('names the pool and the remedy when commits wait there', () => {
    for (let count = 0; count < 3; count++) commit(900, 20)
    expect(warnings.length).to.equal(1)
    expect(warnings[0]).to.match(/up to 920 ms.*4 threads of libuv's pool.*UV_THREADPOOL_SIZE/)
    expect(watch.cause?.message).to.equal(warnings[0])
  })

  it('names the disk when it is slow, and the event loop when that is blocked', () => {
    for (let count = 0; count < 3; count++) commit(20, 900)
    expect(watch.cause?.message).to.match(/the disk takes that long/)
    clock.advanceSync(20_000)
    for (let count = 0; count < 3; count++) commit(900, 20, 800)
    expect(watch.cause?.message).to.match(/the event loop is busy/)
  })

  it('ignores a single slow commit, forgets after ten seconds, and warns at most once a minute', () => {
    commit(900, 0)
    commit(900, 0)
    expect(watch.cause?.message).to.equal(undefined)
    commit(900, 0)
    expect(watch.cause?.message).to.be.a('string')
    clock.advanceSync(10_000)
    expect([watch.cause?.message, watch.times]).to.deep.equal([undefined, { poolWaitMs: 0, syncMs: 0 }])
    for (let count = 0; count < 40; count++) commit(900, 0)
    expect(warnings.length).to.equal(1)
    for (let count = 0; count < 20; count++) commit(900, 0)
    expect(warnings.length).to.equal(2)
  })

  it('measures one write at a time', () => {
    const first = watch.begin()
    clock.advanceSync(500)
    watch.begin()()
    expect(asked.length).to.equal(1)
    asked.shift()!()
    first()
    watch.begin()
    expect(asked.length).to.equal(1)
  })

  it('measures ten writes in a second at most', () => {
    let measured = 0
    for (let ms = 0; ms < 1000; ms++) {
      watch.begin()()
      measured += asked.length
      asked.shift()?.()
      clock.advanceSync(1)
    }
    expect(measured).to.equal(10)
  })

  it('R2: keeps no more than ten seconds of measurements', () => {
    commit(0, 50)
    for (let count = 0; count < 98; count++) commit(0, 1)
    expect(watch.times.syncMs).to.equal(50)
    commit(0, 1)
    commit(0, 1)
    expect(watch.times.syncMs).to.equal(1)
    // A measurement that was only hidden would show again.
    clock.stall(-10_000)
    expect(watch.times.syncMs).to.equal(1)
  })

  it('measures the real pool and the real event loop', async () => {
    const sampler = systemPoolSampler()
    await new Promise<void>(resolve => sampler.ask(resolve))
    const before = sampler.loopBusyMs()
    for (const end = performance.now() + 20; performance.now() < end;);
    expect(sampler.loopBusyMs() - before).to.be.at.least(19)
  })

  it('takes the size of the pool from UV_THREADPOOL_SIZE, within the bounds of libuv', () => {
    const { env } = process
    try {
      const sizes = [undefined, '16', '0', '5000'].map(size => {
        process.env = { UV_THREADPOOL_SIZE: size }
        return systemPoolSampler().threads
      })
      expect(sizes).to.deep.equal([4, 16, 1, 1024])
    } finally {
      process.env = env
    }
  })
})
