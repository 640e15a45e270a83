import { expect } from 'chai'
import { Replica } from '../../../lib/core/replica.ts'
import type { SteppedCore } from '../../../lib/host/stepped-core.ts'
import { type Client, OPEN_ACL_UNSAFE, op, type ReplicaView, ZooKeeperError } from '../../../lib/index.ts'
import { zxid } from '../../../lib/model/zxid.ts'
import { type Ask, answersOf } from '../../../lib/thread/synchronous-reads.ts'
import { countChanges, slotOf } from '../../../lib/thread/view/change-counters.ts'
import { threadView } from '../../../lib/thread/view/thread-view.ts'
import { TwoThreads } from './two-threads.ts'

describe('the view of a peer in another thread', () => {
  let two: TwoThreads
  let zk: Client<string>
  let calls: number
  let afterAnswer: (name: string) => void
  const ask: Ask = (name, ...given) => {
    calls++
    const answer = structuredClone(Reflect.get(answersOf(two.peer), name)(...given))
    afterAnswer(name)
    return answer
  }
  const lookUps = (view: ReplicaView, paths = ['/', '/a', '/a/b', '/a/c']) =>
    JSON.stringify(paths.map(path => [view.get(path), view.exists(path), view.children(path)]))

  beforeEach(async () => {
    two = await TwoThreads.open()
    zk = await two.client()
    await two.run(zk.create('/a', 'one'))
    calls = 0
    afterAnswer = () => undefined
  })
  afterEach(() => two.run(two.peer.close()))

  it('makes no call for a znode that has not changed, while others do', async () => {
    const { view } = threadView(ask)
    const [first, before] = [lookUps(view, ['/a', '/missing']), calls]
    await two.run(zk.create('/other'))
    expect([lookUps(view, ['/a', '/missing']), calls]).to.deep.equal([first, before])
  })

  it('equals the replica after each kind of write', async () => {
    const { view } = threadView(ask)
    const [held, heldLocally] = [view.get('/a')!, two.peer.view.get('/a')!]
    const writes: (() => Promise<unknown>)[] = [
      () => zk.create('/a/b'),
      () => zk.set('/a', 'two'),
      () => zk.setAcl('/a', OPEN_ACL_UNSAFE),
      () => zk.multi([op.delete('/a/b'), op.create('/a/c')]),
      () => zk.delete('/a', { recursive: true }),
      () => zk.create('/a', 'three', { ephemeral: true }),
      () => zk.close(),
    ]
    for (const write of writes) {
      await two.run(write())
      expect([view.zxid, lookUps(view)]).to.deep.equal([two.peer.view.zxid, lookUps(two.peer.view)])
      expect(held.stat).to.deep.equal(heldLocally.stat)
    }
  })

  it('keeps the counts of children current in an earlier result, as in the main thread', async () => {
    const held = [threadView(ask).view, two.peer.view].map(view => view.get('/a')!)
    await two.run(zk.multi([op.create('/a/b'), op.set('/a', 'two')]))
    for (const { stat } of held) expect(stat).to.include({ numChildren: 1, cversion: 1, version: 0 })
  })

  it('does not keep an answer whose znode changed during the call', () => {
    const { view } = threadView(ask)
    const { tree, zxid: last } = two.peer.host.core.replica
    afterAnswer = name => name === 'exists' && tree.delete('/a', last)
    expect([view.exists('/a'), view.exists('/a')]).to.deep.equal([true, false])
  })

  it('is not changed through a Stat or a list that it has returned', () => {
    const { view } = threadView(ask)
    Object.assign(view.get('/a')!.stat, { version: 9 })
    Object.assign(view.children('/')!, ['changed'])
    expect(lookUps(view)).to.equal(lookUps(two.peer.view))
  })

  it('forgets its entries at its limit', async () => {
    await two.run(zk.create('/large', 'x'.repeat(9000)))
    const { view } = threadView(ask, 10_000)
    view.get('/a')
    calls = 0
    for (const path of ['/a', '/large', '/large', '/a']) view.get(path)
    expect(calls).to.equal(2)
  })

  it('throws CLOSED after the end of the thread, and its earlier results stay readable', () => {
    const { view, end } = threadView(ask)
    const held = view.get('/a')!
    afterAnswer = () => {
      throw new ZooKeeperError('CLOSED', 'ended')
    }
    end()
    expect(() => view.get('/a')).to.throw('CLOSED')
    expect(held.stat.dataLength).to.equal(3)
  })

  it('counts a snapshot as a change of every znode, and follows the new tree', () => {
    const core = { replica: Replica.empty() }
    const listeners: (() => void)[] = []
    const counters = countChanges({ core: core as SteppedCore, onBatchEnd: listener => listeners.push(listener) })
    core.replica = Replica.empty()
    listeners[0]!()
    core.replica.tree.setData('/', null, 1, zxid(1, 1), 0)
    expect(['/any', '/'].map(path => counters[slotOf(path)])).to.deep.equal([1, 2])
  })
})
