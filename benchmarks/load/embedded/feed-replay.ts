/** A change feed inside a member that resumes from an old token: how fast does it catch up from the log? */
import { filter, firstValueFrom } from 'rxjs'
import type { Client, Peer } from '../../../lib/index.js'

const ROOT = '/replayed'
const KEYS = 1000
const BYTES = 100

export interface FeedReplay {
  readonly kind: 'feed replay'
  readonly changes: number
}

/** Changes a second, from the subscription to the last record. */
export async function feedReplay(peer: Peer, { changes }: FeedReplay): Promise<number> {
  await using client = await peer.client()
  await client.create(ROOT, undefined, { ifMissing: true })
  const { token } = await firstValueFrom(client.changes$(ROOT))
  const last = await write(client, changes)
  const begun = performance.now()
  await firstValueFrom(client.changes$(ROOT, { since: token }).pipe(filter(({ zxid }) => zxid === last)))
  return (changes * 1000) / (performance.now() - begun)
}

/** Writes one value a transaction. Resolves with the last one. */
async function write(client: Client, changes: number): Promise<bigint> {
  const data = new Uint8Array(BYTES).fill(120)
  let next = 0
  let last = 0n
  const lane = async (): Promise<void> => {
    while (next < changes) {
      const { mzxid } = await client.set(`${ROOT}/${next++ % KEYS}`, data, { upsert: true })
      if (mzxid > last) last = mzxid
    }
  }
  await Promise.all(Array.from({ length: 512 }, lane))
  return last
}
