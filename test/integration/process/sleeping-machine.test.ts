/** A leader's machine is suspended. Its monotonic clock and its timers pause while the other peers continue. */
import { expect } from 'chai'
import type { Client } from '../../../lib/index.js'
import { text } from '../../../lib/index.js'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.js'
import { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.js'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.js'

const SESSION_MS = 4000

describe('a machine that sleeps', () => {
  let time: VirtualTime
  let ensemble: VirtualEnsemble
  let leader: VirtualPeer
  let own: Client<string>
  let other: Client<string>

  const until = async (holds: () => boolean): Promise<void> => {
    expect(await time.run(time.now() + 60_000, holds), `${holds}`).to.equal(true)
  }
  /** Lets time pass until a call has settled. Returns its value, or the code of its error. */
  const of = async <T>(call: Promise<T>): Promise<T | string> => {
    let outcome: { value: T | string } | undefined
    call.then(
      value => {
        outcome = { value }
      },
      error => {
        outcome = { value: error.code }
      },
    )
    await until(() => outcome !== undefined)
    return outcome!.value
  }
  const pass = (ms: number): Promise<boolean> => time.run(time.now() + ms)
  const cut = (isCut: boolean): void => {
    for (const { id } of ensemble.peers.values()) {
      if (id === leader.id) continue
      for (const [from, to] of [
        [id, leader.id],
        [leader.id, id],
      ] as const)
        isCut ? ensemble.network.block(from, to) : ensemble.network.unblock(from, to)
    }
  }

  beforeEach(async () => {
    time = new VirtualTime()
    const options = { voters: 3, observers: 0, networkMs: 1, diskMs: 1, splitProbability: 0, peer: { tickMs: 200 } }
    ensemble = new VirtualEnsemble({ timeline: time, seed: 1, ...options, pace: () => ({ sleeps: true }) })
    const opening = [...ensemble.peers.values()].map(peer => peer.start())
    await of(Promise.all(opening))
    await until(() => ensemble.running.every(({ opened }) => opened!.status.serving))
    leader = ensemble.running.find(({ opened }) => opened!.status.role === 'leading')!
    const follower = ensemble.running.find(peer => peer !== leader)!
    own = (await of(leader.opened!.client({ codec: text, sessionTimeoutMs: SESSION_MS }))) as Client<string>
    other = (await of(follower.opened!.client({ codec: text, sessionTimeoutMs: SESSION_MS }))) as Client<string>
    await of(own.create('/lock', 'mine', { ephemeral: true }))
  })
  afterEach(async () => {
    cut(false)
    for (const peer of ensemble.running) await of(peer.close())
    await pass(60_000)
    expect(time.pending, 'events left').to.equal(0)
  })

  it('C14, C16: treats sessions that expired meanwhile as ended, before any message from the others', async () => {
    const states: string[] = []
    own.state$.subscribe(state => states.push(state))
    leader.process!.sleep()
    cut(true)
    await pass(60_000)
    expect(await of(other.exists('/lock'))).to.equal(undefined)
    expect(await of(other.create('/lock', 'of another'))).to.equal('/lock')
    leader.process!.resume()
    // The first call after the sleep, before any timer has fired.
    expect(await of(own.get('/lock'))).to.equal('SESSION_EXPIRED')
    expect(states).to.deep.equal(['connected', 'expired'])
    expect(leader.opened!.status.serving).to.equal(false)
  })
  it('C7: reports writes that were issued after the expiry as not applied', async () => {
    const follower = ensemble.running.find(peer => peer !== leader)!
    follower.process!.sleep()
    await pass(60_000)
    follower.process!.resume()
    const outcomes: string[] = []
    for (const value of ['a', 'b'])
      other.set('/lock', value).catch(({ code, outcome }) => outcomes.push(`${code} ${outcome}`))
    await until(() => outcomes.length === 2)
    expect(outcomes).to.deep.equal(['SESSION_EXPIRED not-applied', 'SESSION_EXPIRED not-applied'])
  })
  it('C16: reports the expiry promptly, without a call', async () => {
    const states: string[] = []
    own.state$.subscribe(state => states.push(state))
    leader.process!.sleep()
    cut(true)
    await pass(60_000)
    leader.process!.resume()
    await pass(250)
    expect(states).to.deep.equal(['connected', 'expired'])
    expect(leader.opened!.status.serving).to.equal(false)
  })
  it('S2: keeps its session after a short sleep', async () => {
    leader.process!.sleep()
    await pass(SESSION_MS / 4)
    leader.process!.resume()
    await pass(2 * SESSION_MS)
    expect(((await of(own.get('/lock'))) as { value: string }).value).to.equal('mine')
  })

  it('S2: as a standalone peer, keeps every session after any sleep', async () => {
    const alone = new VirtualEnsemble({
      timeline: time,
      seed: 1,
      voters: 1,
      observers: 0,
      networkMs: 1,
      diskMs: 1,
      splitProbability: 0,
      pace: () => ({ sleeps: true }),
    })
    const [peer] = [...alone.peers.values()]
    await of(peer!.start())
    const client = (await of(peer!.opened!.client({ codec: text, sessionTimeoutMs: SESSION_MS }))) as Client<string>
    await of(client.create('/lock', 'mine', { ephemeral: true }))
    const states: string[] = []
    client.state$.subscribe(state => states.push(state))
    for (let night = 0; night < 2; night++) {
      peer!.process!.sleep()
      await pass(10 * SESSION_MS)
      peer!.process!.resume()
      expect(((await of(client.get('/lock'))) as { value: string }).value).to.equal('mine')
      await pass(2 * SESSION_MS)
    }
    expect(states).to.deep.equal(['connected'])
    await of(peer!.close())
  })
})
