import { expect } from 'chai'
import type { ClientRequest } from '../../../../lib/model/messages/request.ts'
import { OpCode } from '../../../../lib/zookeeper/jute/op-codes.ts'
import { UNKNOWN } from '../../../../lib/zookeeper/jute/translate.ts'
import { RequestThrottle } from '../../../../lib/zookeeper/server/limits/request-throttle.ts'
import { SharedLimits } from '../../../../lib/zookeeper/server/limits/shared-limits.ts'
import { OutstandingRequests } from '../../../../lib/zookeeper/server/outstanding-requests.ts'
import { Traffic } from '../../../../lib/zookeeper/server/traffic.ts'
import type { WireRequest } from '../../../../lib/zookeeper/server/wire-frames.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

const nothing = (): void => {}
const request = (opCode: number, kind: ClientRequest['kind'], last = false): WireRequest => ({
  xid: opCode,
  opCode,
  translated: { request: { kind } as ClientRequest, last, answer: nothing },
})
const write = request(OpCode.setData, 'setData')
const read = request(OpCode.getData, 'getData')
const ping = request(OpCode.ping, 'ping')
const close = request(OpCode.closeSession, 'closeSession', true)
const unknown: WireRequest = { xid: 1, opCode: 999, translated: UNKNOWN }

describe('what a connection has asked', () => {
  let clock: VirtualClock
  let sent: string[]
  let aborted: number
  let shared: SharedLimits
  let throttle: RequestThrottle
  let traffic: Traffic

  beforeEach(() => {
    clock = new VirtualClock()
    sent = []
    traffic = new Traffic()
    aborted = 0
    shared = new SharedLimits({
      outstandingMax: 100,
      partialBytesMax: 1,
      largeRequestBytes: 10,
      largeRequestBytesMax: 100,
    })
    throttle = new RequestThrottle(
      { requestThrottleMax: 1, requestThrottleStallMs: 100, requestThrottleDropLate: true },
      clock,
    )
  })

  function connection(name: string): OutstandingRequests {
    const deps = { limits: { throttledOpWaitMs: 50 }, shared, throttle, clock, traffic }
    return new OutstandingRequests(deps, {
      timeoutMs: 1000,
      send: (cxid, { kind }) => void sent.push(`${name} ${cxid} ${kind}`),
      abort: () => void aborted++,
    })
  }

  it('passes through the throttle, and is counted as complete once', () => {
    const pending = connection('a')
    pending.add(write, 20)
    pending.add(read, 5)
    expect([sent, pending.count, shared.outstanding, shared.largeBytes]).to.deep.equal([['a 1 setData'], 2, 2, 20])
    pending.complete(pending.take(1))
    expect([sent.at(-1), pending.count, shared.outstanding, shared.largeBytes]).to.deep.equal(['a 2 getData', 1, 1, 0])
    expect(() => pending.take(1)).to.throw('order')
  })

  it('fails with THROTTLED_OP, in order and without effect, if it waited too long', async () => {
    const pending = connection('a')
    for (const each of [write, write, ping, unknown, close]) pending.add(each, 1)
    await clock.advance(51)
    const refusals = [1, 2, 3, 4, 5].map(cxid => {
      const { refusal } = pending.first!.translated
      pending.complete(pending.take(cxid))
      return refusal
    })
    expect(refusals).to.deep.equal([undefined, 'THROTTLED_OP', undefined, 'UNIMPLEMENTED', undefined])
    expect(traffic.throttledOps).to.equal(1)
    expect(sent).to.deep.equal(['a 1 setData', 'a 2 ping', 'a 3 ping', 'a 4 ping', 'a 5 closeSession'])
  })

  it('closes its connection when it is late', async () => {
    const pending = connection('a')
    pending.add(write, 1)
    pending.add(write, 1)
    await clock.advance(1100)
    expect([aborted, traffic.dropped]).to.deep.equal([1, 1])
  })

  it('is dropped with its connection and frees its slot, as does a new session', () => {
    const [gone, opening, other] = [connection('a'), connection('b'), connection('c')]
    gone.open(() => void sent.push('a opened'))
    opening.open(() => void sent.push('b opened'))
    other.add(read, 50)
    expect(sent).to.deep.equal(['a opened'])
    opening.clear()
    gone.clear()
    expect(sent).to.deep.equal(['a opened', 'c 1 getData'])
    other.clear()
    expect([shared.outstanding, shared.largeBytes, throttle.waiting]).to.deep.equal([0, 0, 0])
  })

  it('outlives its connection if it is a closeSession, unless an earlier request was dropped', () => {
    const [busy, ends, breaks] = [connection('a'), connection('b'), connection('c')]
    busy.add(read, 1)
    ends.add(close, 1)
    breaks.add(write, 1)
    breaks.add(close, 1)
    expect([breaks.clear(), ends.clear()]).to.deep.equal([false, true])
    busy.complete(busy.take(1))
    busy.add(read, 1)
    expect(sent).to.deep.equal(['a 1 getData', 'b 1 closeSession', 'a 2 getData'])
  })
})
