/**
 * Reads LevelDB entries in slices of up to 1000 entries or 1 MiB, and prefetches the next slice.
 * A caller that works on a slice for long must yield to other work (time-slice.ts).
 */
import type { Database } from './database.js'
import type { KeyRange } from './keys.js'

const SLICE_ENTRIES = 1000
const READING = { highWaterMarkBytes: 1 << 20, fillCache: false } as const

export type TreeSnapshot = ReturnType<Database['snapshot']>

/** With `snapshot`, later writes are not seen. */
export async function* valuesOf(
  database: Database,
  range: KeyRange,
  snapshot?: TreeSnapshot,
): AsyncGenerator<readonly Buffer[], void, undefined> {
  const values = database.values({ ...range, ...READING, ...(snapshot === undefined ? {} : { snapshot }) })
  yield* slicesOf(values)
}

export async function* entriesOf(
  database: Database,
  range: KeyRange,
  snapshot?: TreeSnapshot,
): AsyncGenerator<readonly (readonly [key: Buffer, value: Buffer])[], void, undefined> {
  const entries = database.iterator({ ...range, ...READING, ...(snapshot === undefined ? {} : { snapshot }) })
  yield* slicesOf(entries as unknown as Slices<readonly [Buffer, Buffer]>)
}

export interface Slices<T> {
  nextv(size: number): Promise<T[]>
  close(): Promise<void>
}

async function* slicesOf<T>(values: Slices<T>): AsyncGenerator<readonly T[], void, undefined> {
  try {
    for (let reading = values.nextv(SLICE_ENTRIES); ; ) {
      const slice = await reading
      if (slice.length === 0) return
      reading = values.nextv(SLICE_ENTRIES)
      // If the caller stops here, this read fails because the iterator is closed. Ignore that.
      reading.catch(() => {})
      yield slice
    }
  } finally {
    await values.close()
  }
}

/** As `entriesOf`, one entry at a time. */
export async function* eachEntry(database: Database, range: KeyRange): AsyncGenerator<readonly [Buffer, Buffer]> {
  for await (const slice of entriesOf(database, range)) yield* slice
}
