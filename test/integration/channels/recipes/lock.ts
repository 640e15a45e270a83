/** The lock: order, limits, loss, and what is left in the tree. */
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { Client, ZooKeeperError } from '../../../../lib/index.ts'
import { type Lease, Lock } from '../../../../lib/recipes/index.ts'
import { contentOf, resultOf } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'
import { tryAcrossExpiry } from './contenders.ts'

export const lockSuite = suite('Lock', ({ bench, it, simulated }) => {
  const lockAt = async (id: number, name = `${id}`) => new Lock(await bench.client(id), '/locks/a', { name })

  it('is granted to one contender at a time, in FIFO order', async () => {
    const locks = [await lockAt(1), await lockAt(2), await lockAt(3)]
    const first = await locks[0]!.acquire()
    const order: string[] = []
    const fences = [first.fence]
    const others: Promise<void>[] = []
    for (const [index, lock] of locks.entries()) {
      others.push(
        lock.acquire().then(async lease => {
          order.push(`${index}`)
          fences.push(lease.fence)
          await lease.release()
        }),
      )
      await bench.settle()
    }
    expect(order).to.deep.equal([])
    await first.release()
    await bench.run(Promise.all(others))
    expect(order).to.deep.equal(['0', '1', '2'])
    expect(fences).to.deep.equal([...fences].sort((a, b) => a - b))
    expect(new Set(fences).size).to.equal(4)
  })

  it('shows its holder and waiters', async () => {
    const [one, two] = [await lockAt(1, 'one'), await lockAt(2, 'two')]
    await using lease = await one.acquire()
    const giving = new AbortController()
    const waiting = resultOf(two.acquire({ signal: giving.signal }))
    await bench.settle(1_000)
    const holders = await bench.run(firstValueFrom(one.holders$))
    const waiters = await bench.run(firstValueFrom(one.waiters$))
    expect(holders.map(each => [each.name, each.path])).to.deep.equal([['one', lease.path]])
    expect(waiters.map(each => each.name)).to.deep.equal(['two'])
    giving.abort()
    expect(await waiting).to.equal('ABORTED')
    expect(await resultOf(two.acquire({ timeout: 200 }))).to.equal('OPERATION_TIMEOUT')
    await bench.settle(1_000)
    expect(await bench.run(firstValueFrom(one.waiters$))).to.deep.equal([])
  })

  it('emits holders only when they change', async () => {
    const [one, two] = [await lockAt(1, 'one'), await lockAt(2, 'two')]
    const lease = await one.acquire()
    const seen: string[] = []
    one.holders$.subscribe(holders => seen.push(holders.map(({ name }) => name).join()))
    const waiting = two.acquire()
    await bench.settle(1_000)
    await lease.release()
    const next = await waiting
    await bench.settle()
    await next.release()
    await bench.settle(1_000)
    expect(seen).to.deep.equal(['one', 'two', ''])
  })

  simulated('keeps showing its holders after an unanswered read', async () => {
    const zk = await bench.client(1, { onExpiry: 'renew', timeout: 1_000 })
    const two = await lockAt(2, 'two')
    // A read waits behind the session's own write, and the write for a majority.
    const cut = zk.children$('/locks/a').subscribe(({ children }) => {
      if (children.length === 0) return
      zk.set('/locks/a', undefined).catch(() => undefined)
      bench.cut(1)
    })
    const seen: string[] = []
    const show = (holders: readonly { readonly name: string }[]) => seen.push(holders.map(({ name }) => name).join())
    new Lock(zk, '/locks/a').holders$.subscribe({ next: show, error: (error: Error) => seen.push(error.message) })
    await bench.advance(100)
    await two.acquire()
    await bench.advance(20_000)
    cut.unsubscribe()
    bench.heal()
    await bench.advance(20_000)
    expect(seen).to.deep.equal(['', 'two'])
  })

  it('is tried without waiting, and leaves nothing behind', async () => {
    const [one, two] = [await lockAt(1), await lockAt(2)]
    const lease = await one.tryAcquire()
    expect(lease).not.to.equal(undefined)
    expect(await two.tryAcquire()).to.equal(undefined)
    await lease!.release()
    await bench.settle()
    await (await two.tryAcquire())!.release()
    const zk = await bench.client(1)
    expect(await contentOf(zk, '/locks/a')).to.deep.equal([])
  })

  it('is tried with the next session when one expires meanwhile', { faults: [1] }, () =>
    tryAcrossExpiry(bench, zk => new Lock(zk, '/locks/a')),
  )

  it('leaves no znode behind when a signal aborts the wait', async () => {
    const [one, two] = [await lockAt(1), await lockAt(2)]
    await using lease = await one.acquire()
    const giving = new AbortController()
    const waiting = two.acquire({ signal: giving.signal }).catch((error: ZooKeeperError) => [error.code, error.cause])
    await bench.settle()
    giving.abort('enough')
    expect(await waiting).to.deep.equal(['ABORTED', 'enough'])
    await bench.settle()
    const zk = await bench.client(1)
    expect((await zk.getChildren('/locks/a')).map(name => `/locks/a/${name}`)).to.deep.equal([lease.path])
  })

  simulated('leaves nothing behind when its contender znode is created after the connection was lost', async () => {
    const lock = await lockAt(1)
    await (await lock.acquire()).release()
    const { create, sync } = Client.prototype
    const late: (() => Promise<unknown>)[] = []
    Client.prototype.create = async function (this: Client, ...args: Parameters<typeof create>) {
      const arrive = () => create.apply(this, args)
      if (args[2]?.sequential !== true || late.length > 0) return arrive()
      late.push(arrive)
      throw new ZooKeeperError('CONNECTION_LOSS', 'the request is on its way', { outcome: 'unknown' })
    }
    // A sync waits for everything that the session has sent before.
    Client.prototype.sync = async function (this: Client, ...args: Parameters<typeof sync>) {
      await late[0]?.()
      late[0] = async () => undefined
      return sync.apply(this, args)
    }
    try {
      const lease = await lock.acquire()
      await late[0]?.()
      const zk = await bench.client(1)
      expect((await zk.getChildren('/locks/a')).map(name => `/locks/a/${name}`)).to.deep.equal([lease.path])
    } finally {
      Object.assign(Client.prototype, { create, sync })
    }
  })

  it('is lost by a holder that is cut off, before another contender gets it', { faults: [1] }, async () => {
    const [one, two] = [await lockAt(1), await lockAt(2)]
    const lease = await one.acquire()
    let lostAt = 0
    lease.signal.addEventListener('abort', () => {
      lostAt = bench.clock.now()
    })
    let next: Lease | undefined
    let grantedAt = 0
    const waiting = two.acquire().then(granted => {
      grantedAt = bench.clock.now()
      next = granted
    })
    await bench.settle()
    bench.cut(1)
    await bench.run(waiting)
    expect(lostAt).to.be.above(0).and.below(grantedAt)
    expect(next!.fence).to.be.above(lease.fence)
    expect((await lease.lost)?.code).to.equal('LEASE_LOST')
    expect(() => lease.signal.throwIfAborted()).to.throw('LEASE_LOST')
  })

  it('is lost when its znode is deleted by another client', async () => {
    const lease = await (await lockAt(1)).acquire()
    const zk = await bench.client(2)
    await zk.delete(lease.path)
    const reason = await bench.run(lease.lost)
    expect(reason?.message).to.match(/its znode was deleted/)
  })

  simulated('shows the lease as lost to the first code that runs after a pause', async ensemble => {
    const lease = await (await lockAt(1)).acquire()
    const seen: boolean[] = []
    // Due during the pause, before the deadline. So it runs before every timer of the lease.
    bench.clockOf(1).schedule(1_000, () => seen.push(lease.signal.aborted))
    await bench.advance(500)
    ensemble.pause(1)
    await bench.advance(60_000)
    ensemble.resume(1)
    await bench.advance(1)
    expect(seen).to.deep.equal([true])
  })

  it('is released without an error when an answer is the first to report the expiry', async () => {
    const zk = await bench.client(1)
    const lease = await new Lock(zk, '/locks/a').acquire()
    zk.delete = () => Promise.reject(new ZooKeeperError('SESSION_EXPIRED', 'the leader has ended the session'))
    const released = resultOf(lease.release())
    await bench.settle()
    await zk.close()
    expect(await released).to.equal('undefined')
  })

  it('guards a multi', async () => {
    const lease = await (await lockAt(1)).acquire()
    const zk = await bench.client(1)
    await zk.multi([lease.check()])
    await lease.release()
    const late = await zk.multi([lease.check()]).catch((error: ZooKeeperError) => error.code)
    expect(late).to.equal('NO_NODE')
  })

  it('is held while a function runs, whatever its end', async () => {
    const [one, two] = [await lockAt(1), await lockAt(2)]
    const during = await one.run(async lease => [lease.signal.aborted, await two.tryAcquire()])
    expect(during).to.deep.equal([false, undefined])
    const failure = new Error('no paper')
    const thrown = one.run(() => {
      throw failure
    })
    expect(await thrown.catch(error => error)).to.equal(failure)
    await (await two.acquire({ timeout: 20_000 })).release()
    expect(await one.run(undefined as never).catch((error: ZooKeeperError) => error.code)).to.equal('BAD_ARGUMENTS')
  })

  it('refuses wrong arguments', async () => {
    const zk = await bench.client(1)
    expect(() => new Lock(zk, 'a')).to.throw('BAD_ARGUMENTS')
    for (const options of [{ timeout: -1 }, null] as never[]) {
      const wrong = await new Lock(zk, '/a').acquire(options).catch((error: ZooKeeperError) => error.code)
      expect(wrong).to.equal('BAD_ARGUMENTS')
    }
  })
})
