/**
 * Tries each kind of request that a backup needs, and changes no data. A store may refuse only writes, only new
 * objects, only large ones or only one name, so a read would not tell.
 */
import type { Clock } from '../../../platform/clock.ts'
import { INDEX } from '../../../store/backup-index.ts'
import type { Store } from '../../../store/store.ts'
import { callStore } from '../../../store/store-call.ts'

/** It stands for the parts of a backup, and exists only during a test. */
const PART = 'backup-test'
/** As large as the largest part. */
const BYTES_MAX = 2 * 1024 * 1024

/** Rejects with STORE_FAILED or ABORTED. A write that loses its compare-and-set has reached the store too. */
export async function testStore(
  store: Store,
  clock: Pick<Clock, 'schedule'>,
  bytes: number,
  signal: AbortSignal,
): Promise<void> {
  const limits = { clock, signal }
  const read = (name: string) => callStore(`read "${name}"`, limits, inner => store.read(name, inner))
  const write = (name: string, data: Uint8Array, version: string | undefined) =>
    callStore(`write "${name}"`, limits, inner => store.write(name, data, version, inner))
  await write(
    PART,
    new Uint8Array(Math.min(Math.max(1, bytes), BYTES_MAX, store.maxBytes)),
    (await read(PART))?.version,
  )
  // A leader can do without deletes. If this one fails, the next test reuses the object.
  callStore(`delete "${PART}"`, limits, inner => store.delete(PART, inner)).catch(() => undefined)
  const object = await read(INDEX)
  if (object !== undefined) await write(INDEX, object.data, object.version)
}
