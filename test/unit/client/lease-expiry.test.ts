import { expect } from 'chai'
import type { Channel } from '../../../lib/client/channel/channel.ts'
import { openClient } from '../../../lib/client/client.ts'
import type { ClientOptions } from '../../../lib/client/values/client-options.ts'
import { FakeChannel, FakeEnsemble } from '../../support/fake-channel.ts'
import { record } from '../../support/peers/observations.ts'
import { refused } from '../../support/refusal.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'
import { failOnUnhandledRejections, steady } from './world.ts'

const LEASE_MS = 3000

/** A client whose attachment has just been cut, with LEASE_MS left of its lease. */
async function cutClient(isAnswered: boolean, options: ClientOptions = {}, expiresWithLease = true) {
  const clock = new VirtualClock()
  const fake = new FakeChannel(new FakeEnsemble(), clock)
  const channel: Channel = {
    clock,
    dataBytesMax: fake.dataBytesMax,
    expiresWithLease,
    attach(attachOptions, receiver) {
      const attachment = fake.attach(attachOptions, receiver)
      const until = clock.now() + LEASE_MS
      return { send: (...call) => attachment.send(...call), detach: () => attachment.detach(), heldUntil: () => until }
    },
  }
  const zk = await openClient(channel, options, steady)
  const states = record(zk.state$).values
  fake.deaf = !isAnswered
  fake.cut()
  const close = async () => {
    await Promise.all([zk.close(), clock.advance(60_000)])
    expect(clock.pending, 'R3: timers left after close').to.equal(0)
  }
  return { clock, fake, zk, states, close }
}

describe('a client between two attachments', () => {
  failOnUnhandledRejections()

  it('C16: is notified of the expiry when its lease ends, though no replica answers', async () => {
    const { clock, zk, states, close } = await cutClient(false)
    await clock.advance(1)
    const waiting = refused(zk.get('/a', { timeout: 60_000 }), 'SESSION_EXPIRED', 'not-applied')
    await clock.advance(LEASE_MS - 2)
    expect(states.at(-1)).to.equal('connecting')
    await clock.advance(1)
    expect(states.at(-1)).to.equal('expired')
    await waiting
    await close()
  })

  it('keeps its session if it is attached again in time', async () => {
    const { clock, states, close } = await cutClient(true)
    await clock.advance(2 * LEASE_MS)
    expect(states).to.deep.equal(['connected', 'connecting', 'connected'])
    await close()
  })

  it('continues with the next session if it renews', async () => {
    const { clock, fake, zk, states, close } = await cutClient(false, { onExpiry: 'renew' })
    const former = zk.session.id
    await clock.advance(LEASE_MS - 1)
    fake.deaf = false
    await clock.advance(LEASE_MS)
    expect([states.at(-1), zk.session.id === former]).to.deep.equal(['connected', false])
    await close()
  })

  it('leaves the expiry to a channel that has other rules', async () => {
    const { clock, states, close } = await cutClient(false, {}, false)
    await clock.advance(2 * LEASE_MS)
    expect(states.at(-1)).to.equal('connecting')
    await close()
  })
})
