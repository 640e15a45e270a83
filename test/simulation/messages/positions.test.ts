/** No message overtakes a write: the waits of a receiver that is behind, their ends, and what stays in order. */
import { expect } from 'chai'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { settings, sharedMap, sharedValue } from '../../../lib/index.ts'
import { zxid } from '../../../lib/model/zxid.ts'
import { positionHandler } from '../../../lib/monitoring/index.ts'
import { HeldFrames } from '../../../lib/recipes/bus/held-frames.ts'
import { RateLimiter } from '../../../lib/recipes/index.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { type Instance, LaggingBench, type Way } from './lagging-bench.ts'

const FORGED = '0xffffffff00000001'
const REFUSED = 'OPERATION_TIMEOUT not-applied'

for (const way of ['in process', 'thread', 'wire'] satisfies Way[])
  describe(`a receiver that is behind, ${way}${way === 'thread' ? ' @long' : ''}`, () => {
    const bench = new LaggingBench(way)
    const healAfter = (ms: number) => bench.ensemble.clock.schedule(ms, () => bench.ensemble.heal())
    const ask = (key = 'k') => bench.timed(bench.ahead.bus.request('check', key, null))

    it('C33: waits for the write, with a sync only after 50 ms or over connect(), and with one at a time', async () => {
      const heard = await bench.listen(bench.behind)
      await bench.lag()
      for (let n = 0; n < 3; n++) {
        await bench.ahead.bus.publish('news', n)
        await bench.ahead.zk.set('/tokens/a', n)
      }
      expect(bench.syncs).to.equal(way === 'wire' ? 1 : 0)
      await bench.ensemble.advance(500)
      expect([heard, bench.syncs]).to.deep.equal([[], 1])
      bench.ensemble.heal()
      await bench.ensemble.advance(50)
      expect(heard).to.deep.equal(['0 true', '1 true', '2 true'])
    })

    it('C33: after a second refuses requests and delivers the rest, at once until it has caught up', async () => {
      const { ensemble, ahead, behind } = bench
      const [handled, heard] = [await bench.serve(behind), await bench.listen(behind)]
      await ensemble.run(ahead.bus.serve('echo', key => key))
      await ensemble.run(behind.bus.request('echo', 'first', null))
      await bench.lag()
      const [first, ms] = await ask()
      expect(first).to.equal(REFUSED)
      expect(ms).to.be.within(1000, 1050)
      await ahead.zk.set('/tokens/a', 1)
      await ahead.bus.publish('news', 'late')
      const later = [await ask(), await bench.timed(behind.bus.request('echo', 'answer', null))]
      expect(later.map(([result, ms]) => [result, ms < 20])).to.deep.equal([
        [REFUSED, true],
        ['answer', true],
      ])
      expect([handled, heard]).to.deep.equal([[], ['late false']])
      ensemble.heal()
      await ensemble.advance(50)
      await ahead.zk.delete('/tokens/a')
      await bench.lag()
      healAfter(300)
      expect((await ask())[0]).to.equal(true)
    })

    it('C33: has the write in its shared values, maps and settings', async () => {
      const { ensemble, ahead, behind } = bench
      const open = ({ zk }: Instance) =>
        Promise.all([sharedValue(zk, '/value'), sharedMap(zk, '/map'), settings(zk, '/config', { defaults: { n: 0 } })])
      const [[value, map, config], theirs] = await ensemble.run(Promise.all([open(behind), open(ahead)]))
      await ensemble.run(behind.bus.serve('check', () => [value.value, map.get('k'), config.value.n]))
      await ask()
      await bench.lag()
      await Promise.all([theirs[0].set(1), theirs[1].set('k', 2), ahead.zk.create('/config/n', 3, { parents: true })])
      healAfter(300)
      expect((await ask())[0]).to.deep.equal([1, 2, 3])
    })

    it('C33: does not wait without a leader, and waits again with the next one', async () => {
      const { ensemble, ahead, behind } = bench
      const heard = await bench.listen(behind)
      await bench.lag()
      await ensemble.until(() => behind.tokens.state === 'stale')
      // Until then, a client of connect() may only be moving to another server.
      if (way === 'wire') await ensemble.advance(1000)
      await ahead.bus.publish('news', 'cut off')
      await ensemble.advance(20)
      expect(heard).to.deep.equal(['cut off false'])
      ensemble.heal()
      await ensemble.until(() => behind.tokens.state === 'live' && behind.tokens.has('a'))
      await ahead.zk.delete('/tokens/a')
      await bench.lag()
      await ahead.bus.publish('news', 'back')
      healAfter(300)
      await ensemble.until(() => heard.length === 2)
      expect(heard[1]).to.equal('back true')
    })

    it('C33: pays one sync for a position that the ensemble has lost, and does not take it for its own', async () => {
      await bench.serve(bench.behind)
      await bench.ensemble.advance(100)
      bench.syncs = 0
      internalsOf(bench.ahead.zk).positions.saw(zxid(99, 1))
      const results = [await ask(), await ask(), await ask()].map(([result]) => result)
      expect([results, bench.syncs]).to.deep.equal([[false, false, false], 1])
      expect(Number(BigInt(bench.behind.zk.position()) >> 32n)).to.be.below(99)
    })

    it('C33: reach sends nothing if the client is there, and shares a sync among forged positions', async () => {
      const { ahead, behind } = bench
      await behind.zk.sync()
      bench.syncs = 0
      await behind.zk.reach(ahead.zk.position())
      expect(bench.syncs).to.equal(0)
      await Promise.all(Array.from({ length: 100 }, () => behind.zk.reach(FORGED)))
      // Over connect(), the first call sends its sync before the others begin.
      expect(bench.syncs).to.be.within(1, 2)
    })

    it('C33: reach waits past the second, until its timeout, its signal or the end of the client', async () => {
      const { ensemble, ahead, behind } = bench
      await bench.lag()
      const position = ahead.zk.position()
      expect(await bench.timed(behind.zk.reach(position, { timeout: 1500 }))).to.have.nested.property('[0]', REFUSED)
      expect((await bench.timed(behind.zk.reach(position, { signal: AbortSignal.abort() })))[0]).to.match(/^ABORTED/)
      healAfter(1500)
      await behind.zk.reach(position)
      expect(behind.tokens.has('a')).to.equal(true)
      const waiting = bench.timed(behind.zk.reach(FORGED))
      if (way !== 'wire') await ensemble.run(behind.zk.close())
      expect((await waiting)[0]).to.equal(way === 'wire' ? undefined : 'CLOSED not-applied')
    })
  })

