import { getEventListeners } from 'node:events'
import { expect } from 'chai'
import { backOff, jitter, waitFor } from '../../../lib/platform/waits.ts'

/** Limits on a clock whose timers fire by hand. `held()` counts timers, waits, listeners and work not yet cleaned up. */
function setUp() {
  const timers = new Set<() => void>()
  let open = 0
  const hold = () => {
    open++
    return () => void open--
  }
  const schedule = (_: number, callback: () => void) => {
    timers.add(callback)
    return () => void timers.delete(callback)
  }
  const controller = new AbortController()
  const { signal } = controller
  return {
    clock: { schedule, waiting: hold },
    limits: { ms: 10, signal, isAwaited: true },
    hold,
    timeout: () => [...timers][0]!(),
    signal: () => controller.abort(),
    held: () => timers.size + open + getEventListeners(signal, 'abort').length,
  }
}

describe('waitFor', () => {
  for (const limit of ['timeout', 'signal'] as const)
    it(`ends at its ${limit} and cleans up at once`, async () => {
      const test = setUp()
      const waiting = waitFor(test.clock, test.limits, reached => reached, test.hold)
      expect(test.held()).to.equal(4)
      test[limit]()
      expect(test.held()).to.equal(0)
      expect(await waiting).to.equal(limit)
    })

  for (const isAborted of [false, true])
    it(`cleans up after work that settles synchronously, with a signal that has ${isAborted ? '' : 'not '}aborted`, async () => {
      const { clock, limits, hold, held, signal } = setUp()
      if (isAborted) signal()
      const waiting = waitFor<string>(clock, limits, String, resolve => {
        resolve('done')
        return hold()
      })
      expect(held()).to.equal(0)
      expect(await waiting).to.equal(isAborted ? 'signal' : 'done')
    })

  it('rejects with what the work or the limit throws', async () => {
    const { clock, limits, held, timeout } = setUp()
    const error = new Error('failed')
    const fail = (): never => {
      throw error
    }
    const waits = [
      waitFor(clock, limits, String, fail),
      waitFor(clock, limits, String, (_, reject) => void reject(error)),
      waitFor(clock, limits, fail),
    ]
    timeout()
    expect(await Promise.allSettled(waits)).to.deep.equal(waits.map(() => ({ status: 'rejected', reason: error })))
    expect(held()).to.equal(0)
  })
})

describe('backOff', () => {
  it('doubles up to its maximum', () => {
    expect([0, 1, 5, 6, 5000].map(attempt => backOff(attempt, 20, 1000))).to.deep.equal([20, 40, 640, 1000, 1000])
  })

  it('has a jitter that scales one random number', () => {
    expect([0, 2 ** 30].map(drawn => jitter(100, { uint32: () => drawn }))).to.deep.equal([0, 25])
  })
})
