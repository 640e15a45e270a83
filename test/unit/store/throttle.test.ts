import { Readable } from 'node:stream'
import { expect } from 'chai'
import { checkConditionalWrites } from '../../../lib/store/conditional-writes.ts'
import { MemoryStore } from '../../../lib/store/memory-store.ts'
import { StoredBackups } from '../../../lib/store/stored-backups.ts'
import { HttpError, Throttle } from '../../../lib/store/throttle.ts'
import { refused, rejectionOf } from '../../support/refusal.ts'
import { SkippingClock } from '../../support/stores/skipping-clock.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'
import { encrypted, intercepted, noise, OLD, signal } from './stores.ts'

/** A server that refuses every request. */
function busy(headers: HttpError['headers'], clock: VirtualClock = new SkippingClock()) {
  const throttle = new Throttle(clock, { uint32: () => 0 }, [429])
  const times: number[] = []
  const request = async () => {
    times.push(clock.now())
    throw new HttpError('too many', 429, headers)
  }
  return { times, send: (until = signal) => rejectionOf(throttle.send(request, until)) }
}

describe('the throttle of an adapter', () => {
  const date = 'Sun, 06 Nov 1994 08:49:30 GMT'
  const waits = {
    '3': 3000,
    '86400': 60_000,
    'Sun, 06 Nov 1994 08:49:37 GMT': 7000,
    'Sunday, 06-Nov-94 08:49:37 GMT': 7000,
    'Sun Nov  6 08:49:37 1994': 7000,
    'Sun, 06 Nov 1994 08:00:00 GMT': 350,
    '0': 350,
    '-1': 350,
    soon: 350,
  }
  for (const [value, ms] of Object.entries(waits))
    it(`waits ${ms} ms after Retry-After: ${value}`, async () => {
      const { send, times } = busy({ 'retry-after': value, date })
      await send()
      expect(times[1]).to.equal(ms)
    })

  it('counts a date from its own clock if the answer has none', async () => {
    const { send, times } = busy({ 'retry-after': new Date(new VirtualClock().wall() + 9000).toUTCString() })
    await send()
    expect(times[1]).to.equal(9000)
  })

  it("backs off, and gives the server's answer before a call times out", async () => {
    const { send, times } = busy({})
    expect([(await send()).message, times]).to.eql(['too many', [0, 350, 1050, 2050, 3050]])
  })

  it('sends nothing before Retry-After, also after the refused call was aborted', async () => {
    const [clock, first] = [new VirtualClock(), new AbortController()]
    const { send, times } = busy({ 'retry-after': '30' }, clock)
    const sent = send(first.signal)
    await clock.advance(5000)
    first.abort()
    await sent
    expect((await send()).message).to.match(/too many.*Retry-After/)
    await clock.advance(23_000)
    void send()
    await clock.advance(3000)
    expect(times).to.eql([0, 30_000])
  })
})

describe('a store with a rate limit', () => {
  /** The store takes `writes` writes of `check` in each check, and fails the others. */
  function limited() {
    const inner = new MemoryStore().open()
    let left = 0
    const store = intercepted(inner, (call, method, name) =>
      method === 'write' && name === 'check' && left-- <= 0 ? Promise.reject(new Error('too many')) : call(),
    )
    const check = (writes: number) => {
      left = writes
      return checkConditionalWrites(store, { clock: new VirtualClock(), signal })
    }
    return { inner, check }
  }

  it('passes the check of conditional writes one write at a time', async () => {
    const { check } = limited()
    for (const _ of [1, 2, 3]) await refused(check(1), 'STORE_FAILED')
    await check(1)
  })

  it('is not called unfit if it was emptied between two steps of that check', async () => {
    const { inner, check } = limited()
    await refused(check(3), 'STORE_FAILED')
    await inner.delete('check', signal)
    await check(9)
  })

  it('is checked on another object if other processes use up the limit of the first', async () => {
    const shared = new MemoryStore()
    const store = intercepted(shared.open(), (call, method, name) =>
      method === 'write' && name === 'check' ? Promise.reject(new HttpError('too many', 429, {})) : call(),
    )
    const check = () => checkConditionalWrites(store, { clock: new VirtualClock(), signal })
    await refused(check(), 'STORE_FAILED')
    await check()
    expect(shared.names().join()).to.match(/^check-\d+$/)
  })

  it('takes a backup although the second write of the index waits for 10 s', async () => {
    const clock = new VirtualClock()
    let writes = 0
    const store = intercepted(new MemoryStore().open(), async (call, method, name) => {
      if (method === 'write' && name === 'backup' && ++writes === 2) await clock.advance(10_000)
      return call()
    })
    const backups = new StoredBackups(encrypted(store, [OLD], clock), clock)
    const origin = { zxid: { epoch: 1, counter: 1 }, bootstrapId: 'a' }
    expect(await backups.upload(origin, Readable.from([noise(10)]), signal)).to.include(origin)
  })
})
