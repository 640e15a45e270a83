import { expect } from 'chai'
import type { Client } from '../../../../lib/index.ts'
import { type Lease, Lock, lead, MultiLock, ReadWriteLock, Semaphore } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { refused } from '../../../support/refusal.ts'

describe('a lock and a semaphore at one path', () => {
  let ensemble: Ensemble
  let zk: Client
  let semaphore: Semaphore
  const locks: Record<string, () => Promise<Lease | undefined>> = {
    Lock: () => new Lock(zk, '/a').acquire(),
    'Lock.tryAcquire': () => new Lock(zk, '/a').tryAcquire(),
    ReadWriteLock: () => new ReadWriteLock(zk, '/a').read.acquire(),
    MultiLock: () => new MultiLock(zk, ['/a', '/b']).acquire(),
    lead: () =>
      new Promise((resolve, reject) => lead(zk, '/a', async held => resolve(held) ?? held.lost).catch(reject)),
  }

  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 1 })
    zk = await ensemble.client(1)
    semaphore = new Semaphore(await ensemble.client(2), '/a', { permits: 2 })
  })
  afterEach(() => ensemble.close())

  for (const [name, take] of Object.entries(locks))
    it(`refuses ${name} and the semaphore beside each other, and grants them in turn`, async () => {
      const permit = await ensemble.run(semaphore.acquire())
      await refused(ensemble.run(take()), 'BAD_ARGUMENTS')
      await ensemble.run(permit.release())
      const lease = await ensemble.run(take())
      await refused(ensemble.run(semaphore.acquire()), 'BAD_ARGUMENTS')
      // Concurrent calls go through the wait queue.
      const both = await ensemble.run(Promise.allSettled([semaphore.tryAcquire(), semaphore.acquire()]))
      expect(both.map(({ status }) => status)).to.deep.equal(['rejected', 'rejected'])
      await ensemble.run(lease!.release())
      await ensemble.run(semaphore.acquire({ permits: 2 }))
    })

  it('K3: grants at most one of two that begin together', async () => {
    const both = await ensemble.run(Promise.allSettled([semaphore.acquire(), new Lock(zk, '/a').acquire()]))
    expect(both.map(({ status }) => status)).to.include('rejected')
  })

  it('grants a lock above or below another recipe', async () => {
    for (const path of ['/b/leases', '/b', '/a/child']) await ensemble.run(new Lock(zk, path).acquire())
    await ensemble.run(semaphore.acquire())
    await ensemble.run(new Lock(zk, '/').acquire())
  })
})
