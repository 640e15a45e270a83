/**
 * The clocks of a session's owner and of the leader drift apart by 1 %, as much as a lease allows for. The owner still
 * gives up its session before the leader ends it.
 */
import { expect } from 'chai'
import type { Client } from '../../../lib/index.ts'
import { type Member, StallingEnsemble } from '../../support/peers/stalling-ensemble.ts'

/** 1 % of it is longer than a tick, by which the leader rounds its deadlines up. */
const SESSION_MS = 60_000
const DRIFT = 0.01

describe('the owner of a session whose clock is 1 % slower than the leader’s', () => {
  let ensemble: StallingEnsemble
  let owner: Member
  let leader: Member
  let zk: Client

  const isHeld = () => ensemble.holdsSession(owner, zk)
  const hasEnded = () => !ensemble.hasSession(leader, zk)

  beforeEach(async () => {
    ensemble = await StallingEnsemble.open({
      networkMs: 0.1,
      diskMs: 0.1,
      peer: { tickMs: 200, sessionTimeoutMaxMs: SESSION_MS },
      pace: id => ({ sleeps: true, rate: id === 1 ? 1 - DRIFT : 1 }),
    })
    owner = ensemble.members[0]!
    leader = ensemble.inRole('leading')[0]!
    expect(leader).to.not.equal(owner)
    zk = await ensemble.run(owner.opened!.client({ sessionTimeoutMs: SESSION_MS }))
    await ensemble.advance(SESSION_MS)
    ensemble.cutOff(owner)
  })
  afterEach(() => ensemble.close())

  it('S12, C16: gives it up first', async () => {
    await ensemble.until(() => !isHeld(), 3 * SESSION_MS)
    expect(hasEnded()).to.equal(false)
    await ensemble.until(hasEnded, 3 * SESSION_MS)
  })

  it('S12, C16: gives it up first, also if its machine has slept meanwhile', async () => {
    owner.process!.sleep()
    await ensemble.advance(SESSION_MS / 2)
    owner.process!.resume()
    await ensemble.until(() => !isHeld(), 3 * SESSION_MS)
    expect(hasEnded()).to.equal(false)
    await ensemble.until(hasEnded, 3 * SESSION_MS)
  })

  it('S12, C16: does not hold it when its machine wakes up after the end', async () => {
    owner.process!.sleep()
    await ensemble.until(hasEnded, 3 * SESSION_MS)
    owner.process!.resume()
    expect(isHeld()).to.equal(false)
  })
})
