import { expect } from 'chai'
import type { Client } from '../../../lib/index.ts'
import { text } from '../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'

const SESSION_MS = 4000

describe('a member that renews its session', () => {
  // A pause shorter than the timeout, one after which only the owner has given up the session, and a long one.
  for (const pauseMs of [2000, 4100, 4500, 5000, 6000, 30_000])
    it(`S11: is there again after a pause of ${pauseMs} ms, and stays`, async () => {
      const ensemble = await openEnsemble(3, { seed: 1 })
      const leader = ensemble.leader()!
      const id = leader === 1 ? 2 : 1
      const other = await ensemble.client(leader, { codec: text })
      const zk = await ensemble.client(id, { codec: text, sessionTimeoutMs: SESSION_MS, onExpiry: 'renew' })
      const refusals: string[] = []
      zk.session$.subscribe(session => {
        zk.create('/member', `${session.id}`, { ephemeral: true }).catch(({ code }) => refusals.push(code))
      })
      await ensemble.advance(1000)
      ensemble.pause(id)
      await ensemble.advance(pauseMs)
      ensemble.resume(id)
      for (let seconds = 0; seconds < 20; seconds++) {
        await ensemble.advance(1000)
        expect((await other.get('/member')).value, `${seconds} s later`).to.equal(`${zk.session.id}`)
      }
      expect(refusals).to.deep.equal([])
      await ensemble.close()
    })
})

describe('ten members in one process that has no quorum for an hour', () => {
  let ensemble: Ensemble
  let other: Client<string>
  let members: Client<string>[]
  let shown: string[][]
  const codesOf = async (...calls: Promise<unknown>[]): Promise<string[]> => {
    const settled = Promise.allSettled(calls)
    await ensemble.advance(31_000)
    return (await settled).map(each =>
      each.status === 'rejected' ? `${each.reason.code} ${each.reason.outcome}` : 'ok',
    )
  }
  beforeEach(async () => {
    ensemble = await openEnsemble(3, { seed: 1 })
    const leader = ensemble.leader()!
    const id = leader === 1 ? 2 : 1
    other = await ensemble.client(leader, { codec: text })
    await other.create('/members')
    await other.create('/settings', 'old')
    const opening = Array.from({ length: 10 }, () => ensemble.client(id, { codec: text, onExpiry: 'renew' }))
    members = await Promise.all(opening)
    for (const [index, zk] of members.entries())
      zk.session$.subscribe(session => {
        // A refusal shows in the list of members.
        zk.create(`/members/${index}`, `${session.id}`, { ephemeral: true }).catch(() => undefined)
      })
    shown = members.map(zk => {
      const states: string[] = []
      zk.data$('/settings').subscribe(({ value, stale }) => states.push(stale ? `${value}, stale` : value!))
      return states
    })
    await ensemble.advance(1000)
    ensemble.partition([[id], [1, 2, 3].filter(each => each !== id)])
    await ensemble.advance(3_600_000)
  })
  afterEach(() => ensemble.close())

  it('S11, W10: are all there again, with streams that have continued', async () => {
    expect(await other.getChildren('/members')).to.deep.equal([])
    await other.set('/settings', 'new')
    ensemble.heal()
    await ensemble.advance(10_000)
    expect(await other.getChildren('/members')).to.have.lengthOf(10)
    expect(shown).to.deep.equal(Array(10).fill(['old', 'old, stale', 'new']))
  })

  it('L2: settle their calls in time, and close at once', async () => {
    const [first, second] = members
    expect(await codesOf(first!.get('/settings'), first!.close())).to.deep.equal(['CLOSED not-applied', 'ok'])
    expect(await codesOf(second!.get('/settings'))).to.deep.equal(['CONNECTION_LOSS not-applied'])
    const { clock } = ensemble
    const before = clock.now()
    await second!.close()
    expect(clock.now()).to.equal(before)
  })
})
