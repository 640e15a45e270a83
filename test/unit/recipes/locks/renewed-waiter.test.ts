import { expect } from 'chai'
import { type Lease, Lock } from '../../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'

describe('the waiter of a lock whose client renews its session', () => {
  it('K3: joins the queue again, and gets the lock only after the holder', async () => {
    await using ensemble = await openEnsemble(3, { seed: 1, peer: { tickMs: 200 } })
    const leader = ensemble.leader()!
    const follower = (leader % 3) + 1
    const other = await ensemble.client(leader)
    const zk = await ensemble.client(follower, { onExpiry: 'renew', sessionTimeoutMs: 1000 })
    const holder = await new Lock(other, '/lock').acquire()
    let lease: Lease | undefined
    const waiting = new Lock(zk, '/lock').acquire().then(granted => (lease = granted))
    await ensemble.advance(200)
    const [session, before] = [zk.session.id, await other.getChildren('/lock')]
    expect(before).to.have.length(2)

    ensemble.partition([[1, 2, 3].filter(id => id !== follower)])
    await ensemble.advance(3000)
    ensemble.heal()
    await ensemble.advance(3000)
    expect(zk.session.id).to.not.equal(session)
    expect(await other.getChildren('/lock'))
      .to.have.length(2)
      .and.not.have.members(before)
    expect(lease).to.equal(undefined)

    await holder.release()
    const { path, fence } = await ensemble.run(waiting)
    expect(await zk.getEphemerals()).to.deep.equal([path])
    expect(fence > holder.fence).to.equal(true)
  })
})
