/** A follower answers before its leader commits. A call at the leader must not refuse because it lacks that write. */
import { expect } from 'chai'
import { type Client, json } from '../../../../lib/index.ts'
import { Latch, Queue } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { upTo } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'

const ROUND_TRIP_MS = 20
const NO_WAIT = { timeout: 0 }

describe('after a write that the follower has answered', () => {
  let ensemble: Ensemble
  let follower: Client<number>
  let leader: Client<number>

  beforeEach(async () => {
    ensemble = await openEnsemble(2, { seed: 7, networkMs: ROUND_TRIP_MS / 2 })
    leader = await ensemble.client<number>(ensemble.leader(), { codec: json })
    follower = await ensemble.client<number>(3 - ensemble.leader()!, { codec: json })
  })
  afterEach(() => ensemble.close())

  /** The delays are random, and the leader lags in most tries. */
  const itAlways = (title: string, attempt: (path: string) => Promise<unknown>) =>
    it(title, () =>
      ensemble.run(async () => {
        for (const n of upTo(8)) await attempt(`/${n}`)
      }),
    )

  function takeOne(stock: number | undefined): number {
    if (stock === 0) throw new Error('sold out')
    return stock! - 1
  }

  itAlways('C18: update finds the new znode', async path => {
    await follower.create(path, 1)
    expect(await leader.update(path, takeOne)).to.include({ value: 0 })
  })

  itAlways("C18: the error of an update's function rests on the new value", async path => {
    await leader.create(path, 0)
    await follower.set(path, 1)
    expect(await leader.update(path, takeOne)).to.include({ value: 0 })
  })

  itAlways('C18: update shares no sync that was sent before it began', async path => {
    await leader.create(path, 0)
    await leader.update(path, takeOne).catch(String)
    await follower.set(path, 1)
    expect(await leader.update(path, takeOne)).to.include({ value: 0 })
  })

  it('updates that refuse run their functions once, and share their round trips', async () => {
    await leader.create('/stock', 0)
    const began = ensemble.clock.now()
    let runs = 0
    const counted = (stock: number | undefined) => {
      runs += 1
      return takeOne(stock)
    }
    const errors = await Promise.all(upTo(200).map(() => leader.update('/stock', counted).catch(String)))
    expect(new Set(errors)).to.eql(new Set(['Error: sold out']))
    expect(runs).to.equal(200)
    expect(ensemble.clock.now() - began).to.be.below(10 * ROUND_TRIP_MS)
  })

  itAlways('a recursive delete takes the new version, and deletes nothing with the old one', async path => {
    await leader.create(`${path}/child`, 0, { parents: true })
    const { version } = await follower.set(path, 1)
    await leader.delete(path, { recursive: true, version })
    await leader.create(`${path}/child`, 0, { parents: true })
    await follower.set(path, 1)
    await refused(leader.delete(path, { recursive: true, version: 0 }), 'BAD_VERSION')
    expect(await leader.getChildren(path)).to.eql(['child'])
  })

  itAlways('K27: take with timeout 0 gets the new item', async path => {
    const queue = new Queue(leader, path)
    await queue.put(1)
    await (await queue.take(NO_WAIT)).done()
    await refused(queue.take(NO_WAIT), 'OPERATION_TIMEOUT')
    await new Queue(follower, path).put(2)
    expect(await queue.take(NO_WAIT)).to.include({ value: 2 })
  })

  itAlways('K27: wait with timeout 0 finds the latch open', async path => {
    await refused(new Latch(leader, path, { count: 1 }).wait(NO_WAIT), 'OPERATION_TIMEOUT')
    await new Latch(follower, path, { count: 1 }).countDown()
    await new Latch(leader, path, { count: 1 }).wait(NO_WAIT)
  })

  itAlways('countDown begins a deleted latch again', async path => {
    await new Latch(leader, path, { count: 2 }).countDown()
    await follower.delete(path, { recursive: true })
    expect(await new Latch(leader, path, { count: 2 }).countDown()).to.equal(1)
    await follower.delete(path, { recursive: true })
    expect(await new Latch(leader, path, { count: 3 }).countDown()).to.equal(2)
  })
})
