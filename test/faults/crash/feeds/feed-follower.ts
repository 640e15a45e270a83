/**
 * The process of the feed test: a peer, writers, and a subscriber of `changes$` that keeps a journal.
 * A record counts as processed when its line is in the journal. The subscriber resumes from the last line's token.
 */
import { openSync, writeSync } from 'node:fs'
import { filter, firstValueFrom, ReplaySubject } from 'rxjs'
import { type ChangeRecord, type Client, op, Peer } from '../../../../lib/index.ts'
import { FaultRandom } from '../../fault-random.ts'
import { plan, report, takeOrders } from '../../harness/parent.mjs'
import { journalLine, lastToken } from './feed-journal.ts'

export interface FollowerConfig {
  readonly dataDir: string
  readonly journal: string
  readonly seed: number
}

const WRITERS = 3
const { dataDir, journal, seed } = plan as FollowerConfig
let isOver = false

const peer = await Peer.open({ id: 1, dataDir, tickMs: 100, checkpointLogBytes: 64 * 1024, logBytesKept: 2 ** 30 })
const zk = await peer.client()
await zk.create('/feed', new Uint8Array(0), { ifMissing: true })

const since = lastToken(journal)
const file = openSync(journal, 'a')
const received = new ReplaySubject<bigint>(1)
zk.changes$('/feed', { since }).subscribe({
  next: (record: ChangeRecord<Uint8Array>) => {
    writeSync(file, journalLine(record))
    received.next(record.zxid)
    void report('received')
  },
  error: error => {
    throw error
  },
})
const writing = Promise.all(
  Array.from({ length: WRITERS }, (_, writer) => write(new FaultRandom(seed, `writer ${writer}`))),
)
export type Orders = { finish: typeof finish }
takeOrders({ finish })

async function write(random: FaultRandom): Promise<void> {
  let owner: Client | undefined
  while (!isOver) {
    const path = `/feed/${random.integer(0, 9)}`
    const value = () => Uint8Array.from({ length: random.integer(0, 700) }, () => random.integer(0, 255))
    owner ??= await peer.client()
    const what = random.weighted({ create: 3, own: 2, set: 8, multi: 2, delete: 2, elsewhere: 2, leave: 1 })
    const made = {
      create: () => zk.create(path, value()),
      own: () => owner!.create(`${path}-own`, value(), { ephemeral: true }),
      set: () => zk.set(path, value()),
      multi: () => zk.multi([op.set(path, value()), op.create(`${path}/a`, value()), op.set(path, value())]),
      delete: () => zk.delete(path, { recursive: true }),
      elsewhere: () => zk.create('/elsewhere', value(), { sequential: true }),
      leave: async () => {
        await owner!.close()
        owner = undefined
      },
    }[what]()
    // Writers conflict: the znode is missing, or exists already.
    await made.catch(() => undefined)
  }
  await owner?.close()
}

async function finish(): Promise<void> {
  isOver = true
  await writing
  const { mzxid } = await zk.set('/feed', new Uint8Array([0]))
  await firstValueFrom(received.pipe(filter(zxid => zxid === mzxid)))
  await peer.close()
  // The process must end by itself.
  process.channel!.unref()
}
