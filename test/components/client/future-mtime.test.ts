/** Lifetimes on a lone server whose clock was ahead once, so that `mtime` stays in the future. */
import { expect } from 'chai'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { loadShared } from '../../../lib/client/shared/shared.ts'
import { type Client, json, type SharedMapOptions, sharedMap, text } from '../../../lib/index.ts'
import { Counter, Queue, RateLimiter, Schedule } from '../../../lib/recipes/index.ts'
import { listOf, Machine, World } from '../../support/peers/movable-peers.ts'
import { record } from '../../support/peers/observations.ts'

const [SECOND, MINUTE] = [1000, 60_000]
const AHEAD_MS = 50 * MINUTE

describe('lifetimes whose mtime is in the future', () => {
  let world: World
  let machine: Machine
  let zk: Client<unknown>
  const newClient = () => world.of(machine.peer.client({ codec: json }))
  const open = (options: SharedMapOptions<number>, client = zk) => world.of(sharedMap<number>(client, '/m', options))
  const stored = () => world.of(zk.getChildren('/m'))

  async function setClockBack(): Promise<void> {
    await world.of(zk.create('/stamp', 0, { sequential: true }))
    machine.process.stepWall(-AHEAD_MS)
  }

  async function clientAheadBy(ms: () => number): Promise<Client<unknown>> {
    const client = await newClient()
    const internals = internalsOf(client)
    Object.assign(internals, { clock: { ...internals.clock, wall: () => machine.process.clock.wall() + ms() } })
    return client
  }

  // Virtual time does not wait for an import.
  before(() => loadShared())
  beforeEach(async () => {
    world = new World()
    machine = await new Machine(world, 1).start({ members: listOf(1), tickMs: 2000 })
    await world.meshed(machine)
    zk = await newClient()
    machine.process.stepWall(AHEAD_MS)
  })

  describe('an entry of a shared map', () => {
    it('C31: ends for all calls after its ttl, and is deleted', async () => {
      await setClockBack()
      const map = await open({ ttl: 5 * SECOND })
      await world.of(Promise.all(['a', 'b', 'c', 'renewed'].map(key => map.set(key, 1))))
      const values = record(map.value$('a'))
      await world.pass(4900)
      expect([map.size, await world.of(zk.transact(view => map.in(view).has('a')))]).to.deep.equal([4, true])
      await world.of(map.set('renewed', 1))
      await world.pass(100)
      expect([map.has('a'), await world.of(zk.transact(view => map.in(view).has('a')))]).to.deep.equal([false, false])
      expect(await world.of(map.delete('b'))).to.equal(false)
      expect(await world.of(map.update('c', (count = 10) => count + 1))).to.equal(11)
      await world.pass(SECOND)
      expect([[...map.keys()], values.values]).to.deep.equal([
        ['c', 'renewed'],
        [1, undefined],
      ])
      await world.pass(MINUTE)
      expect(await stored()).to.deep.equal([])
    })

    it('is deleted within seconds, because a new instance would get it again', async () => {
      await setClockBack()
      const map = await open({ ttl: 5 * SECOND })
      await world.pass(MINUTE)
      await world.of(map.set('a', 1))
      await world.pass(10 * SECOND)
      expect((await open({ ttl: 5 * SECOND }, await newClient())).has('a')).to.equal(false)
    })

    it('counts from the step back if it was written before, without a warning about expiresAt', async () => {
      const map = await open({ ttl: 5 * SECOND })
      await world.of(map.set('a', 1))
      await setClockBack()
      await world.pass(4 * SECOND)
      expect(map.has('a')).to.equal(true)
      await world.pass(2 * SECOND)
      expect([map.has('a'), machine.warnings.filter(line => line.includes('expiresAt'))]).to.deep.equal([false, []])
    })

    it('ends with invalid data too', async () => {
      await setClockBack()
      await world.of(zk.withCodec(text).create('/m/a', 'no JSON', { parents: true }))
      const map = await open({ ttl: SECOND, onInvalid: 'throw' })
      expect(() => map.has('a')).to.throw('CODEC_ERROR')
      await world.pass(SECOND)
      expect(map.has('a')).to.equal(false)
    })

    it('does not count again when the clock comes near its mtime', async () => {
      await setClockBack()
      await world.pass(AHEAD_MS - 8 * SECOND)
      const map = await open({ ttl: SECOND })
      await world.of(map.set('a', 1))
      await world.pass(6 * SECOND)
      expect([map.has('a'), await world.of(map.delete('a'))]).to.deep.equal([false, false])
    })

    it('is renewed by a write after the clock has reached the time of the ensemble', async () => {
      await setClockBack()
      const map = await open({ ttl: AHEAD_MS + MINUTE })
      await world.of(map.set('a', 1))
      await world.pass(AHEAD_MS)
      await world.of(map.set('a', 2))
      await world.pass(2 * MINUTE)
      expect(map.get('a')).to.equal(2)
    })

    it("C31: does not end early if it is the reader's clock that is behind, and is then set", async () => {
      let aheadMs = -AHEAD_MS
      const map = await open({ ttl: 10 * MINUTE }, await clientAheadBy(() => aheadMs))
      await world.of(map.set('a', 1))
      const values = record(map.value$('a'))
      await world.pass(MINUTE)
      aheadMs = 0
      expect(map.has('a')).to.equal(true)
      await world.pass(9 * MINUTE - SECOND)
      expect([values.values, await stored()]).to.deep.equal([[1], ['a']])
      await world.pass(SECOND)
      expect(map.has('a')).to.equal(false)
    })

    it('stays while a fake clock does not advance', async () => {
      const began = world.time.now()
      const map = await open({ ttl: SECOND }, await clientAheadBy(() => began - world.time.now()))
      await world.of(map.set('a', 1))
      await world.pass(MINUTE)
      expect([map.has('a'), await world.of(map.delete('a'))]).to.deep.equal([true, true])
    })
  })

  for (const isWrittenBefore of [false, true])
    describe(`a recipe that was used ${isWrittenBefore ? 'before' : 'after'} the clock was set back`, () => {
      async function use(first: () => Promise<unknown>): Promise<void> {
        if (!isWrittenBefore) await setClockBack()
        await world.of(first())
        if (isWrittenBefore) await setClockBack()
      }

      for (const ttl of [2 * SECOND, 20 * SECOND])
        it(`starts a counter again after its ttl of ${ttl} ms`, async () => {
          const counter = (name: string) => new Counter(zk, `/counters/${name}`, { ttl })
          await use(() => Promise.all(['read', 'added', 'renewed'].map(name => counter(name).add(3))))
          await world.pass(ttl - 100)
          expect(await world.of(counter('renewed').add())).to.equal(4)
          await world.pass(100)
          const calls = [counter('read').get(), counter('added').add(), counter('renewed').get()]
          expect(await world.of(Promise.all(calls))).to.deep.equal([0, 1, 4])
        })

      it('ends a counter for another client, from when that has first read it', async () => {
        await use(() => new Counter(zk, '/counter', { ttl: 10 * SECOND }).add(3))
        const values = record(new Counter(await newClient(), '/counter', { ttl: 10 * SECOND }).value$)
        await world.pass(9900)
        expect(values.values).to.deep.equal([3])
        await world.pass(200)
        expect(values.values).to.deep.equal([3, 0])
      })

      for (const delay of [2 * SECOND, 30 * SECOND])
        it(`K5: ends a delay of ${delay} ms`, async () => {
          const queue = new Queue(zk, '/queue')
          await use(() => queue.put('item', { delay }))
          const began = world.time.now()
          await world.of(queue.take())
          expect(world.time.now() - began).to.be.within(delay - 100, delay + SECOND)
        })

      it('K5: ends a delay that is written while a taker waits', async () => {
        const queue = new Queue(zk, '/queue')
        await use(() => queue.put('far', { delay: 2 * AHEAD_MS }))
        const taken = queue.take()
        await world.pass(SECOND)
        await world.of(queue.put('item', { delay: 2 * SECOND }))
        const began = world.time.now()
        await world.of(taken)
        expect(world.time.now() - began).to.be.within(1900, 13 * SECOND)
      })

      it('runs a schedule', async () => {
        const dues: number[] = []
        const schedule = await world.of(Schedule.open(zk, '/schedule', '* * * * *'))
        await use(async () => {
          schedule.run(({ due }) => void dues.push(Number(due))).catch(() => undefined)
          await new Promise<void>(resolve => machine.process.clock.schedule(SECOND, resolve))
        })
        await world.pass(5 * MINUTE)
        expect(dues.length).to.be.within(4, 5)
        expect(machine.process.clock.wall() - dues.at(-1)!).to.be.within(0, MINUTE)
      })

      it('K12: frees the tokens of a rate limit after its window, and says when', async () => {
        const limiterOf = (client: Client<unknown>) => new RateLimiter(client, '/limit', { limit: 1, windowMs: 10_000 })
        const [own, other] = [limiterOf(zk), limiterOf(await newClient())]
        await use(() => Promise.all([own.take('own'), own.take('other')]))
        const takeBoth = () => world.of(Promise.all([own.take('own'), other.take('other')]))
        for (const { allowed, retryAfterMs } of await takeBoth())
          expect([allowed, retryAfterMs <= 11_000]).to.deep.equal([false, true])
        await world.pass(9 * SECOND)
        expect((await takeBoth()).map(({ allowed }) => allowed)).to.deep.equal([false, false])
        await world.pass(3 * SECOND)
        expect((await takeBoth()).map(({ allowed }) => allowed)).to.deep.equal([true, true])
        const began = world.time.now()
        await world.of(own.acquire('own'))
        expect(world.time.now() - began).to.be.within(9900, 12 * SECOND)
      })
    })
})
