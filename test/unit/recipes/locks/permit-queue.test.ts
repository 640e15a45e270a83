import { expect } from 'chai'
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { NEVER_ABORTS } from '../../../../lib/platform/waits.ts'
import { createContender } from '../../../../lib/recipes/lease/contender.ts'
import type { WaitQueue } from '../../../../lib/recipes/lease/wait-queue.ts'
import { LOCK } from '../../../../lib/recipes/locks/lock.ts'
import { labelOf, PermitQueue, type Reached } from '../../../../lib/recipes/locks/permit-queue.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'

/** The waiters of one session, at a semaphore with two of its three permits free. */
async function lineUp(ensemble: Ensemble, ...wanted: number[]) {
  const zk = await ensemble.client()
  await zk.create('/s/leases/held', undefined, { parents: true })
  const layout = { queue: { path: '/s/locks', labels: [LOCK] } as unknown as WaitQueue, leases: '/s/leases', total: 3 }
  const queue = new PermitQueue(zk, internalsOf(zk).session!, layout, NEVER_ABORTS)
  const contenders = await Promise.all(
    wanted.map(count => createContender(zk, '/s/locks', labelOf(count), '', NEVER_ABORTS, undefined)),
  )
  const reached = wanted.map((): Reached | 'waits' => 'waits')
  for (const [at, contender] of contenders.entries())
    queue.wait({ ...contender, isAlone: false }, NEVER_ABORTS).then(
      result => reached.splice(at, 1, result),
      () => undefined,
    )
  await ensemble.advance(100)
  return { zk, queue, contenders, reached }
}

describe('the waiters of one session for permits', () => {
  it('count with all the permits that they want', async () => {
    for (const wanted of [
      [2, 1],
      [1, 2],
    ]) {
      await using ensemble = await openEnsemble(1, { seed: 1 })
      expect((await lineUp(ensemble, ...wanted)).reached).to.deep.equal(['served', 'waits'])
    }
  })

  it('do not overtake the first one, even if the permits suffice for both', async () => {
    await using ensemble = await openEnsemble(1, { seed: 1 })
    const { zk, queue, contenders, reached } = await lineUp(ensemble, 2, 2, 1)
    await zk.create('/s/leases/other')
    await contenders[0]!.leave()
    await ensemble.advance(100)
    for (const name of ['held', 'other']) await zk.delete(`/s/leases/${name}`)
    queue.wake()
    await ensemble.advance(100)
    expect(reached).to.deep.equal(['served', 'first', 'waits'])
    await contenders[1]!.leave()
    await ensemble.advance(100)
    expect(reached[2]).to.equal('served')
  })
})
