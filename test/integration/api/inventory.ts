/**
 * Every public call that waits, on subjects that are ready for it. A test asks for each method of the public classes.
 * The calls get `options` as JavaScript would pass them, so that tests can also give wrong ones.
 */
import { type Client, json, op, type Peer, settings, sharedMap, sharedValue } from '../../../lib/index.ts'
import * as recipes from '../../../lib/recipes/index.ts'
import type { Ensemble } from '../../../lib/testing/index.ts'

export type Call = (options: never) => unknown

const nothing = (): undefined => undefined

/** Made while the ensemble works. A call that ends its subject has one of its own. */
export async function subjectsAt(ensemble: Ensemble, root: string) {
  const open = () => ensemble.client(1, { codec: json })
  const zk: Client<unknown> = await open()
  let count = 0
  const path = () => `${root}/${count++}`
  const entered = new recipes.DoubleBarrier(zk, path(), { members: 1 })
  await entered.enter()
  const queue = new recipes.Queue(zk, path())
  await queue.putAll([1, 2, 3, 4])
  const node = async () => {
    const made = new recipes.PersistentNode(zk, path())
    await made.present()
    return made
  }
  return {
    ensemble,
    peer: ensemble.peers.get(1) as Peer,
    zk,
    root,
    path,
    entered,
    queue,
    closed: await open(),
    lease: await new recipes.Lock(zk, path()).acquire(),
    items: [await queue.take(), await queue.take(), await queue.take(), await queue.take()],
    members: [await new recipes.Group(zk, path()).join(), await new recipes.Group(zk, path()).join()],
    nodes: [await node(), await node()],
    schedule: await recipes.Schedule.open(zk, path(), '@daily'),
    buses: [await recipes.Bus.open(zk, path()), await recipes.Bus.open(zk, path())],
    value: await sharedValue(zk, path(), { initial: 0 }),
    map: await sharedMap<number>(zk, path()),
    mirror: await zk.mirror(root),
    settings: await settings(zk, path(), { defaults: {} }),
  }
}

export type Subjects = Awaited<ReturnType<typeof subjectsAt>>

/** They reject with CONNECTION_LOSS at their timeout. */
export function clientCalls({ zk, peer, root, path, closed, value, map }: Subjects): Record<string, Call> {
  const handle = zk.at(root)
  return {
    'Client.get': options => zk.get(root, options),
    'Client.exists': options => zk.exists(root, options),
    'Client.getChildren': options => zk.getChildren(root, options),
    'Client.getEphemerals': options => zk.getEphemerals(root, options),
    'Client.countDescendants': options => zk.countDescendants(root, options),
    'Client.multiRead': options => zk.multiRead([op.get(root)], options),
    'Client.walk': options => zk.walk(root, options).next(),
    'Client.getAcl': options => zk.getAcl(root, options),
    'Client.sync': options => zk.sync(root, options),
    'Client.create': options => zk.create(path(), 1, options),
    'Client.set': options => zk.set(root, 1, options),
    'Client.update': options => zk.update(root, nothing, options),
    'Client.delete': options => zk.delete(path(), options),
    'Client.setAcl': options => zk.setAcl(root, [{ perms: 31, scheme: 'world', id: 'anyone' }], options),
    'Client.multi': options => zk.multi([op.set(root, 1)], options),
    'Client.transact': options => zk.transact(view => view.set(root, 1), options),
    'Client.reconfigure': options => zk.reconfigure({ leave: [3], ...(options as object) }),
    'Client.memberList': options => zk.memberList(options),
    'Client.addAuth': options => zk.addAuth('digest', 'alice:secret', options),
    'Client.whoAmI': options => zk.whoAmI(options),
    'Client.close': options => closed.close(options),
    'ZnodeHandle.create': options => handle.create(1, options),
    'ZnodeHandle.get': options => handle.get(options),
    'ZnodeHandle.exists': options => handle.exists(options),
    'ZnodeHandle.set': options => handle.set(1, options),
    'ZnodeHandle.update': options => handle.update(nothing, options),
    'ZnodeHandle.delete': options => handle.delete(options),
    'ZnodeHandle.getChildren': options => handle.getChildren(options),
    'SharedValue.set': options => value.set(1, options),
    'SharedValue.update': options => value.update(n => n, options),
    'SharedMap.set': options => map.set('a', 1, options),
    'SharedMap.update': options => map.update('a', () => 1, options),
    'SharedMap.delete': options => map.delete('a', options),
    'Peer.client': options => peer.client(options),
    'Peer.reconfigure': options => peer.reconfigure({ leave: [3], ...(options as object) }),
    'Peer.backup': options => peer.backup(new WritableStream(), options),
  }
}

