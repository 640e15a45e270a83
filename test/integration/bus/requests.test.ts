/** Requests to the owner of a key, on virtual time. */
import { expect } from 'chai'
import type { ZooKeeperError } from '../../../lib/index.ts'
import { resultOf, upTo } from '../../support/peers/observations.ts'
import { BusBench, type Instance } from './bus-bench.ts'

const KEYS = upTo(300).map(index => `room-${index}`)

describe('Bus: requests', () => {
  const bench = new BusBench()
  const settle = (ms = 1000) => bench.ensemble.advance(ms)
  const sleep = (ms: number) => new Promise<void>(resolve => bench.ensemble.clock.schedule(ms, resolve))
  const serve = ({ bus }: Instance, name: string) => bus.serve('rooms', (_, __, { fence }) => ({ name, fence }))
  const owners = ({ bus }: Instance) =>
    Promise.all(KEYS.map(key => bus.request('rooms', key, 0) as Promise<{ name: string; fence: number }>))
  const failure = (call: Promise<unknown>) => call.catch(({ code, outcome }: ZooKeeperError) => `${code} ${outcome}`)

  it('run at one owner for all callers, and only the keys of an instance that joins move, to a higher fence', async () => {
    const { one, two, three } = bench
    const earlier = { one: await serve(one, 'one'), two: await serve(two, 'two') }
    await settle()
    const before = await owners(three)
    expect(await owners(one)).to.deep.equal(before)
    const services = { ...earlier, three: await serve(three, 'three') }
    await settle()
    const after = await owners(two)
    const moved = after.filter((owner, at) => owner.fence !== before[at]!.fence)
    expect(moved.length).to.be.within(70, 130)
    expect(moved.every(({ name }) => name === 'three')).to.equal(true)
    for (const [at, { name, fence }] of after.entries()) {
      expect(fence).to.be.at.least(before[at]!.fence)
      const leases = Object.entries(services).flatMap(([each, service]) => (service.leaseOf(KEYS[at]!) ? each : []))
      expect(leases).to.deep.equal([name])
    }
  })

  it('all succeed once while an owner stops, and its successor waits for its handlers and onRelease', async () => {
    const { one, two, three } = bench
    const events: string[] = []
    const handled: unknown[] = []
    const handler = (name: string) => async (_: string, request: unknown) => {
      events.push(name)
      handled.push(request)
      await sleep(200)
      events.push(name)
    }
    const onRelease = () => sleep(300).then(() => events.push('released'))
    await one.bus.serve('rooms', handler('one'), { onRelease })
    const calls = [three.bus.request('rooms', 'a', -1)]
    await bench.ensemble.until(() => handled.length > 0)
    const closed = one.bus.close()
    await two.bus.serve('rooms', handler('two'))
    for (const request of upTo(50)) calls.push(three.bus.request('rooms', 'a', request))
    await Promise.all([...calls, closed])
    expect(handled).to.deep.equal([-1, ...upTo(50)])
    expect(events.lastIndexOf('one')).to.be.below(events.lastIndexOf('released'))
    expect(events.lastIndexOf('released')).to.be.below(events.indexOf('two'))
  })

  it('are not repeated after a crash of the owner, and later ones wait for its successor', async () => {
    const { ensemble, one, two, three } = bench
    let calls = 0
    await two.bus.serve('rooms', () => new Promise(() => calls++))
    const lost = failure(one.bus.request('rooms', 'a', 0))
    await ensemble.until(() => calls > 0)
    ensemble.kill(2)
    expect(await lost).to.equal('CONNECTION_LOSS unknown')
    await three.bus.serve('rooms', () => calls++)
    expect([await one.bus.request('rooms', 'a', 0), calls]).to.deep.equal([1, 2])
  })

  it('stop with the leases when the quorum is lost', async () => {
    const { ensemble, one } = bench
    await serve(one, 'one')
    await one.bus.request('rooms', 'a', 0)
    for (const id of [2, 3]) ensemble.kill(id)
    await settle(15_000)
    expect(await failure(one.bus.request('rooms', 'a', 0, { timeout: 2000 }))).to.equal('OPERATION_TIMEOUT not-applied')
  })

  it('say at a limit whether a handler may have run', async () => {
    const { one, two } = bench
    const request = (options: object) => failure(one.bus.request('rooms', 'a', 0, options))
    expect(await request({ timeout: 100 })).to.equal('OPERATION_TIMEOUT not-applied')
    let calls = 0
    await two.bus.serve('rooms', () => new Promise(() => calls++))
    await settle()
    expect(await request({ signal: AbortSignal.abort() })).to.equal('ABORTED not-applied')
    expect(await request({ timeout: 100 })).to.equal('OPERATION_TIMEOUT unknown')
    expect(calls).to.equal(1)
    const pending = request({})
    await settle()
    await two.zk.close()
    expect(await pending).to.equal('CONNECTION_LOSS unknown')
  })

  it('report a handler that throws, and an answer that is too large', async () => {
    const { one, two } = bench
    await two.bus.serve('rooms', key =>
      key === 'large' ? 'x'.repeat(2 ** 20) : Promise.reject(new Error('it is full')),
    )
    expect(await failure(one.bus.request('rooms', 'large', 0))).to.equal('DATA_TOO_LARGE unknown')
    const { code, message } = (await one.bus.request('rooms', 'a/b', 0).catch(error => error)) as ZooKeeperError
    expect([code, message.endsWith('it is full')]).to.deep.equal(['HANDLER_FAILED', true])
  })

  it('refuse bad input', async () => {
    const { bus } = bench.one
    const rooms = await serve(bench.one, 'one')
    const calls = [
      () => serve(bench.one, 'again'),
      () => bus.serve('a/b', () => 1),
      () => bus.serve('other', 1 as never),
      () => bus.serve('other', () => 1, { onRelease: 1 as never }),
      () => bus.request('..', 'a', 1),
      () => bus.request('rooms', 7 as never, 1),
      () => bus.request('rooms', 'a', 1, { timeout: -1 }),
    ]
    for (const call of calls) expect(await resultOf(call()), `${call}`).to.equal('BAD_ARGUMENTS')
    await rooms.close()
    await serve(bench.one, 'again')
    await bus.close()
    expect(await resultOf(serve(bench.one, 'closed'))).to.equal('CLOSED')
  })
})
