/**
 * A holder's process stalls for longer than its session timeout. Afterwards the signal of its lease aborts before the
 * application can rely on the grant, even if the application only listens.
 */
import { expect } from 'chai'
import type { Client } from '../../../lib/index.js'
import { type Lease, Lock } from '../../../lib/recipes/index.js'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.js'
import { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.js'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.js'

describe('a lease whose holder has stalled', () => {
  let time: VirtualTime
  let ensemble: VirtualEnsemble
  let holder: VirtualPeer
  let zk: Client
  let lease: Lease
  let reported: boolean

  const of = async <T>(call: Promise<T>): Promise<T> => {
    let over = false
    const settle = (): void => {
      over = true
    }
    call.then(settle, settle)
    expect(await time.run(time.now() + 60_000, () => over)).to.equal(true)
    return call
  }
  const pass = (ms: number): Promise<boolean> => time.run(time.now() + ms)

  beforeEach(async () => {
    time = new VirtualTime()
    const options = { voters: 3, observers: 0, networkMs: 1, diskMs: 1, splitProbability: 0 }
    ensemble = new VirtualEnsemble({ timeline: time, seed: 1, ...options, pace: () => ({ sleeps: true }) })
    await of(Promise.all([...ensemble.peers.values()].map(peer => peer.start())))
    await time.run(time.now() + 60_000, () => ensemble.running.every(({ opened }) => opened!.status.serving))
    holder = ensemble.running.find(({ opened }) => opened!.status.role === 'following')!
    zk = await of(holder.opened!.client({ sessionTimeoutMs: 4000 }))
    lease = await of(new Lock(zk, '/lock').acquire())
    reported = false
    lease.signal.addEventListener('abort', () => {
      reported = true
    })
  })
  afterEach(async () => {
    for (const peer of ensemble.running) await of(peer.close())
    await pass(60_000)
    expect(time.pending, 'events left').to.equal(0)
  })

  it('K2: is lost before any timer of the application that was due 200 ms after the event loop was blocked', async () => {
    // Between two heartbeats.
    await pass(700)
    const seen: boolean[] = []
    for (let ms = 201; ms < 2000; ms += 100) holder.process!.clock.schedule(ms, () => seen.push(reported))
    holder.process!.pause()
    await pass(20_000)
    holder.process!.resume('block')
    await pass(1)
    expect(seen).to.deep.equal(Array(18).fill(true))
  })

  it('K2: is lost once anything has read the clock after a sleep', async () => {
    holder.process!.sleep()
    await pass(20_000)
    holder.process!.resume()
    zk.exists('/lock').catch(() => undefined)
    await Promise.resolve()
    expect(reported).to.equal(true)
  })
})
