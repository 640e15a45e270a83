/** What one use of a recipe asks of the ensemble, from a follower and without contention. */
import { tracingChannel } from 'node:diagnostics_channel'
import { expect } from 'chai'
import { type Client, json } from '../../../lib/index.ts'
import { Counter, Lock, MultiLock, Queue, Semaphore, Topic } from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { upTo } from '../../support/peers/observations.ts'

/** The delays of the network are random, so fewer uses give a mean that may round to another number. */
const USES = 100
const nothing = (): void => undefined

describe('the round trips of a recipe', () => {
  const { start } = tracingChannel('vivarium:call')
  let ensemble: Ensemble
  let follower: number
  let zk: Client<unknown>
  let queue: Queue<unknown>
  let counter: Counter
  let topic: Topic<unknown>
  let writeMs: number
  let names = 0
  const newName = () => `/locks/${++names}`

  before(async () => {
    ensemble = await openEnsemble(3, { seed: 1, networkMs: 2, diskMs: 0 })
    follower = ensemble.leader() === 1 ? 2 : 1
    zk = await ensemble.client(follower, { codec: json })
    queue = new Queue(zk, '/queue')
    counter = new Counter(zk, '/counter')
    topic = new Topic(zk, '/topic')
    writeMs = (await costOf(() => zk.set('/mark', 1, { upsert: true }))).ms
  })
  after(() => ensemble.close())

  async function costOf(use: () => Promise<unknown>) {
    await ensemble.run(use())
    const first = await zk.sync()
    const clock = ensemble.clockOf(follower)
    const began = clock.now()
    let calls = 0
    const count = () => calls++
    start.subscribe(count)
    try {
      for (const _ of upTo(USES)) await ensemble.run(use())
    } finally {
      start.unsubscribe(count)
    }
    const ms = (clock.now() - began) / USES
    return { ms, txns: Number((await zk.sync()) - first) / USES, calls: calls / USES }
  }

  const uses: [name: string, writes: number, txns: number, calls: number, use: () => Promise<unknown>][] = [
    ['a lock of one name', 2, 2, 4, () => new Lock(zk, '/locks/report').run(nothing)],
    ['a lock of a new name', 2, 2, 4, () => new Lock(zk, newName()).run(nothing)],
    ['a lock in a new folder', 2, 2, 5, () => new Lock(zk, `${newName()}/cart`).run(nothing)],
    ['a tried lock', 2, 2, 5, async () => (await new Lock(zk, newName()).tryAcquire())!.release()],
    ['five locks at once', 2, 2, 8, () => new MultiLock(zk, upTo(5).map(newName)).run(nothing)],
    ['a permit', 2, 2, 6, () => new Semaphore(zk, '/permits', { permits: 10 }).run(nothing)],
    ['a permit of a new semaphore', 2, 2, 8, () => new Semaphore(zk, newName(), { permits: 10 }).run(nothing)],
    ['a put', 1, 1, 2, () => queue.put(1)],
    ['a take with its done', 2, 2, 4, async () => (await queue.take()).done()],
    ['an addition', 1, 2, 2, () => counter.add()],
    ['a message', 1, 2, 2, () => topic.publish(1)],
  ]
  for (const [name, writes, txns, calls, use] of uses)
    it(`${name} takes the time of ${writes} writes, with ${txns} txns and ${calls} calls`, async () => {
      const cost = await costOf(use)
      expect([cost.ms / writeMs, cost.txns, cost.calls].map(Math.round)).to.deep.equal([writes, txns, calls])
    })

  it('an item for an idle worker takes 6 txns and 9 calls', async () => {
    const quiet = new Queue(zk, '/quiet')
    const stop = new AbortController()
    const working = quiet.work(nothing, { signal: stop.signal })
    const cost = await costOf(() => quiet.put(1).then(() => ensemble.advance(100)))
    stop.abort()
    await ensemble.run(working)
    expect([cost.txns, cost.calls].map(Math.round)).to.deep.equal([6, 9])
  })

  it('contenders that race for new folders do not back off', async () => {
    const { ms } = await costOf(() => {
      const folder = newName()
      return Promise.all(['a', 'b/a', 'b/b/a', 'b/b/b'].map(name => new Lock(zk, `${folder}/${name}`).acquire()))
    })
    expect(ms / writeMs).to.be.below(5)
  })

  it('K3: of two processes that both read a free permit, one gets it', async () => {
    const clients = [zk, await ensemble.client(follower)]
    const [one, two] = clients.map(client => new Semaphore(client, '/last-permit', { permits: 1 }))
    await one!.run(nothing)
    const leases = await Promise.all([one!.tryAcquire(), two!.tryAcquire()])
    expect(leases.filter(Boolean)).to.have.length(1)
  })

  it('R2: of two processes that both read room for one item, one puts it', async () => {
    const clients = [zk, await ensemble.client(follower, { codec: json })]
    const queues = clients.map(client => new Queue(client, '/last-item', { sizeMax: 3 }))
    for (const each of queues) await each.put(0)
    await ensemble.advance(2000)
    const ends = await Promise.all(queues.map(each => each.put(1).catch(({ code }) => code)))
    expect(ends).to.have.members([undefined, 'QUEUE_FULL'])
  })
})
