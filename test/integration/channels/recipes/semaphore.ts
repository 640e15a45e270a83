/** The semaphore: how many hold it, in which order, and what is left when holders and answers are lost. */
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { Client, type ZooKeeperError } from '../../../../lib/index.ts'
import { Lock, type PermitOptions, Semaphore } from '../../../../lib/recipes/index.ts'
import { contentOf, resultOf } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'
import { held, inOrder, tryAcrossExpiry } from './contenders.ts'
import { loseAnswers } from './lost-answers.ts'

const CURATOR = '_c_00000000-0000-4000-a000-000000000000'

export const semaphoreSuite = suite('Semaphore', ({ bench, it, simulated }) => {
  const semaphoreAt = async (id: number, permits = 3) =>
    new Semaphore(await bench.client(id), '/sem', { permits, name: `${id}` })

  const queue = (...wanted: readonly number[]) =>
    inOrder(bench, wanted, (zk, name, permits) => new Semaphore(zk, '/sem', { permits: 3, name }).acquire({ permits }))

  it('has no more holders than permits, and serves the others in their order', async () => {
    const granted = await queue(1, 1, 1, 1, 1)
    expect(held(granted)).to.deep.equal([0, 1, 2])
    await granted[1]!.release()
    await bench.settle()
    expect(held(granted)).to.deep.equal([0, 2, 3])
    await granted[0]!.release()
    await bench.settle()
    expect(held(granted)).to.deep.equal([2, 3, 4])
  })

  it('gives several permits at once, and lets no contender overtake one that wants more', async () => {
    const granted = await queue(2, 2, 1)
    expect(held(granted)).to.deep.equal([0])
    await granted[0]!.release()
    await bench.settle()
    expect(held(granted)).to.deep.equal([1, 2])
  })

  it('has its permits taken while a function runs', async () => {
    const [one, two] = [await semaphoreAt(1), await semaphoreAt(2)]
    const during = await one.run(() => two.tryAcquire({ permits: 2 }), { permits: 2 })
    expect(during).to.equal(undefined)
    await (await two.acquire({ permits: 3, timeout: 20_000 })).release()
    expect(await resultOf(one.run(undefined as never))).to.equal('BAD_ARGUMENTS')
  })

  it('is tried without waiting for a permit', async () => {
    const [one, two] = [await semaphoreAt(1), await semaphoreAt(2)]
    const both = await one.tryAcquire({ permits: 2 })
    expect(await two.tryAcquire({ permits: 2 })).to.equal(undefined)
    const third = await two.tryAcquire()
    expect(third).not.to.equal(undefined)
    expect(await one.tryAcquire()).to.equal(undefined)
    await both!.release()
    await bench.settle()
    await (await two.tryAcquire({ permits: 2 }))!.release()
    const zk = await bench.client(1)
    expect(await contentOf(zk, '/sem/locks')).to.deep.equal([])
  })

  it('is granted to three concurrent tries, if there are three permits', async () => {
    const semaphores = [await semaphoreAt(1), await semaphoreAt(2), await semaphoreAt(3)]
    await (await semaphores[0]!.acquire()).release()
    const granted = await bench.run(Promise.all(semaphores.map(each => each.tryAcquire())))
    expect(held(granted)).to.deep.equal([0, 1, 2])
  })

  it('shows the permits of each holder and waiter', async () => {
    await queue(2, 2, 1)
    const semaphore = await semaphoreAt(1)
    const holders = await bench.run(firstValueFrom(semaphore.holders$))
    const waiters = await bench.run(firstValueFrom(semaphore.waiters$))
    expect(holders.map(({ name, permits }) => [name, permits])).to.deep.equal([['1', 2]])
    expect(waiters.map(({ name, permits }) => [name, permits])).to.deep.equal([
      ['2', 2],
      ['3', 1],
    ])
  })

  it('refuses a client with another number of permits', async () => {
    await using lease = await (await semaphoreAt(1)).acquire()
    const other = await semaphoreAt(2, 4)
    const error = await other.acquire().catch((error: ZooKeeperError) => error)
    expect((error as ZooKeeperError).message).to.match(/^BAD_ARGUMENTS: .* has 3 permits, and this client says 4/)
    expect(await resultOf(other.tryAcquire())).to.equal('BAD_ARGUMENTS')
    expect(lease.signal.aborted).to.equal(false)
  })

  it('leaves nothing behind when a waiter gives up', async () => {
    const granted = await queue(3)
    const late = resultOf((await semaphoreAt(2)).acquire({ timeout: 1_000 }))
    expect(await late).to.equal('OPERATION_TIMEOUT')
    await granted[0]!.release()
    await bench.settle()
    const zk = await bench.client(1)
    expect([await contentOf(zk, '/sem/locks'), await contentOf(zk, '/sem/leases')]).to.deep.equal([[], []])
  })

  it('gives the permits of a holder that was cut off to the next, after the holder knows', {
    faults: [1],
  }, async () => {
    const granted = await queue(3, 2)
    let lostAt = 0
    granted[0]!.signal.addEventListener('abort', () => {
      lostAt = bench.clock.now()
    })
    bench.cut(1)
    await bench.until(() => granted[1] !== undefined)
    expect(lostAt).to.be.above(0).and.below(bench.clock.now())
  })

  it('keeps working when the first contender dies', { faults: [2] }, async () => {
    const granted = await queue(1, 3, 1)
    expect(held(granted)).to.deep.equal([0])
    bench.kill(2)
    await bench.until(() => granted[2] !== undefined)
    expect(held(granted)).to.deep.equal([0, 2])
  })

  it('takes its permits once, although the answer was lost', async () => {
    const zk = await bench.client(1)
    const left = loseAnswers(zk, 'multi')
    const lease = await bench.run(new Semaphore(zk, '/sem', { permits: 3 }).acquire({ permits: 2 }))
    expect(left()).to.equal(0)
    expect(await zk.getChildren('/sem/leases')).to.have.length(2)
    await lease.release()
    expect(await contentOf(zk, '/sem/leases')).to.deep.equal([])
  })

  it('is tried with the next session when one expires meanwhile', { faults: [1] }, () =>
    tryAcrossExpiry(bench, zk => new Semaphore(zk, '/sem', { permits: 3 })),
  )

  simulated('loses all permits of a lease when one is deleted', async () => {
    const lease = await (await semaphoreAt(1)).acquire({ permits: 3 })
    const zk = await bench.client(2)
    const reported: boolean[] = []
    const original = Client.prototype.delete
    Client.prototype.delete = function (this: Client, ...args) {
      reported.push(lease.signal.aborted)
      return original.apply(this, args)
    }
    try {
      await original.call(zk, `/sem/leases/${(await zk.getChildren('/sem/leases'))[2]}`)
      expect((await bench.run(lease.lost))?.code).to.equal('LEASE_LOST')
      await bench.advance(500)
    } finally {
      Client.prototype.delete = original
    }
    expect(await contentOf(zk, '/sem/leases')).to.deep.equal([])
    // Others can have the permits as soon as they are deleted.
    expect(reported).to.include(true).and.not.include(false)
  })

  it("counts the permits of Curator's clients, and waits while one of them is first", async () => {
    const other = await bench.client(3)
    const theirs = { ephemeral: true, sequential: true, parents: true }
    const permit = await other.create(`/sem/leases/${CURATOR}-lease-`, undefined, theirs)
    const semaphore = await semaphoreAt(1)
    expect(await semaphore.tryAcquire({ permits: 3 })).to.equal(undefined)
    const first = await other.create(`/sem/locks/${CURATOR}-lock-`, undefined, theirs)
    const waiting = semaphore.acquire({ permits: 2 })
    await bench.settle()
    expect(await other.getChildren('/sem/leases')).to.have.length(1)
    await other.delete(first)
    await bench.run(waiting)
    expect(await other.getChildren('/sem/leases', { fresh: true })).to.have.length(3)
    await other.delete(permit)
  })

  it('refuses wrong arguments', async () => {
    const zk = await bench.client(1)
    for (const permits of [0, -1, 1.5, 10_001, undefined, '3'])
      expect(() => new Semaphore(zk, '/sem', { permits } as never)).to.throw('BAD_ARGUMENTS')
    const semaphore = await semaphoreAt(1)
    const wrong: PermitOptions[] = [{ permits: 4 }, { permits: 0 }, { permits: Number.NaN }]
    for (const options of wrong) expect(await resultOf(semaphore.acquire(options))).to.equal('BAD_ARGUMENTS')
    expect(await zk.exists('/sem')).to.equal(undefined)
  })

  it('is refused beside a lock at its path, and so is the lock', async () => {
    const [semaphore, lock] = [await semaphoreAt(1), new Lock(await bench.client(2), '/sem')]
    for (const [first, second] of [
      [semaphore, lock],
      [lock, semaphore],
    ] as const) {
      const lease = await bench.run(first.acquire())
      expect(await bench.run(resultOf(second.acquire()))).to.equal('BAD_ARGUMENTS')
      await lease.release()
      await bench.settle()
    }
  })

  it('gives a thousand permits at once', async () => {
    const semaphore = await semaphoreAt(1, 1000)
    const lease = await semaphore.acquire({ permits: 1000 })
    await lease.release()
  })
})
