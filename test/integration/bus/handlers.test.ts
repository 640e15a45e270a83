/** Handlers that are slow, stuck or nested while their keys move, on virtual time. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { once } from 'node:events'
import { expect } from 'chai'
import { type BusHandler, Lease } from '../../../lib/recipes/index.ts'
import { resultOf, upTo } from '../../support/peers/observations.ts'
import { BusBench, type Instance } from './bus-bench.ts'

const KEYS = upTo(200).map(index => `room-${index}`)
const NEVER = new Promise<never>(() => undefined)

describe('K16: the handlers of a bus', function () {
  this.timeout(60_000)
  const bench = new BusBench()
  const settle = (ms = 1000) => bench.ensemble.advance(ms)
  const sleep = (ms: number) => new Promise<void>(resolve => bench.ensemble.clock.schedule(ms, resolve))
  const answers = async ({ bus }: Instance) => [
    ...new Set(await Promise.all(KEYS.map(key => bus.request('rooms', key, 'read', { timeout: 1000 })))),
  ]

  it('run in the context of serve, as subscribers run in that of subscribe', async () => {
    const [{ bus }, tenant, seen] = [bench.one, new AsyncLocalStorage<string>(), new Set<string>()]
    const note = (who: string) => () => void seen.add(`${who} ${tenant.getStore()}`)
    const rooms = await tenant.run('serve', () => bus.serve('rooms', note('handler'), { onRelease: note('onRelease') }))
    tenant.run('subscribe', () => bus.messages$('news').subscribe(note('subscriber')))
    await tenant.run('ada', () => Promise.all([bus.publish('news', 1), bus.request('rooms', 'a', 1)]))
    await tenant.run('ben', () => rooms.close())
    // `publish` does not wait for the delivery.
    await settle(100)
    tenant.disable()
    expect([...seen]).to.have.members(['handler serve', 'onRelease serve', 'subscriber subscribe'])
  })

  it('may throw anything, which is logged at a bounded rate', async () => {
    await bench.one.bus.serve('rooms', () => Promise.reject(Object.create(null)))
    for (const key of 'abc') expect(await resultOf(bench.two.bus.request('rooms', key, 0))).to.equal('HANDLER_FAILED')
    expect(bench.warnings).to.deep.equal(['the handler of a service failed'])
  })

  it('begin in the order of the calls while instances join and close', async () => {
    const { one, two, three } = bench
    const handled = new Map(KEYS.slice(0, 6).map(key => [key, [] as unknown[]]))
    const handler: BusHandler<unknown> = (key, edit) => void handled.get(key)!.push(edit)
    const first = await one.bus.serve('rooms', handler)
    const calls: Promise<unknown>[] = []
    for (const edit of upTo(300)) {
      for (const key of handled.keys()) calls.push(three.bus.request('rooms', key, edit))
      if (edit === 20) calls.push(two.bus.serve('rooms', handler))
      if (edit === 150) calls.push(first.close())
      await settle(0.4)
    }
    await Promise.all(calls)
    for (const edits of handled.values()) expect(edits).to.deep.equal(upTo(300))
  })

  it('may call each other in cycles while their keys move under load', async () => {
    const { ensemble, one, two, three } = bench
    const serve = ({ bus }: Instance) =>
      bus.serve('rooms', async (key, depth, { signal }) => {
        signal.throwIfAborted()
        await sleep(20)
        if (depth !== 0) await bus.request('rooms', `${(Number(key) + Number(depth) - 1) % 6}`, Number(depth) - 1)
      })
    const first = await serve(one)
    let goesOn = true
    const load = upTo(12).map(async caller => {
      await sleep(7 * caller)
      while (goesOn) await [one, three][caller >> 3]!.bus.request('rooms', `${caller % 6}`, 3, { timeout: 1000 })
    })
    await settle(200)
    await serve(two)
    await first.close({ timeout: 1000 })
    goesOn = false
    await ensemble.run(Promise.all(load))
    expect(bench.warnings).to.deep.equal([])
  })

  for (const move of ['join', 'close'])
    it(`strand no key at a ${move} if they are stuck, and the keys move when they end`, async () => {
      const { one, two, three } = bench
      const [leases, released, ends] = [new Set<Lease>(), [] as Lease[], [] as (() => void)[]]
      const handler: BusHandler<unknown> = (_, request, lease) => {
        lease.signal.throwIfAborted()
        leases.add(lease)
        return request === 'read' ? 'one' : new Promise<void>(resolve => ends.push(resolve))
      }
      const first = await one.bus.serve('rooms', handler, { onRelease: lease => released.push(lease) })
      await Promise.allSettled(KEYS.map(key => three.bus.request('rooms', key, 'query', { timeout: 100 })))
      const { size } = leases
      if (move === 'close') await resultOf(first.close({ timeout: 1 }))
      const joined = two.bus.serve('rooms', () => 'two')
      await settle(35_000)
      expect(await answers(await bench.open(3))).to.deep.equal(['one'])
      expect([leases.size, released.filter(lease => leases.has(lease))]).to.deep.equal([size, []])
      expect(bench.warnings.join()).to.match(/stay with this instance.*handler of a service has not ended/)
      for (const end of ends) end()
      await Promise.all([joined, settle()])
      expect(await answers(three)).to.have.members(move === 'join' ? ['one', 'two'] : ['two'])
      expect(released.filter(lease => lease instanceof Lease)).to.have.length(move === 'join' ? 32 : 64)
    })

  it('are asked to end by the signal of their lease, also if they look at it late', async () => {
    const { one, two } = bench
    const rooms = await one.bus.serve('rooms', async (key, _, lease) => {
      if (key === 'waits') await once(lease.signal, 'abort')
      else while (!lease.signal.aborted) await sleep(7000)
      return lease.signal.reason.code
    })
    const calls = Promise.all(['waits', 'polls'].map(key => two.bus.request('rooms', key, 0)))
    await settle(100)
    await rooms.close({ timeout: 8000 })
    expect(await calls).to.deep.equal(['ABORTED', 'ABORTED'])
  })

  it('strand no key if they are stuck when their lease is lost', async () => {
    const { one, two } = bench
    const rooms = await one.bus.serve('rooms', (_, request) => (request === 'read' ? 'one' : NEVER))
    await resultOf(two.bus.request('rooms', KEYS[0]!, 'query', { timeout: 100 }))
    await two.zk.delete(rooms.leaseOf(KEYS[0]!)!.path)
    await settle(6000)
    expect(await answers(two)).to.deep.equal(['one'])
  })

  it('move on a minute after an onRelease that is stuck', async () => {
    const { one, two } = bench
    const first = await one.bus.serve('rooms', () => 'one', { onRelease: () => NEVER })
    expect(await resultOf(first.close({ timeout: 59_000 }))).to.equal('OPERATION_TIMEOUT')
    await Promise.all([two.bus.serve('rooms', () => 'two'), first.close({ timeout: 2000 })])
    expect(await answers(two)).to.deep.equal(['two'])
    expect(bench.warnings.join()).to.include('their onRelease has not ended')
  })
})
