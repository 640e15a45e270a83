import { expect } from 'chai'
import {
  RequestThrottle,
  type Throttled,
  type ThrottleLimits,
} from '../../../../../lib/zookeeper/server/limits/request-throttle.ts'
import { VirtualClock } from '../../../../support/virtual-clock.ts'

describe('the request throttle', () => {
  let clock: VirtualClock
  let throttle: RequestThrottle
  let events: string[]

  function throttled(limits: Partial<ThrottleLimits> = {}): void {
    clock = new VirtualClock()
    events = []
    const usual = { requestThrottleMax: 1, requestThrottleStallMs: 100, requestThrottleDropLate: false }
    throttle = new RequestThrottle({ ...usual, ...limits }, clock)
  }
  function request(name: string, lateAfterMs = Number.POSITIVE_INFINITY): Throttled {
    return {
      since: clock.now(),
      lateAfterMs,
      pass: waitedMs => void events.push(`${name} ${waitedMs}`),
      drop: () => void events.push(`${name} dropped`),
    }
  }

  it('is off by default: nothing waits', () => {
    throttled({ requestThrottleMax: 0 })
    for (const name of ['a', 'b', 'c']) throttle.submit(request(name))
    throttle.release()
    expect(events).to.deep.equal(['a 0', 'b 0', 'c 0'])
  })

  it('passes requests up to the limit, and the others in order as slots are released', async () => {
    throttled({ requestThrottleMax: 2 })
    for (const name of ['a', 'b', 'c', 'd']) throttle.submit(request(name))
    expect(events).to.deep.equal(['a 0', 'b 0'])
    await clock.advance(30)
    throttle.release()
    expect(events.slice(2)).to.deep.equal(['c 30'])
    throttle.release(2)
    throttle.submit(request('e'))
    expect(events.slice(3)).to.deep.equal(['d 30', 'e 0'])
    expect(throttle.waiting).to.equal(0)
  })

  it('handles re-entrant releases and submissions', () => {
    throttled()
    throttle.submit({ ...request('a'), pass: () => throttle.submit(request('b')) })
    throttle.submit({ ...request('c'), pass: () => throttle.release() })
    throttle.release()
    throttle.release()
    expect(events).to.deep.equal(['b 0'])
    expect(throttle.waiting).to.equal(0)
  })

  it('drops late requests within one stall time, and only if configured', async () => {
    for (const requestThrottleDropLate of [false, true]) {
      throttled({ requestThrottleDropLate })
      for (const [name, late] of [['a'], ['b', 250], ['c']] as const) throttle.submit(request(name, late))
      await clock.advance(250)
      expect(events).to.deep.equal(['a 0'])
      await clock.advance(100)
      expect(events.includes('b dropped')).to.equal(requestThrottleDropLate)
      throttle.release()
      expect(events.at(-1)).to.equal(requestThrottleDropLate ? 'c 350' : 'b 350')
      throttle.close()
      expect(clock.pending).to.equal(0)
    }
  })

  it('forgets the requests of a closed connection, except a closeSession, which takes no slot', () => {
    throttled()
    const [forgotten, end] = [request('forgotten'), request('end')]
    for (const each of [request('a'), forgotten, end, request('b')]) throttle.submit(each)
    throttle.forget(forgotten)
    expect(throttle.outlive(end)).to.equal(true)
    throttle.release()
    expect(events).to.deep.equal(['a 0', 'end 0', 'b 0'])
  })

  it('keeps at most a thousand orphaned requests (R2)', () => {
    throttled()
    throttle.submit(request('a'))
    const kept = Array.from({ length: 1001 }, () => {
      const end = request('end')
      throttle.submit(end)
      return throttle.outlive(end)
    })
    expect(kept.filter(Boolean).length).to.equal(1000)
  })
})
