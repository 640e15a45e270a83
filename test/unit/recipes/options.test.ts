/** A misspelt option would have no effect, such as a wait without its limit. So every recipe refuses it. */
import { expect } from 'chai'
import type { Client } from '../../../lib/client/client.ts'
import * as recipes from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/open-ensemble.ts'

const { Barrier, Counter, DoubleBarrier, Group, IdAllocator, Latch, Lock, Partition } = recipes
const { lead, leader$, PersistentNode, Queue, ReadWriteLock, Schedule, Semaphore } = recipes

describe('options of recipes', () => {
  let ensemble: Ensemble
  let zk: Client
  before(async () => {
    ensemble = await openEnsemble(1, { seed: 1 })
    zk = await ensemble.client(1)
  })
  after(() => ensemble.close())

  const messageOf = async (call: () => unknown): Promise<string> => {
    try {
      await call()
      return 'accepted'
    } catch (error) {
      return (error as Error).message
    }
  }

  it('are refused when their name is unknown', async () => {
    const wrong = { timeoutMs: 5 } as never
    const permits = { permits: 1 }
    const calls: Record<string, (path: string) => unknown> = {
      Lock: path => new Lock(zk, path, wrong),
      'Lock.acquire': path => new Lock(zk, path).acquire(wrong),
      'Lock.tryAcquire': path => new Lock(zk, path).tryAcquire(wrong),
      ReadWriteLock: path => new ReadWriteLock(zk, path, wrong),
      Semaphore: path => new Semaphore(zk, path, { ...permits, timeoutMs: 5 } as never),
      'Semaphore.acquire': path => new Semaphore(zk, path, permits).acquire(wrong),
      lead: path => lead(zk, path, async () => 1, wrong),
      'Group.join': path => new Group(zk, path).join(wrong),
      'Group.join, limits': path => new Group(zk, path).join({}, wrong),
      'Membership.update': async path => (await new Group(zk, path).join()).update(wrong),
      PersistentNode: path => new PersistentNode(zk, path, undefined, wrong),
      Schedule: path => Schedule.open(zk, path, '@daily', { timezone: 'Europe/Berlin' } as never),
      'Schedule.run': async path => (await Schedule.open(zk, path, '@daily')).run(() => 1, wrong),
      Queue: path => new Queue(zk, path, wrong),
      'Queue.put': path => new Queue(zk, path).put(new Uint8Array(1), wrong),
      'Queue.take': path => new Queue(zk, path).take(wrong),
      'Queue.work': path => new Queue(zk, path).work(() => 1, wrong),
      Partition: path => new Partition(zk, path, 1, wrong),
      'Partition.run': path => new Partition(zk, path, 1).run(() => 1, wrong),
      Latch: path => new Latch(zk, path, { count: 1, timeoutMs: 5 } as never),
      'Latch.countDown': path => new Latch(zk, path, { count: 1 }).countDown(wrong),
      'Barrier.wait': path => new Barrier(zk, path).wait(wrong),
      DoubleBarrier: path => new DoubleBarrier(zk, path, { members: 1, timeoutMs: 5 } as never),
      'DoubleBarrier.enter': path => new DoubleBarrier(zk, path, { members: 1 }).enter(wrong),
      Counter: path => new Counter(zk, path, wrong),
      'Counter.add': path => new Counter(zk, path).add(1, wrong),
      IdAllocator: path => new IdAllocator(zk, path, wrong),
    }
    for (const [name, call] of Object.entries(calls))
      expect(await messageOf(() => call(`/${name}`)), name).to.match(
        /^BAD_ARGUMENTS: .*: time(outMs|zone) is not an option$/,
      )
  })

  it('go with a client', async () => {
    const none = undefined as never
    const wrong = [
      () => new Lock(none, '/a'),
      () => new ReadWriteLock(none, '/a'),
      () => new Semaphore(none, '/a', { permits: 1 }),
      () => lead(none, '/a', async () => 1),
      () => leader$(none, '/a'),
      () => new Group(none, '/a'),
      () => Schedule.open(none, '/a', '@daily'),
      () => new Queue(none, '/a'),
    ]
    for (const call of wrong)
      expect(await messageOf(call), `${call}`).to.match(/^BAD_ARGUMENTS: a recipe needs a client/)
  })

  it('of a schedule are for open()', () => {
    const Constructor = Schedule as unknown as new (...args: unknown[]) => unknown
    expect(() => new Constructor(zk, '/a', '@daily')).to.throw('BAD_ARGUMENTS: Schedule: call `await Schedule.open(…)`')
  })
})
