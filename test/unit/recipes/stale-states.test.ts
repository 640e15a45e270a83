/** What recipes make of stale states, and of znodes that are not theirs. */
import { expect } from 'chai'
import { BehaviorSubject, combineLatest, firstValueFrom, map, type Observable } from 'rxjs'
import { Streams } from '../../../lib/client/streams/streams.ts'
import type { Client } from '../../../lib/index.ts'
import { untilUnserved } from '../../../lib/recipes/bus/owners.ts'
import {
  Barrier,
  Bus,
  DoubleBarrier,
  Group,
  Latch,
  Lock,
  leader$,
  Partition,
  PersistentNode,
  Queue,
  Schedule,
  Semaphore,
} from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { replaceMethod } from '../../simulation/mutants/mutant.ts'
import { record, watched } from '../../support/peers/observations.ts'

describe('the streams in recipes', () => {
  let ensemble: Ensemble
  let follower: number
  let zk: Client
  const undo: (() => void)[] = []

  beforeEach(async () => {
    ensemble = await openEnsemble(3, { peer: { tickMs: 200 } })
    follower = (ensemble.leader()! % 3) + 1
    zk = await ensemble.client(follower, { onExpiry: 'renew' })
  })
  afterEach(async () => {
    for (const each of undo.splice(0)) each()
    await ensemble.close()
  })

  it("W19: without a quorum, observers get the replica's state, and a latch that it shows open stays shut", async () => {
    const latch = new Latch(zk, '/latch', { count: 1 })
    await latch.countDown()
    ensemble.partition([[1, 2, 3].filter(id => id !== follower)])
    const states = record(zk.state$)
    await ensemble.until(() => states.values.at(-1) !== 'connected')
    const [remaining, leader] = [record(latch.remaining$), record(leader$(zk, '/job'))]
    const isOpen = watched(latch.wait())
    await ensemble.advance(1100)
    expect([remaining.values, leader.values, isOpen()]).to.deep.equal([[0], [undefined], false])
    ensemble.heal()
    await ensemble.until(isOpen)
  })

  it('W19: a cut-off instance omits its own claims and marks the rest, and a current value has no mark', async () => {
    const [lock, semaphore] = [new Lock(zk, '/job'), new Semaphore(zk, '/permits', { permits: 1 })]
    const [group, partition] = [new Group(zk, '/group'), new Partition(zk, '/shares', 1)]
    const [queue, barrier] = [new Queue(zk, '/queue'), new DoubleBarrier(zk, '/barrier', { members: 1 })]
    const schedule = await Schedule.open(zk, '/schedule', '@daily')
    await queue.put(Uint8Array.of(1))
    await Promise.all([lock.acquire(), semaphore.acquire(), group.join({ name: 'a' }), queue.take(), barrier.enter()])
    for (const wait of [lock.acquire(), semaphore.acquire(), partition.run(() => undefined)])
      wait.catch(() => undefined)
    await ensemble.advance(500)
    const streams: Observable<unknown>[] = [
      ...[leader$(zk, '/job'), lock.holders$, lock.waiters$, semaphore.holders$, semaphore.waiters$],
      ...[group.members$, partition.members$, barrier.members$, queue.taken$, schedule.state$],
    ]
    const ask = async () => (await ensemble.run(Promise.all(streams.map(each => firstValueFrom(each))))).flat()
    const current = (await ask()) as object[]
    expect(current.map(value => 'stale' in value)).to.deep.equal(streams.map(() => false))
    ensemble.partition([[1, 2, 3].filter(id => id !== follower)])
    await ensemble.advance(10_000)
    const [member, withShares, ...others] = current.slice(5).map(value => ({ ...value, stale: true }))
    expect(await ask()).to.deep.equal([undefined, member, { ...withShares, shares: [] }, ...others])
  })

  it('W19: two instances never see themselves as the leader', async () => {
    const clients = [zk, await ensemble.client(ensemble.leader())]
    const seen = clients.map(client => record(leader$(client, '/job')).values)
    for (const [name, client] of clients.entries()) {
      new Lock(client, '/job', { name: `${name}` }).acquire().catch(() => undefined)
      await ensemble.advance(500)
    }
    const leaders = () => seen.map(values => values.at(-1)?.name)
    expect(leaders()).to.deep.equal(['0', '0'])
    ensemble.partition([[1, 2, 3].filter(id => id !== follower)])
    await ensemble.until(() => leaders()[1] === '1')
    expect(leaders()).to.deep.equal([undefined, '1'])
    await ensemble.advance(120_000)
    expect([leaders()[0], await ensemble.run(firstValueFrom(leader$(zk, '/job')))]).to.deep.equal([
      undefined,
      undefined,
    ])
  })

  it('W19: an outage does not repeat the leader, but a subscriber that got the mark hears its end', async () => {
    await new Lock(await ensemble.client(ensemble.leader()), '/job').acquire()
    await zk.sync()
    const running = record(leader$(zk, '/job'))
    await ensemble.advance(100)
    ensemble.partition([[1, 2, 3].filter(id => id !== follower)])
    await ensemble.advance(10_000)
    const late = record(leader$(zk, '/job'))
    await ensemble.advance(1100)
    ensemble.heal()
    await ensemble.until(() => late.values.length > 1)
    expect(late.values).to.deep.equal([{ ...running.values[0], stale: true }, ...running.values])
  })

  /** Marks the states of one kind of stream stale, while calls go on working. Returns a function that ends that. */
  function markStale(kind: 'data' | 'exists' | 'children' | 'subtree'): () => void {
    const isStale = new BehaviorSubject(true)
    const marked = (original: (...given: never[]) => Observable<object>) =>
      function (this: Streams, ...given: never[]) {
        return combineLatest([original.apply(this, given), isStale]).pipe(
          map(([state, stale]) => ({ ...state, stale })),
        )
      }
    undo.push(replaceMethod(Streams.prototype, kind, marked as never))
    return () => isStale.next(false)
  }

  const firstShare = (shares: ConstructorParameters<typeof Partition>[2]) =>
    new Promise(resolve => new Partition(zk, '/r', shares).run(resolve).catch(() => undefined))
  const waits: [string, Parameters<typeof markStale>[0], () => Promise<unknown>][] = [
    ['a barrier opens', 'exists', () => new Barrier(zk, '/r').wait()],
    ['a double barrier opens', 'exists', () => new DoubleBarrier(zk, '/r', { members: 1 }).enter()],
    ['a partition starts a share', 'subtree', () => firstShare(1)],
    ['a partition learns of a share', 'children', () => firstShare({ childrenOf: '/' })],
    ['a bus takes its key', 'data', () => Bus.open(zk, '/r')],
    ['a service counts as unserved', 'subtree', () => untilUnserved(zk, '/r', 's', new AbortController().signal)],
  ]
  for (const [name, kind, wait] of waits)
    it(`W19: ${name} only on a state that is not stale`, async () => {
      const goLive = markStale(kind)
      const hasEnded = watched(wait())
      await ensemble.advance(500)
      expect(hasEnded()).to.equal(false)
      goLive()
      await ensemble.until(hasEnded)
    })

  it('W19: a persistent node is created again only on a state that is not stale', async () => {
    const goLive = markStale('exists')
    const node = new PersistentNode(zk, '/r', undefined)
    const present = record(node.present$)
    await ensemble.advance(500)
    await zk.delete('/r')
    await ensemble.advance(500)
    expect(await zk.exists('/r')).to.equal(undefined)
    goLive()
    await ensemble.until(() => present.values.at(-1) === true)
  })

  it('go on past a znode that is not text', async () => {
    const streams: [string, Observable<unknown>][] = [
      ['/latch', new Latch(zk, '/latch', { count: 1 }).remaining$],
      ['/partition/note', new Partition(zk, '/partition', 1).members$],
      ['/queue/taken/note', new Queue(zk, '/queue').taken$],
      ['/schedule/state', (await Schedule.open(zk, '/schedule', '@daily')).state$],
    ]
    for (const [path, stream] of streams) {
      await zk.create(path, Uint8Array.of(0xff), { parents: true })
      await ensemble.run(firstValueFrom(stream))
    }
  })
})
