/** Many calls at once share their waits for the store, and none ends before the store has it (A20). */
import { expect } from 'chai'
import type { Client } from '../../../../../lib/client/client.ts'
import { json, sharedMap } from '../../../../../lib/index.ts'
import { Counter, Latch, Topic } from '../../../../../lib/recipes/index.ts'
import { upTo } from '../../../../support/peers/observations.ts'
import { connectWorker } from '../services/leases.ts'
import { beginIdle } from '../services/service-story.ts'
import { storeRun } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { storeFaults } from '../virtual-store.ts'

type Play = (fleet: StoredFleet, zk: Client<unknown>) => Promise<void>

const STORE_MS = 500

/** Runs it with the client of a member, and with one of `connect()`. */
function story(name: string, play: Play): void {
  for (const isRemote of [false, true])
    it(`${name}${isRemote ? ', over connect()' : ''}`, async () => {
      const withClient = async (fleet: StoredFleet): Promise<void> => {
        const [instance] = await beginIdle(fleet, 1)
        await play(fleet, (isRemote ? (await connectWorker(fleet)).zk : instance!.zk!).withCodec(json))
      }
      expect((await storeRun({ name, play: withClient }, 1)).violation?.message).to.equal(undefined)
    })
}

/** The result has the outcome of each call that has ended so far. */
function endsOf(calls: readonly Promise<unknown>[]): string[] {
  const ends: string[] = []
  for (const call of calls)
    call.then(
      () => ends.push('done'),
      error => ends.push(error.outcome),
    )
  return ends
}

async function allDone(fleet: StoredFleet, ends: string[], count: number, withinMs: number): Promise<void> {
  await fleet.until('A20', () => ends.length < count && `only ${ends.length} calls have ended`, withinMs)
  expect([...new Set(ends)]).to.deep.equal(['done'])
}

describe('a burst of calls with a store', function () {
  this.timeout(120_000)

  const bursts: Record<
    string,
    [count: number, open: (zk: Client<unknown>) => Promise<(n: number) => Promise<unknown>>]
  > = {
    upserts: [300, async zk => n => zk.set(`/a/b/${n}`, n, { upsert: true, parents: true })],
    'the parts of a latch': [30, async zk => () => new Latch(zk, '/latch', { count: 30 }).countDown()],
    'the messages of a topic': [1500, async zk => Topic.prototype.publish.bind(new Topic(zk, '/topic')) as never],
    'the keys of a shared map': [2500, zk => sharedMap(zk, '/map').then(map => n => map.set(`${n}`, n))],
  }
  for (const [what, [count, open]] of Object.entries(bursts))
    story(`${what} share their uploads`, async (fleet, zk) => {
      const call = await open(zk)
      fleet.failStore(() => ({ effectMs: STORE_MS / 2, answerMs: STORE_MS }))
      const ends = endsOf(upTo(count).map(n => call(n)))
      await fleet.pass(STORE_MS - 1)
      expect(ends).to.deep.equal([])
      await allDone(fleet, ends, count, 8 * STORE_MS)
    })

  story('an upsert that has shared its create still waits for the store', async (fleet, zk) => {
    await zk.create('/a')
    fleet.failStore(storeFaults.down)
    const ends = endsOf(upTo(3).map(n => zk.set(`/a/${n}`, n, { upsert: true })))
    await fleet.pass(2000)
    const stats = await Promise.all(upTo(3).map(n => zk.exists(`/a/${n}`)))
    expect([ends, new Set(stats.map(stat => stat!.czxid)).size]).to.deep.equal([[], 1])
    fleet.heal()
    await allDone(fleet, ends, 3, 20_000)
  })

  story('K13: a topic confirms no message that has gone ahead, and writes no further one', async (fleet, zk) => {
    const topic = new Topic(zk, '/topic', { backlog: 5000 })
    const publish = (count: number) => upTo(count).map(n => topic.publish(n))
    await topic.publish('first')
    const burst = publish(500)
    const ends = endsOf(burst)
    await burst[0]
    fleet.failStore(storeFaults.down)
    await fleet.pass(5000)
    const later = endsOf(publish(500))
    await fleet.pass(1000)
    expect([ends.length, later, await zk.countDescendants('/topic/messages')]).to.deep.equal([100, [], 501])
    fleet.heal()
    await allDone(fleet, ends, 500, 40_000)
    await allDone(fleet, later, 500, 40_000)
  })

  story('a counter with a ttl is read while the store is down', async (fleet, zk) => {
    const counter = new Counter(zk, '/hits', { ttl: 30_000 })
    await counter.add(2)
    fleet.failStore(storeFaults.down)
    await fleet.pass(11_000)
    expect(await counter.get({ timeout: 1000 })).to.equal(2)
    fleet.heal()
  })
})
