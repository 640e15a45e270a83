/** The setup of the client's tests: an ensemble, a channel and a client on virtual time. */
import { expect } from 'chai'
import { type Client, openClient } from '../../../lib/client/client.ts'
import type { ClientOptions } from '../../../lib/client/values/client-options.ts'
import { text } from '../../../lib/client/values/codec.ts'
import { FakeChannel, FakeEnsemble } from '../../support/fake-channel.ts'
import { settled, VirtualClock } from '../../support/virtual-clock.ts'

/** A fixed value in the middle of the range, so that jitter is not random. */
export const steady = { uint32: () => 2 ** 31 }

export interface World {
  readonly clock: VirtualClock
  readonly ensemble: FakeEnsemble
  readonly channel: FakeChannel
  readonly zk: Client<string>
}

export async function world(options: ClientOptions<string> = {}): Promise<World> {
  const clock = new VirtualClock()
  const ensemble = new FakeEnsemble()
  const channel = new FakeChannel(ensemble, clock)
  const zk = await openClient<string>(channel, { codec: text, ...options }, steady)
  return { clock, ensemble, channel, zk }
}

/** Closes the client, whatever the test has left of its channel, and checks that no timer is left. */
export async function closeWorld({ channel, clock, zk }: World): Promise<void> {
  channel.script = () => undefined
  channel.release()
  await Promise.all([zk.close(), clock.advance(60_000)])
  expect(clock.pending, 'R3: timers left after close').to.equal(0)
}

/** R1: makes a test fail if a rejected promise has no handler. Call it in a `describe`. */
export function failOnUnhandledRejections(): void {
  const unhandled: unknown[] = []
  const listener = (reason: unknown): void => {
    unhandled.push(reason)
  }
  before(() => process.on('unhandledRejection', listener))
  afterEach(async () => {
    await settled()
    const seen = unhandled.splice(0)
    expect(seen, 'unhandled rejections').to.deep.equal([])
  })
  after(() => process.off('unhandledRejection', listener))
}
