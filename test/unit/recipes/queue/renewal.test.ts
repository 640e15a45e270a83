import { expect } from 'chai'
import { Queue } from '../../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'

describe('a queue whose client renews its session', () => {
  it('K7: does not repeat an unanswered put in the next session', async () => {
    // Among five voters, the leader applies the put before the follower can answer.
    await using ensemble = await openEnsemble(5, { peer: { tickMs: 200 } })
    const leader = ensemble.leader()!
    const follower = (leader % 5) + 1
    const zk = await ensemble.client(follower, { onExpiry: 'renew', sessionTimeoutMs: 1000, timeout: 500 })
    const entries = () => ensemble.peers.get(leader)!.view.get('/queue/entries')?.stat.numChildren
    const put = new Queue(zk, '/queue').put(Uint8Array.of(1), { timeout: 60_000 }).catch(error => error)
    await ensemble.until(() => entries() === 1)
    ensemble.partition([[1, 2, 3, 4, 5].filter(id => id !== follower)])
    // The call times out, and the process stalls in the back-off before the retry.
    await ensemble.advance(500)
    ensemble.pause(follower)
    await ensemble.advance(5000)
    ensemble.heal()
    ensemble.resume(follower)
    const result = await ensemble.run(put)
    expect(entries()).to.equal(1)
    expect(result).to.include({ code: 'SESSION_EXPIRED', outcome: 'unknown' })
  })
})
