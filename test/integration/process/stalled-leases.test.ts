/**
 * A holder's process stalls for longer than its session timeout. Afterwards the signal of its lease aborts before the
 * application can rely on the grant, even if the application only listens.
 */
import { expect } from 'chai'
import type { Client } from '../../../lib/index.ts'
import { type Lease, Lock } from '../../../lib/recipes/index.ts'
import { type Member, StallingEnsemble } from '../../support/peers/stalling-ensemble.ts'

describe('a lease whose holder has stalled', () => {
  let ensemble: StallingEnsemble
  let holder: Member
  let zk: Client
  let lease: Lease
  let reported: boolean

  beforeEach(async () => {
    ensemble = await StallingEnsemble.open()
    holder = ensemble.inRole('following')[0]!
    zk = await ensemble.run(holder.opened!.client({ sessionTimeoutMs: 4000 }))
    lease = await ensemble.run(new Lock(zk, '/lock').acquire())
    reported = false
    lease.signal.addEventListener('abort', () => {
      reported = true
    })
  })
  afterEach(() => ensemble.close())

  it('K2: is lost before any timer of the application that was due 200 ms after the event loop was blocked', async () => {
    // Between two heartbeats.
    await ensemble.advance(700)
    const seen: boolean[] = []
    for (let ms = 201; ms < 2000; ms += 100) holder.process!.clock.schedule(ms, () => seen.push(reported))
    holder.process!.pause()
    await ensemble.advance(20_000)
    holder.process!.resume('block')
    await ensemble.advance(1)
    expect(seen).to.deep.equal(Array(18).fill(true))
  })

  it('K2: is lost once anything has read the clock after a sleep', async () => {
    holder.process!.sleep()
    await ensemble.advance(20_000)
    holder.process!.resume()
    zk.exists('/lock').catch(() => undefined)
    await Promise.resolve()
    expect(reported).to.equal(true)
  })
})
