/** Calls that promise not to wait: during an outage, and right after another call of their client has timed out. */
import { expect } from 'chai'
import { Client, json, ZooKeeperError } from '../../../lib/index.ts'
import {
  Barrier,
  DoubleBarrier,
  Group,
  Latch,
  Lock,
  MultiLock,
  Queue,
  RateLimiter,
  ReadWriteLock,
  Semaphore,
} from '../../../lib/recipes/index.ts'
import { FastPath } from '../../../lib/recipes/lease/fast-path.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { replaceMethod } from '../../simulation/mutants/mutant.ts'
import { resultOf } from '../../support/peers/observations.ts'

const NOW = { timeout: 0 }
const locks = {
  Lock: (zk: Client<unknown>, path: string) => new Lock(zk, path),
  'ReadWriteLock.write': (zk: Client<unknown>, path: string) => new ReadWriteLock(zk, path).write,
  MultiLock: (zk: Client<unknown>, path: string) => new MultiLock(zk, [`${path}-a`, `${path}-b`]),
  Semaphore: (zk: Client<unknown>, path: string) => new Semaphore(zk, path, { permits: 1 }),
}

/** The first attempt to delete a znode fails, as when a connection breaks. The clean-up then backs off. */
function loseFirstDeletes(): () => void {
  const seen = new Set<string>()
  const isFirst = (path: string) => !seen.has(path) && seen.add(path)
  const lost = () => Promise.reject(new ZooKeeperError('CONNECTION_LOSS', 'the connection has broken'))
  const undo = [
    replaceMethod(Client.prototype, 'delete', remove => {
      return function (this: Client, path, options) {
        return isFirst(path) ? lost() : remove.call(this, path, options)
      }
    }),
    replaceMethod(Client.prototype as Client, 'multi', multi => {
      return function (this: Client, ...given: Parameters<typeof multi>) {
        const deleted = given[0].find(({ kind }) => kind === 'delete')
        return deleted && isFirst(deleted.path) ? lost() : multi.apply(this, given)
      } as typeof multi
    }),
  ]
  return () => undo.map(each => each())
}

describe('a call that promises not to wait', () => {
  let ensemble: Ensemble
  let follower: number
  let other: Client<unknown>
  let restore: () => void

  beforeEach(async () => {
    ensemble = await openEnsemble(3)
    restore = loseFirstDeletes()
    follower = (ensemble.leader()! % 3) + 1
    other = await ensemble.client(ensemble.leader()!, { codec: json })
  })
  afterEach(() => {
    restore()
    return ensemble.close()
  })

  for (const timeout of [1000, 30_000])
    it(`K5: settles within a client's timeout of ${timeout} ms, while the client renews its session`, async () => {
      const zk = await ensemble.client(follower, { codec: json, onExpiry: 'renew', timeout })
      ensemble.partition([[follower], [1, 2, 3].filter(id => id !== follower)])
      const calls = Object.entries<Promise<unknown>>({
        ...Object.fromEntries(
          Object.entries(locks).flatMap(([name, at], index) => [
            [`${name}.tryAcquire`, at(zk, `/try-${index}`).tryAcquire()],
            [`${name}.acquire`, at(zk, `/acquire-${index}`).acquire(NOW)],
            [`${name}.run`, at(zk, `/run-${index}`).run(() => {}, NOW)],
          ]),
        ),
        take: new Queue(zk, '/queue').take(NOW),
        put: new Queue(zk, '/queue').put('a', NOW),
        barrier: new Barrier(zk, '/barrier').wait(NOW),
        enter: new DoubleBarrier(zk, '/double', { members: 2 }).enter(NOW),
        latch: new Latch(zk, '/latch', { count: 1 }).wait(NOW),
        join: new Group(zk, '/group').join({}, NOW),
        token: new RateLimiter(zk, '/limit', { limit: 1, windowMs: 1000 }).acquire('', NOW),
      })
      const waiting = new Set(calls.map(([name]) => name))
      for (const [name, call] of calls)
        void resultOf(call).then(code => code === 'OPERATION_TIMEOUT' && waiting.delete(name))
      await ensemble.advance(timeout + 1)
      expect([...waiting]).to.eql([])
    })

  /** The earlier call times out at each of its steps in turn. Returns the timeouts after which `next` is refused. */
  async function refusedAfter(
    earlier: (path: string, timeout: number) => Promise<unknown>,
    next: (path: string) => Promise<unknown>,
  ): Promise<number[]> {
    const refused: number[] = []
    let timeouts = 0
    for (let timeout = 0.5; timeout < 16; timeout += 1) {
      const path = `/r${timeout}`
      const both = earlier(path, timeout).catch(async error => {
        expect(error.code).to.equal('OPERATION_TIMEOUT')
        timeouts++
        if ((await next(path).catch(() => undefined)) === undefined) refused.push(timeout)
      })
      await ensemble.run(both)
    }
    expect(timeouts).to.be.above(1)
    return refused
  }

  for (const [name, at] of Object.entries(locks))
    for (const call of ['tryAcquire', 'acquire'] as const)
      it(`K27: ${name}.${call} gets a free lock right after an acquire of its client has timed out`, async () => {
        const zk = await ensemble.client(follower, { codec: json })
        const earlier = (path: string, timeout: number) => at(zk, path).acquire({ timeout })
        const next = (path: string) => (call === 'acquire' ? at(zk, path).acquire(NOW) : at(zk, path).tryAcquire())
        expect(await refusedAfter(earlier, next)).to.eql([])
      })

  it('K27: put gets the free place of a queue right after a put of its client has timed out', async () => {
    const zk = await ensemble.client(follower, { codec: json })
    const queue = new Queue(zk, '/queue', { sizeMax: 1 })
    // Each put takes a reservation, as under contention. For a while, neither its write nor its removal arrives.
    const onlyQueued = <R>(_signal: AbortSignal, _fast: unknown, queued: () => Promise<R>) => queued()
    const restorePath = replaceMethod(FastPath.prototype, 'run', () => onlyQueued as never)
    const losses = Array.from({ length: 20 }, loseFirstDeletes)
    const endLosses = () => losses.toReversed().map(undo => undo())
    const both = async () => {
      const earlier = await resultOf(queue.put('a', { timeout: 200 }))
      ensemble.clock.schedule(30, endLosses)
      return [earlier, await resultOf(queue.put('b', NOW).then(() => 'put'))]
    }
    expect(await ensemble.run(both()).finally(restorePath)).to.eql(['OPERATION_TIMEOUT', 'put'])
  })

  it('K27: take gets a free item right after a take of its client has timed out', async () => {
    const zk = await ensemble.client(follower, { codec: json })
    const earlier = async (path: string, timeout: number) => {
      await new Queue(other, path).put('a')
      return new Queue(zk, path).take({ timeout })
    }
    expect(await refusedAfter(earlier, path => new Queue(zk, path).take(NOW))).to.eql([])
  })

  it('K27: take gets an item that has come while a take of its client was timing out', async () => {
    const zk = await ensemble.client(follower, { codec: json })
    let put!: Promise<unknown>
    const earlier = async (path: string, timeout: number) => {
      const queue = new Queue(zk, path)
      await queue.take(NOW).catch(() => {})
      const taking = queue.take({ timeout: 30 })
      put = new Promise(resolve =>
        ensemble.clock.schedule(30 - timeout, () => resolve(new Queue(other, path).put('a'))),
      )
      await taking.catch(async error => {
        await put
        throw error
      })
    }
    expect(await refusedAfter(earlier, path => new Queue(zk, path).take(NOW))).to.eql([])
  })
})
