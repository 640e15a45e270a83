/** S14 on virtual time: the roles, and the ways in which a process ends. No session expires by itself here. */
import { expect } from 'chai'
import type { PeerOptions } from '../../../lib/index.ts'
import { Lock } from '../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'

const HOUR = { sessionTimeoutMs: 3_600_000 }

describe('S14: the sessions of a former process', () => {
  let ensemble: Awaited<ReturnType<typeof openEnsemble>>
  afterEach(() => ensemble.close())

  const lockAt = async (id: number, path = '/lock') => new Lock(await ensemble.client(id, HOUR), path).tryAcquire()

  async function open(peer: Partial<PeerOptions> = {}): Promise<{ leader: number; follower: number }> {
    ensemble = await openEnsemble(3, { seed: 1, peer: { sessionTimeoutMaxMs: HOUR.sessionTimeoutMs, ...peer } })
    const leader = ensemble.leader()!
    return { leader, follower: (leader % 3) + 1 }
  }

  for (const role of ['leader', 'follower'] as const)
    it(`end when a ${role} is back, and not before`, async () => {
      const id = (await open())[role]
      const other = (id % 3) + 1
      await lockAt(id)
      ensemble.kill(id)
      expect(await lockAt(other)).to.equal(undefined)
      await ensemble.restart(id)
      expect(await lockAt(id)).to.not.equal(undefined)
    })

  it('end if they began as local ones', async () => {
    const { follower } = await open({ localSessionsEnabled: true, localSessionsUpgradingEnabled: true })
    await lockAt(follower)
    ensemble.kill(follower)
    await ensemble.restart(follower)
    expect(await lockAt(follower)).to.not.equal(undefined)
  })

  it('end if the peer was closed without a quorum, and if the next process died before it had one', async () => {
    await open()
    await lockAt(1)
    for (const id of [2, 3]) ensemble.kill(id)
    await ensemble.peers.get(1)!.close()
    await ensemble.restart(1)
    ensemble.kill(1)
    for (const id of [1, 2, 3]) await ensemble.restart(id)
    expect(await lockAt(1)).to.not.equal(undefined)
  })

  it('are told from those of the present process, also under a later leader', async () => {
    const { leader, follower } = await open()
    await lockAt(follower)
    ensemble.kill(follower)
    await ensemble.restart(follower)
    const lease = await lockAt(follower)
    ensemble.kill(leader)
    expect(await lockAt(follower)).to.equal(undefined)
    expect(lease!.signal.aborted).to.equal(false)
  })
})
