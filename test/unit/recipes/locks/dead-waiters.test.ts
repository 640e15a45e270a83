/** A semaphore whose first waiters have died, and whose sessions have not expired yet. */
import { expect } from 'chai'
import type { Client } from '../../../../lib/index.ts'
import { Semaphore } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { contentOf, resultOf, upTo, watched } from '../../../support/peers/observations.ts'

describe('a semaphore with a dead waiter', () => {
  let ensemble: Ensemble
  let zk: Client
  let follower: number
  const timeout = 5_000

  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 1 })
    zk = await ensemble.client(ensemble.leader()!)
    follower = (ensemble.leader()! % 3) + 1
  })
  afterEach(() => ensemble.close())

  /** All permits are free afterwards. Returns the semaphore of the living process, and the calls of the stalled one. */
  async function stalled(permits: number, waiters = 1) {
    const semaphore = new Semaphore(zk, '/s', { permits })
    const all = await semaphore.acquire({ permits })
    const theirs = new Semaphore(await ensemble.client(follower, { sessionTimeoutMs: 40_000 }), '/s', { permits })
    const calls = upTo(waiters).map(() => watched(theirs.run(() => undefined)))
    await ensemble.advance(500)
    ensemble.pause(follower)
    await all.release()
    return { semaphore, calls }
  }

  it('gives a spare permit to tryAcquire at once', async () => {
    const { semaphore } = await stalled(2)
    expect(await semaphore.tryAcquire({ timeout: 500 })).not.to.equal(undefined)
  })

  for (const call of ['acquire', 'tryAcquire'] as const)
    it(`gives ${call} the only permit, however many waiters the dead process had`, async () => {
      const { semaphore } = await stalled(1, 120)
      expect(await semaphore[call]({ timeout })).not.to.equal(undefined)
      expect(await contentOf(zk, '/s/locks')).to.deep.equal([])
    })

  it('K3: lets an evicted waiter that was only stalled wait again', async () => {
    const { semaphore, calls } = await stalled(1, 2)
    const lease = await semaphore.acquire({ timeout })
    ensemble.resume(follower)
    await ensemble.advance(timeout)
    expect(calls.map(served => served())).to.deep.equal([false, false])
    await lease.release()
    await ensemble.until(() => calls.every(served => served()))
  })

  it('evicts no waiter whose permits are taken', async () => {
    const { semaphore } = await stalled(2)
    await zk.create('/s/leases/theirs-lease-', undefined, { sequential: true })
    await zk.create('/s/leases/theirs-lease-', undefined, { sequential: true })
    expect(await resultOf(semaphore.acquire({ timeout }))).to.equal('OPERATION_TIMEOUT')
    expect(await contentOf(zk, '/s/locks')).to.have.length(1)
  })

  it('K3, K4: passes a waiter of Curator or kazoo, but leaves it its znode and its permit', async () => {
    const other = await ensemble.client(follower)
    await other.create('/s/locks/theirs-lock-', undefined, { ephemeral: true, sequential: true, parents: true })
    const semaphore = new Semaphore(zk, '/s', { permits: 3 })
    const codes = await Promise.all(upTo(3).map(() => resultOf(semaphore.acquire({ timeout }).then(() => 'granted'))))
    expect(codes).to.deep.equal(['granted', 'granted', 'OPERATION_TIMEOUT'])
    expect(await semaphore.tryAcquire()).to.equal(undefined)
    expect(await contentOf(zk, '/s/locks')).to.deep.equal(['theirs-lock-0000000000'])
  })
})
