/** One change to a znode that many subscribers observe inside one member: how long until the last one has it? */
import type { Peer } from '../../../lib/index.js'

const PATH = '/observed'

export interface Observables {
  readonly kind: 'observables'
  /** Subscriptions to `data$`, all of one client. */
  readonly subscribers: number
  readonly changes: number
}

/** From the call to the last subscriber, in ms, one value a change. */
export async function observables(peer: Peer, { subscribers, changes }: Observables): Promise<readonly number[]> {
  const client = await peer.client()
  const data = new Uint8Array(100)
  await client.create(PATH, data, { ifMissing: true })
  let { version } = await client.set(PATH, data)
  let notified = 0
  let allNotified = () => {}
  const everyone = () =>
    new Promise<void>(resolve => {
      notified = 0
      allNotified = resolve
    })
  const first = everyone()
  const subscriptions = Array.from({ length: subscribers }, () =>
    client.data$(PATH).subscribe(({ stat }) => {
      if (stat?.version !== version) return
      notified++
      if (notified === subscribers) allNotified()
    }),
  )
  await first
  const last: number[] = []
  while (last.length < changes) {
    const done = everyone()
    version++
    const begun = performance.now()
    await Promise.all([done, client.set(PATH, data)])
    last.push(performance.now() - begun)
  }
  for (const subscription of subscriptions) subscription.unsubscribe()
  await client.close()
  return last
}
