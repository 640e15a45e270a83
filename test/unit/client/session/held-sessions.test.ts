import { expect } from 'chai'
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'

describe('the time until which a session is held', () => {
  let ensemble: Ensemble
  afterEach(() => ensemble.close())

  it('advances while the session lives, and stays less than a timeout ahead', async () => {
    ensemble = await openEnsemble(3)
    const { clock, session } = internalsOf(await ensemble.client(1, { sessionTimeoutMs: 5000 }))
    for (let seconds = 0; seconds < 20; seconds++) {
      const ahead = session!.heldUntil - clock.now()
      expect(ahead).to.be.within(2000, 4950)
      await ensemble.advance(1000)
    }
  })

  it('S12: does not advance while the peer is cut off, and passes before the leader ends the session', async () => {
    ensemble = await openEnsemble(3)
    const leader = ensemble.leader()!
    const cutOff = leader === 1 ? 2 : 1
    const [zk, other] = [await ensemble.client(cutOff, { sessionTimeoutMs: 5000 }), await ensemble.client(leader)]
    await zk.create('/mine', undefined, { ephemeral: true })
    const { clock, session } = internalsOf(zk)
    const ends: string[] = []
    session!.onEnd(error => ends.push(`${error.code} ${session!.heldUntil <= clock.now()}`))
    ensemble.partition([[cutOff], [1, 2, 3].filter(id => id !== cutOff)])
    await ensemble.advance(1000)
    const { heldUntil } = session!
    await ensemble.advance(500)
    expect(session!.heldUntil).to.equal(heldUntil)
    await ensemble.until(() => ends.length > 0)
    expect(ends).to.deep.equal(['SESSION_EXPIRED true'])
    expect(clock.now()).to.be.within(heldUntil, heldUntil + 50)
    expect(await other.exists('/mine')).to.not.equal(undefined)
    expect(internalsOf(zk).session).to.equal(undefined)
  })
})
