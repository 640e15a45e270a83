/** What a request handler may do with each recipe, and with the client itself. */
import type { Observable } from 'rxjs'
import { type Client, durable, settings } from '../../../lib/index.ts'
import * as recipes from '../../../lib/recipes/index.ts'

interface Limits {
  readonly timeout: number
}

export interface Request {
  /** Makes the object, and returns a function that uses it once. `key` differs for each request. */
  readonly open: (zk: Client<number>, path: string) => (limits: Limits, key: string) => Promise<unknown>
}

function request<T>(
  make: (zk: Client<number>, path: string) => T,
  use: (made: T, limits: Limits, key: string) => Promise<unknown>,
): Request {
  return {
    open(zk, path) {
      const made = make(zk, path)
      return (limits, key) => use(made, limits, key)
    },
  }
}

type Call = (zk: Client<number>, path: string, limits: Limits, key: string) => Promise<unknown>
const call = (use: Call): Request => ({ open: (zk, path) => (limits, key) => use(zk, path, limits, key) })

/** Subscribes for the time of one call. */
const stream = (make: (zk: Client<number>, path: string) => Observable<unknown>): Request =>
  call((zk, path, limits) => {
    const subscription = make(zk, path).subscribe({ error: () => undefined })
    return zk.sync('/', limits).finally(() => subscription.unsubscribe())
  })

type Make<T> = (zk: Client<number>, path: string) => T
const nothing = () => undefined
const lock: Make<recipes.Lock> = (zk, path) => new recipes.Lock(zk, path)
const readLock: Make<recipes.FairLock> = (zk, path) => new recipes.ReadWriteLock(zk, path).read
const multiLock: Make<recipes.MultiLock> = (zk, path) => new recipes.MultiLock(zk, [`${path}/a`, `${path}/b`])
const semaphore: Make<recipes.Semaphore> = (zk, path) => new recipes.Semaphore(zk, path, { permits: 2 })
const queue: Make<recipes.Queue<number>> = (zk, path) => new recipes.Queue(zk, path)
const topic: Make<recipes.Topic<number>> = (zk, path) => new recipes.Topic(zk, path)
const counter: Make<recipes.Counter> = (zk, path) => new recipes.Counter(zk, path)
const expiring: Make<recipes.Counter> = (zk, path) => new recipes.Counter(zk, path, { ttl: 1000 })
const ids: Make<recipes.IdAllocator> = (zk, path) => new recipes.IdAllocator(zk, path, { block: 1 })
const barrier: Make<recipes.Barrier> = (zk, path) => new recipes.Barrier(zk, path)
const meeting: Make<recipes.DoubleBarrier> = (zk, path) => new recipes.DoubleBarrier(zk, path, { members: 1000 })
const latch: Make<recipes.Latch> = (zk, path) => new recipes.Latch(zk, path, { count: 1000 })
const group: Make<recipes.Group> = (zk, path) => new recipes.Group(zk, path)
const RATE = { limit: 5, windowMs: 1000 }
const limiter: Make<recipes.RateLimiter> = (zk, path) => new recipes.RateLimiter(zk, path, RATE)
const inMemory: Make<recipes.RateLimiter> = (zk, path) => new recipes.RateLimiter(zk, path, { ...RATE, durable: false })

export const requests: Readonly<Record<string, Request>> = {
  'Lock.run': request(lock, (made, limits) => made.run(nothing, limits)),
  'Lock.tryAcquire': request(lock, async (made, limits) => (await made.tryAcquire(limits))?.release()),
  'ReadWriteLock.read': request(readLock, (made, limits) => made.run(nothing, limits)),
  'MultiLock.run': request(multiLock, (made, limits) => made.run(nothing, limits)),
  'Semaphore.run': request(semaphore, (made, limits) => made.run(nothing, limits)),
  'Semaphore.tryAcquire': request(semaphore, async (made, limits) => (await made.tryAcquire(limits))?.release()),
  lead: call((zk, path, limits) => recipes.lead(zk, path, async () => undefined, limits)),
  'Queue.put': request(queue, (made, limits) => made.put(1, limits)),
  'Queue.put with a delay': request(queue, (made, limits) => made.put(1, { ...limits, delay: 1000 })),
  'Queue.take': request(queue, (made, limits) => made.take(limits)),
  'Queue.size': request(queue, (made, limits) => made.size(limits)),
  'Topic.publish': request(topic, (made, limits) => made.publish(1, limits)),
  'Counter.add': request(counter, (made, limits) => made.add(1, limits)),
  'Counter.add with a ttl': request(expiring, (made, limits) => made.add(1, limits)),
  'Counter.get': request(expiring, (made, limits) => made.get(limits)),
  'IdAllocator.next': request(ids, (made, limits) => made.next(limits)),
  'Barrier.wait': request(barrier, (made, limits) => made.set(limits).then(() => made.wait(limits))),
  'DoubleBarrier.enter': request(meeting, (made, limits) => made.enter(limits)),
  'Latch.countDown': request(latch, (made, limits) => made.countDown(limits)),
  'Latch.wait': request(latch, (made, limits) => made.wait(limits)),
  'Group.join': request(group, async (made, limits, name) => (await made.join({ name }, limits)).leave(limits)),
  PersistentNode: call((zk, path, limits, key) => {
    const node = new recipes.PersistentNode(zk, `${path}/${key}`, 1)
    return node.present(limits).finally(() => node.close(limits))
  }),
  'Partition.run': call((zk, path, limits) => {
    const ended = new AbortController()
    new recipes.Partition(zk, path, 2).run(nothing, { signal: ended.signal }).catch(nothing)
    return zk.sync('/', limits).finally(() => ended.abort())
  }),
  'Schedule.run': call(async (zk, path, limits) => {
    const ended = new AbortController()
    const schedule = await recipes.Schedule.open(zk, path, '0 3 * * *')
    schedule.run(nothing, { signal: ended.signal }).catch(nothing)
    return zk.sync('/', limits).finally(() => ended.abort())
  }),
  'Bus.open': call(async (zk, path, limits) => (await recipes.Bus.open(zk, path, limits)).close(limits)),
  'RateLimiter.take': request(limiter, (made, limits, key) => made.take(key, limits)),
  'RateLimiter.acquire': request(limiter, (made, limits) => made.acquire('', limits)),
  'RateLimiter.reset': request(limiter, (made, limits, key) => made.reset(key, limits)),
  'RateLimiter in memory': request(inMemory, (made, limits, key) => made.take(key, limits)),
  set: call((zk, path, limits) => zk.set(path, 1, { ...limits, upsert: true })),
  'a fresh read': call((zk, path, limits) => zk.exists(path, { ...limits, fresh: true })),
  update: call((zk, path, limits) => zk.update(path, (value = 0) => value + 1, { ...limits, upsert: true })),
  transact: call((zk, path, limits) => zk.transact(tx => tx.exists(path), limits)),
  durable: call((zk, _, limits) => durable(zk, limits)),
  settings: call(async (zk, path, limits) => (await settings(zk, path, { defaults: {}, ...limits })).close()),
  data$: stream((zk, path) => zk.data$(path)),
  children$: stream((zk, path) => zk.children$(path)),
  subtree$: stream((zk, path) => zk.subtree$(path)),
  changes$: stream((zk, path) => zk.changes$(path)),
  'Topic.messages$': stream((zk, path) => topic(zk, path).messages$()),
}
