/** A leader's machine is suspended. Its monotonic clock and its timers pause while the other peers continue. */
import { expect } from 'chai'
import type { Client } from '../../../lib/index.ts'
import { text } from '../../../lib/index.ts'
import { type Member, StallingEnsemble } from '../../support/peers/stalling-ensemble.ts'
import { refused } from '../../support/refusal.ts'

const SESSION_MS = 4000

describe('a machine that sleeps', () => {
  let ensemble: StallingEnsemble
  let leader: Member
  let own: Client<string>
  let other: Client<string>

  const clientOf = ({ opened }: Member) => ensemble.run(opened!.client({ codec: text, sessionTimeoutMs: SESSION_MS }))

  beforeEach(async () => {
    ensemble = await StallingEnsemble.open({ peer: { tickMs: 200 } })
    leader = ensemble.inRole('leading')[0]!
    own = await clientOf(leader)
    other = await clientOf(ensemble.inRole('following')[0]!)
    await ensemble.run(own.create('/lock', 'mine', { ephemeral: true }))
  })
  afterEach(() => ensemble.close())

  it('C14, C16: treats sessions that expired meanwhile as ended, before any message from the others', async () => {
    const states: string[] = []
    own.state$.subscribe(state => states.push(state))
    leader.process!.sleep()
    ensemble.cutOff(leader)
    await ensemble.advance(60_000)
    expect(await ensemble.run(other.exists('/lock'))).to.equal(undefined)
    expect(await ensemble.run(other.create('/lock', 'of another'))).to.equal('/lock')
    leader.process!.resume()
    // The first call after the sleep, before any timer has fired.
    await refused(ensemble.run(own.get('/lock')), 'SESSION_EXPIRED')
    expect(states).to.deep.equal(['connected', 'expired'])
    expect(leader.opened!.status.serving).to.equal(false)
  })
  it('C7: reports writes that were issued after the expiry as not applied', async () => {
    const follower = ensemble.inRole('following')[0]!
    follower.process!.sleep()
    await ensemble.advance(60_000)
    follower.process!.resume()
    const outcomes: string[] = []
    for (const value of ['a', 'b'])
      other.set('/lock', value).catch(({ code, outcome }) => outcomes.push(`${code} ${outcome}`))
    await ensemble.until(() => outcomes.length === 2)
    expect(outcomes).to.deep.equal(['SESSION_EXPIRED not-applied', 'SESSION_EXPIRED not-applied'])
  })
  it('C16: reports the expiry promptly, without a call', async () => {
    const states: string[] = []
    own.state$.subscribe(state => states.push(state))
    leader.process!.sleep()
    ensemble.cutOff(leader)
    await ensemble.advance(60_000)
    leader.process!.resume()
    await ensemble.advance(250)
    expect(states).to.deep.equal(['connected', 'expired'])
    expect(leader.opened!.status.serving).to.equal(false)
  })
  it('S2: keeps its session after a short sleep', async () => {
    leader.process!.sleep()
    await ensemble.advance(SESSION_MS / 4)
    leader.process!.resume()
    await ensemble.advance(2 * SESSION_MS)
    expect((await ensemble.run(own.get('/lock'))).value).to.equal('mine')
  })

  it('S2: as a standalone peer, keeps every session after any sleep', async () => {
    await ensemble.close()
    ensemble = await StallingEnsemble.open({ voters: 1 })
    const peer = ensemble.members[0]!
    const client = await clientOf(peer)
    await ensemble.run(client.create('/lock', 'mine', { ephemeral: true }))
    const states: string[] = []
    client.state$.subscribe(state => states.push(state))
    for (let night = 0; night < 2; night++) {
      peer.process!.sleep()
      await ensemble.advance(10 * SESSION_MS)
      peer.process!.resume()
      expect((await ensemble.run(client.get('/lock'))).value).to.equal('mine')
      await ensemble.advance(2 * SESSION_MS)
    }
    expect(states).to.deep.equal(['connected'])
  })
})
