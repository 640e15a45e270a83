/** Instances that use one recipe at one path all make progress. Times are virtual, with a round trip of 2 ms. */
import { expect } from 'chai'
import { type Client, json, text } from '../../../lib/index.ts'
import { Counter, Semaphore, Topic } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { contentOf, resultOf, upTo } from '../../support/peers/observations.ts'

describe('instances that share a recipe', () => {
  let ensemble: Ensemble
  let clients: Client[]
  const now = () => ensemble.clockOf(1).now()
  const clientsOf = (count: number) => Promise.all(upTo(count).map(n => ensemble.client((n % 3) + 1, { codec: json })))

  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 1, networkMs: 1, diskMs: 0 })
    clients = await clientsOf(3)
  })
  afterEach(() => ensemble.close())

  async function msOf(work: () => Promise<unknown>): Promise<number> {
    const began = now()
    await ensemble.run(work())
    return now() - began
  }

  /** Each client has `loops` loops of `rounds` calls. Resolves with the time of the longest call. */
  async function longestOf(loops: number, rounds: number, make: (zk: Client) => () => Promise<unknown>) {
    let longest = 0
    const loop = async (call: () => Promise<unknown>) => {
      for (let round = 0; round < rounds; round++) {
        const began = now()
        await call()
        longest = Math.max(longest, now() - began)
      }
    }
    await ensemble.run(Promise.all(clients.map(make).flatMap(call => upTo(loops).map(() => loop(call)))))
    return longest
  }

  describe('a semaphore', () => {
    const of = (zk: Client, permits: number) => new Semaphore(zk, '/s', { permits })

    it('grants free permits to all callers at once', async () => {
      expect(await longestOf(8, 4, zk => () => of(zk, 100).run(() => undefined))).to.be.below(30)
    })

    for (const sessions of [3, 48])
      it(`clears a backlog of ${sessions} sessions in a few round trips, in the order of each`, async () => {
        const all = await of(clients[0]!, 48).acquire({ permits: 48 })
        const callers = await clientsOf(sessions)
        const served = callers.map((): number[] => [])
        const take = (n: number) => of(callers[n % sessions]!, 48).acquire()
        const calls = upTo(48).map(n => take(n).then(() => served[n % sessions]!.push(n)))
        await ensemble.advance(200)
        expect(served.flat()).to.deep.equal([])
        expect(await msOf(() => Promise.all([all.release(), ...calls]))).to.be.below(40)
        for (const each of served) expect(each).to.deep.equal(each.toSorted((a, b) => a - b))
      })

    it('K4: keeps free permits for an earlier waiter, and serves the next as soon as that one gives up', async () => {
      await of(clients[0]!, 3).acquire()
      const giving = new AbortController()
      const large = resultOf(of(clients[1]!, 3).acquire({ permits: 3, signal: giving.signal }))
      await ensemble.advance(20)
      const small = [clients[1]!, clients[2]!].map(zk => of(zk, 3).acquire())
      await ensemble.advance(200)
      expect(await contentOf(clients[0]!, '/s/leases')).to.have.length(1)
      giving.abort()
      expect(await msOf(() => Promise.all(small))).to.be.below(30)
      expect(await large).to.equal('ABORTED')
    })
  })

  it('the publishers of a topic do not wait for the race of their trims, and the backlog stays bounded', async () => {
    const longest = await longestOf(4, 60, zk => {
      const topic = new Topic(zk, '/t', { backlog: 20 })
      return () => topic.publish(undefined as never)
    })
    expect(longest).to.be.below(30)
    await ensemble.advance(100)
    expect(await contentOf(clients[0]!, '/t/messages')).to.have.length.within(20, 22)
  })

  describe('a counter', () => {
    it('keeps no znode of a batch that another process has applied', async () => {
      // Additions that come during a write keep its writer going.
      const add = (zk: Client, ms: number) =>
        new Promise<void>(resolve => ensemble.clockOf(1).schedule(ms, resolve)).then(() => new Counter(zk, '/c').add())
      await ensemble.run(Promise.all(clients.flatMap(zk => upTo(60).map(n => add(zk, 2 * n)))))
      await ensemble.advance(100)
      expect(await new Counter(clients[0]!, '/c').get()).to.equal(180)
      expect(await contentOf(clients[0]!, '/c')).to.deep.equal([])
    })

    it('applies a request that is behind many batches of crashed processes', async () => {
      const zk = clients[0]!
      await zk.create('/c', 0 as never)
      await Promise.all(upTo(120).map(n => zk.create(`/c/batch-${n}`, 0 as never)))
      await zk.withCodec(text).create('/c/batch-z', '1000 1000')
      for (let n = 0; n < 4; n++) await new Counter(zk, '/c').add()
      expect(await new Counter(zk, '/c').get()).to.equal(1004)
    })
  })
})
