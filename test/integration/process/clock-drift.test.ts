/**
 * The clocks of a session's owner and of the leader drift apart by 1 %, as much as a lease allows for. The owner still
 * gives up its session before the leader ends it.
 */
import { expect } from 'chai'
import { internalsOf } from '../../../lib/client/session/client-internals.js'
import type { Client } from '../../../lib/index.js'
import { sessionIdFromBigint } from '../../../lib/model/ids.js'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.js'
import { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.js'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.js'

/** 1 % of it is longer than a tick, by which the leader rounds its deadlines up. */
const SESSION_MS = 60_000
const DRIFT = 0.01

describe('the owner of a session whose clock is 1 % slower than the leader’s', () => {
  let time: VirtualTime
  let ensemble: VirtualEnsemble
  let owner: VirtualPeer
  let leader: VirtualPeer
  let zk: Client

  const until = async (holds: () => boolean): Promise<void> => {
    expect(await time.run(time.now() + 3 * SESSION_MS, holds), `${holds}`).to.equal(true)
  }
  const settles = async <T>(call: Promise<T>): Promise<T> => {
    let isSettled = false
    const settled = (): void => {
      isSettled = true
    }
    call.then(settled, settled)
    await until(() => isSettled)
    return call
  }
  const cutOff = (): void => {
    for (const id of ensemble.voters) {
      if (id === owner.id) continue
      ensemble.network.block(id, owner.id)
      ensemble.network.block(owner.id, id)
    }
  }
  /** Whether the application would still rely on its session, by its own clock. */
  const isHeld = (): boolean => internalsOf(zk).session !== undefined && heldUntil() > owner.process!.clock.now()
  const heldUntil = (): number => internalsOf(zk).session!.heldUntil
  const hasEnded = (): boolean => !leader.host!.core.replica.sessions.has(sessionIdFromBigint(zk.session.id))

  beforeEach(async () => {
    time = new VirtualTime()
    ensemble = new VirtualEnsemble({
      timeline: time,
      seed: 1,
      voters: 3,
      networkMs: 0.1,
      diskMs: 0.1,
      peer: { tickMs: 200, sessionTimeoutMaxMs: SESSION_MS },
      pace: id => ({ sleeps: true, rate: id === 1 ? 1 - DRIFT : 1 }),
    })
    await settles(Promise.all([...ensemble.peers.values()].map(peer => peer.start())))
    await until(() => ensemble.running.every(({ opened }) => opened!.status.serving))
    owner = [...ensemble.peers.values()][0]!
    leader = ensemble.running.find(({ opened }) => opened!.status.role === 'leading')!
    expect(leader).to.not.equal(owner)
    zk = await settles(owner.opened!.client({ sessionTimeoutMs: SESSION_MS }))
    await time.run(time.now() + SESSION_MS)
    cutOff()
  })
  afterEach(async () => {
    for (const id of ensemble.voters) {
      ensemble.network.unblock(id, owner.id)
      ensemble.network.unblock(owner.id, id)
    }
    for (const peer of ensemble.running) await settles(peer.close())
    await time.run(time.now() + 60_000)
    expect(time.pending, 'events left').to.equal(0)
  })

  it('S12, C16: gives it up first', async () => {
    await until(() => !isHeld())
    expect(hasEnded()).to.equal(false)
    await until(hasEnded)
  })

  it('S12, C16: gives it up first, also if its machine has slept meanwhile', async () => {
    owner.process!.sleep()
    await time.run(time.now() + SESSION_MS / 2)
    owner.process!.resume()
    await until(() => !isHeld())
    expect(hasEnded()).to.equal(false)
    await until(hasEnded)
  })

  it('S12, C16: does not hold it when its machine wakes up after the end', async () => {
    owner.process!.sleep()
    await until(hasEnded)
    owner.process!.resume()
    expect(isHeld()).to.equal(false)
  })
})