describe('a frame that is held', () => {
  const bench = new LaggingBench('in process')

  it('C34: is not overtaken by BYE, so its request does not run twice', async () => {
    const { ensemble, ahead, behind } = bench
    const handled: string[] = []
    await ensemble.run(ahead.bus.serve('once', key => handled.push(key)))
    await ensemble.run(behind.bus.request('once', 'first', null))
    await bench.lag()
    const answer = behind.bus.request('once', 'second', null, { timeout: 5000 })
    await ensemble.until(() => handled.length === 2)
    await ensemble.run(ahead.bus.close())
    ensemble.heal()
    expect((await bench.timed(answer))[0]).to.equal(2)
  })

  it('C34: is not overtaken by the end of its connection, nor by the next link', async () => {
    const { ensemble, world, ahead, behind } = bench
    const heard = await bench.listen(behind)
    await bench.lag()
    await ahead.bus.publish('news', 'before')
    await ensemble.advance(20)
    world.network.reset(ahead.id, behind.id, 0)
    await ensemble.advance(800)
    expect(heard).to.deep.equal([])
    ensemble.heal()
    await ensemble.advance(100)
    await ahead.bus.publish('news', 'after')
    await ensemble.advance(100)
    expect(heard).to.deep.equal(['before true', 'gap', 'after true'])
  })

  it('C34: causes no gap in a subject that begins meanwhile, on either side', async () => {
    const { ensemble, ahead, behind } = bench
    await bench.listen(behind)
    await behind.bus.publish('news', 'own')
    await bench.lag()
    await ahead.bus.publish('news', 'held')
    const heard = await ensemble.run(Promise.all([bench.listen(behind, 'other'), bench.listen(ahead, 'other')]))
    await ensemble.advance(3000)
    expect(heard).to.deep.equal([[], []])
  })

  it('C34: keeps at most 1 MiB and a frame behind it, and a publisher that awaits loses nothing', async () => {
    const { ensemble, ahead, behind } = bench
    const heard = await bench.listen(behind)
    await bench.lag()
    let takenBytes = 0
    const undo = replaceMethod(HeldFrames.prototype, 'take', take => {
      return function (this: HeldFrames, link, bytes) {
        if (heard.length === 0) takenBytes += bytes.length
        take.call(this, link, bytes)
      }
    })
    ensemble.clock.schedule(900, () => ensemble.heal())
    try {
      for (let n = 0; n < 30; n++) {
        await ahead.bus.publish('news', `${n}`.padEnd(200_000))
        await ensemble.advance(5)
      }
      await ensemble.until(() => heard.length === 30)
    } finally {
      undo()
    }
    expect(takenBytes).to.be.within(1024 * 1024, 1024 * 1024 + 201_000)
    expect(heard).to.deep.equal(Array.from({ length: 30 }, (_, n) => `${`${n}`.padEnd(9)} true`))
  })

  it('K16: finds out after its wait whether the key is still here', async () => {
    const { ensemble, ahead, behind } = bench
    const handled: string[] = []
    const service = await ensemble.run(behind.bus.serve('check', () => handled.push('former')))
    await ensemble.run(ahead.bus.request('check', 'k', null))
    await bench.lag()
    const answer = ahead.bus.request('check', 'k', null)
    await ensemble.advance(20)
    const moved = Promise.all([service.close(), ahead.bus.serve('check', () => handled.push('next'))])
    await ensemble.advance(500)
    ensemble.heal()
    await ensemble.run(Promise.all([answer, moved]))
    expect(handled).to.deep.equal(['former', 'next'])
  })

  it('C33: leaves the next wait alone when its bus closes as the second ends', async () => {
    const { ensemble, ahead, behind } = bench
    const { positions } = internalsOf(behind.zk)
    await bench.lag()
    const position = internalsOf(ahead.zk).positions.own
    const cancel: () => void = positions.wait(position, () => queueMicrotask(cancel))
    await ensemble.advance(1100)
    ensemble.heal()
    await ensemble.advance(100)
    expect(positions.check(zxid(99, 1))).to.equal(undefined)
  })

  it('C33: does not count a stall of its own process', async () => {
    const { ensemble, world, ahead, behind } = bench
    await bench.serve(behind)
    await bench.lag()
    const answer = ahead.bus.request('check', 'k', null)
    await ensemble.advance(20)
    const process = world.peer(behind.id).process!
    process.pause()
    await ensemble.advance(3000)
    process.resume('block')
    ensemble.clock.schedule(300, () => ensemble.heal())
    expect((await bench.timed(answer))[0]).to.equal(true)
  })

  it('C33: passes the position on to the next service, which the one between has not read', async () => {
    const { ensemble, ahead, behind } = bench
    const between = await bench.open(ahead.id)
    await bench.serve(behind)
    await between.tokens.close()
    await ensemble.run(between.bus.serve('forward', key => between.bus.request('check', key, null)))
    await ensemble.run(ahead.bus.request('forward', 'k', null))
    await bench.lag()
    ensemble.clock.schedule(300, () => ensemble.heal())
    expect((await bench.timed(ahead.bus.request('forward', 'k', null)))[0]).to.equal(true)
  })

  it('C33: may be the failure of a handler that has written', async () => {
    const { ensemble, ahead, behind } = bench
    await ensemble.run(ahead.bus.serve('fail', () => Promise.reject(new Error('sold out'))))
    await bench.timed(behind.bus.request('fail', 'first', null))
    await bench.lag()
    ensemble.clock.schedule(300, () => ensemble.heal())
    const [result] = await bench.timed(behind.bus.request('fail', 'k', null))
    expect([result, behind.tokens.has('a')]).to.deep.equal(['HANDLER_FAILED unknown', true])
  })

  it('C33: follows a write that its sender knows only from an event', async () => {
    const { ensemble, ahead, behind } = bench
    const [sender, heard] = [await bench.open(ahead.id), await bench.listen(behind)]
    await sender.tokens.close()
    sender.zk.events$('/tokens/a').subscribe(({ type }) => type === 'created' && sender.bus.publish('news', type))
    await bench.lag()
    await ensemble.advance(300)
    ensemble.heal()
    await ensemble.advance(100)
    expect(heard).to.deep.equal(['created true'])
  })

  it('C33: is never one of a rate limiter', async () => {
    const { ensemble, ahead, behind } = bench
    const options = { limit: 1000, windowMs: 60_000, durable: false } as const
    const limiters = [ahead, behind].map(({ zk }) => new RateLimiter(zk, '/limits', options))
    const takeAll = () => Promise.all(limiters.flatMap(each => [...'abcdefgh'].map(key => each.take(key))))
    await ensemble.run(takeAll())
    await ensemble.advance(5000)
    await bench.lag()
    expect((await bench.timed(takeAll()))[1]).to.be.below(20)
  })
})

describe('a client of connect()', () => {
  const bench = new LaggingBench('wire')

  it('C33: syncs first at its next server, if it has let a request pass while it had none', async () => {
    const { ensemble, ahead, behind } = bench
    const cut = new Set<number>([bench.leader, behind.id])
    const machine = ensemble.machine(cut)
    const zk = await ensemble.run(machine.connect(`zk${ahead.id},zk${behind.id}`, {}))
    await bench.lag()
    cut.add(ahead.id)
    for (const socket of machine.sockets) socket.fail('ECONNRESET', 0)
    await ensemble.advance(1010)
    let hasPassed = false
    positionHandler(zk)({ headers: { 'vivarium-position': ahead.zk.position() } }, undefined as never, () => {
      hasPassed = true
    })
    expect(hasPassed).to.equal(true)
    const read = zk.exists('/tokens/a')
    cut.delete(behind.id)
    ensemble.heal()
    expect([(await ensemble.run(read)) !== undefined, bench.syncs]).to.deep.equal([true, 1])
  })
})