/** The peer answers them by itself, so a partition does not make them wait. */
export function localCalls({ zk, peer, root, ensemble }: Subjects): Record<string, Call> {
  const zxid = peer.view.zxid
  return {
    'Client.history': options => zk.history(root, options),
    'Client.getAt': options => zk.getAt(root, zxid, options),
    'Client.diff': options => zk.diff(zxid, zxid, root, options),
    'Client.restoreAt': options => zk.restoreAt(root, zxid, options),
    'Client.mirror': options => zk.mirror(root, options),
    settings: options => settings(zk, `${root}/none`, { defaults: {}, ...(options as object) }),
    'Peer.serving': options => peer.serving(options),
    'Ensemble.client': options => ensemble.client(1, options),
  }
}

/** They reject with OPERATION_TIMEOUT at their timeout. */
export function recipeCalls(subjects: Subjects): Record<string, Call> {
  const { ensemble, zk, path, entered, queue, lease, items, members, nodes } = subjects
  const semaphore = () => new recipes.Semaphore(zk, path(), { permits: 1 })
  const latch = () => new recipes.Latch(zk, path(), { count: 1 })
  const limiter = () => new recipes.RateLimiter(zk, path(), { limit: 1, windowMs: 1000 })
  const letter = { id: items[0]!.id }
  return {
    // Like a recipe, it waits for something that another process has done.
    'Client.reach': options => zk.reach('0xffffffffff', options),
    'FairLock.acquire': options => new recipes.Lock(zk, path()).acquire(options),
    'FairLock.tryAcquire': options => new recipes.ReadWriteLock(zk, path()).read.tryAcquire(options),
    'FairLock.run': options => new recipes.Lock(zk, path()).run(nothing, options),
    'MultiLock.acquire': options => new recipes.MultiLock(zk, [path(), path()]).acquire(options),
    'MultiLock.tryAcquire': options => new recipes.MultiLock(zk, [path(), path()]).tryAcquire(options),
    'MultiLock.run': options => new recipes.MultiLock(zk, [path(), path()]).run(nothing, options),
    'Semaphore.acquire': options => semaphore().acquire(options),
    'Semaphore.tryAcquire': options => semaphore().tryAcquire(options),
    'Semaphore.run': options => semaphore().run(nothing, options),
    lead: options => recipes.lead(zk, path(), async () => undefined, options),
    'Lease.release': options => lease.release(options),
    'Queue.put': options => queue.put(1, options),
    'Queue.putAll': options => queue.putAll([1], options),
    'Queue.take': options => new recipes.Queue(zk, path()).take(options),
    'Queue.size': options => queue.size(options),
    'Queue.cancel': options => queue.cancel('a', options),
    'Queue.status': options => queue.status('a', options),
    'Queue.pause': options => new recipes.Queue(zk, path()).pause(options),
    'Queue.resume': options => queue.resume(options),
    'Queue.isPaused': options => queue.isPaused(options),
    'Queue.purge': options => new recipes.Queue(zk, path()).purge(options),
    'Queue.putBackAll': options => queue.putBackAll(options),
    'Queue.discardAll': options => queue.discardAll(options),
    'Queue.counts': options => queue.counts(options),
    'Queue.items': options => queue.items(options),
    'Queue.remove': options => queue.remove({ id: 'entry-100-0000000099' }, options),
    'Queue.dead': options => queue.dead(options),
    'Queue.putBack': options => queue.putBack(letter, options),
    'Queue.discard': options => queue.discard(letter, options),
    'QueueItem.done': options => items[0]!.done([], options),
    'QueueItem.retry': options => items[1]!.retry(options),
    'QueueItem.fail': options => items[2]!.fail('no', options),
    'QueueItem.postpone': options => items[3]!.postpone(0, options),
    'Group.join': options => new recipes.Group(zk, path()).join({}, options),
    'Membership.update': options => members[0]!.update({ health: 'down' }, options),
    'Membership.leave': options => members[1]!.leave(options),
    'PersistentNode.present': options => new recipes.PersistentNode(zk, path()).present(options),
    'PersistentNode.set': options => nodes[0]!.set(1, options),
    'PersistentNode.close': options => nodes[1]!.close(options),
    'Barrier.set': options => new recipes.Barrier(zk, path()).set(options),
    'Barrier.remove': options => new recipes.Barrier(zk, path()).remove(options),
    'Barrier.wait': options => new recipes.Barrier(zk, path()).wait(options),
    'DoubleBarrier.enter': options => new recipes.DoubleBarrier(zk, path(), { members: 1 }).enter(options),
    'DoubleBarrier.leave': options => entered.leave(options),
    'Latch.countDown': options => latch().countDown(options),
    'Latch.wait': options => latch().wait(options),
    'Counter.add': options => new recipes.Counter(zk, path()).add(1, options),
    'Counter.get': options => new recipes.Counter(zk, path()).get(options),
    'IdAllocator.next': options => new recipes.IdAllocator(zk, path()).next(options),
    'Bus.serve': options => subjects.buses[0]!.serve(`service${path().replaceAll('/', '-')}`, () => 1, options),
    'Bus.request': options => subjects.buses[0]!.request('unserved', 'key', 1, options),
    'Bus.close': options => subjects.buses[1]!.close(options),
    'Schedule.trigger': options => subjects.schedule.trigger(options),
    'Settings.change': options => subjects.settings.change({ a: 1 }, options),
    'Settings.reset': options => subjects.settings.reset('a', options),
    'Topic.publish': options => new recipes.Topic(zk, path()).publish(1, options),
    'RateLimiter.take': options => limiter().take('a', options),
    'RateLimiter.acquire': options => limiter().acquire('a', options),
    'RateLimiter.peek': options => limiter().peek('a', options),
    'RateLimiter.refund': options => limiter().refund('a', options),
    'RateLimiter.reset': options => limiter().reset('a', options),
    'Ensemble.until': options => ensemble.until(() => false, options),
    'Ensemble.run': options => ensemble.run(new Promise(nothing), options),
  }
}

/** They run until their signal, and then resolve. They reject with OPERATION_TIMEOUT at their timeout. */
export function loops({ zk, path, schedule }: Subjects): Record<string, Call> {
  return {
    'Queue.work': options => new recipes.Queue(zk, path()).work(nothing, options),
    'Schedule.run': options => schedule.run(nothing, options),
    'Partition.run': options => new recipes.Partition(zk, path(), 1).run(nothing, options),
  }
}

export function allCalls(subjects: Subjects): Record<string, Call> {
  return { ...clientCalls(subjects), ...localCalls(subjects), ...recipeCalls(subjects), ...loops(subjects) }
}

/** The code with which a call ends, or `resolved`. */
export async function endOf(call: Call, options: object): Promise<string> {
  try {
    await call(options as never)
    return 'resolved'
  } catch (error) {
    return (error as { code?: string }).code ?? String(error)
  }
}
