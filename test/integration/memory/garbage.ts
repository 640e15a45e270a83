/** Garbage collection for tests of what stays in memory. */
import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as (options?: { type: 'minor' }) => void
const markers = new FinalizationRegistry<() => void>(finalized => finalized())

/** Resolves when all unreachable objects are freed, and their finalizers have run. */
export async function collectGarbage(): Promise<void> {
  // A WeakRef keeps its target until the current job ends.
  await setImmediate()
  collect()
  // V8 serves one FinalizationRegistry in each turn of the event loop, and earlier test files have left their own.
  // The marker is freed by a later collection, so its finalizer comes last.
  let isFinalized = false
  markers.register({}, () => {
    isFinalized = true
  })
  await setImmediate()
  collect()
  while (!isFinalized) await setImmediate()
}

/** Collects only the young generation. The second collection waits until the buffers of the first are freed. */
export async function collectYoungGarbage(): Promise<void> {
  for (const _ of [1, 2]) {
    collect({ type: 'minor' })
    await setImmediate()
  }
}
