/** How soon is an acknowledged write seen on the other servers? A reader on each polls until it sees the write. */
import { distribution } from '../statistics.ts'
import { create, get, NODE_EXISTS, set, sync } from './requests.ts'
import { Session } from './session.ts'

const PATH = '/seen'

export interface Visibility {
  readonly kind: 'visibility'
  readonly hosts: readonly string[]
  readonly writes: number
}

/** Milliseconds from the acknowledgement until all other servers show the write, at `QUANTILES`. */
export async function visibility({ hosts, writes }: Visibility): Promise<readonly number[]> {
  const [writer, ...readers] = await Promise.all(hosts.map(host => Session.open(host)))
  await writer!.call(create(PATH, Buffer.alloc(4)), NODE_EXISTS)
  await Promise.all(readers.map(reader => reader.call(sync(PATH))))
  const read = get(PATH)
  const waits: number[] = []
  for (let write = 1; write <= writes; write++) {
    const data = Buffer.alloc(4)
    data.writeInt32BE(write)
    await writer!.call(set(PATH, data))
    const acknowledged = performance.now()
    await Promise.all(readers.map(reader => untilSeen(reader, read, write)))
    waits.push(performance.now() - acknowledged)
  }
  await Promise.all([writer!, ...readers].map(session => session.close()))
  return distribution(waits)
}

/** The body of an answer is the data's length, then the data. */
async function untilSeen(reader: Session, read: Buffer, write: number): Promise<void> {
  while ((await reader.call(read)).readInt32BE(4) !== write) {
    // The next answer shows it.
  }
}
