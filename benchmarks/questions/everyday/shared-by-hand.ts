/** What an application of another product writes in place of `sharedValue`. */
import type { Shared } from './product.ts'

/** Reads the count, adds `by` in the instance, and writes it back. */
type Update = (by: number) => Promise<unknown>

export function sharedByHand(read: () => unknown, update: Update): Shared {
  return { read, update: inBatches(update, 1), batchedUpdate: inBatches(update, Infinity) }
}

/** An instance has one transaction in flight. Further ones would only conflict with it, or wait for its row lock. */
function inBatches(update: Update, callsMax: number): () => Promise<void> {
  const waiting: (() => void)[] = []
  let isRunning = false
  async function run(): Promise<void> {
    while (waiting.length > 0) {
      const batch = waiting.splice(0, callsMax)
      await update(batch.length)
      for (const resolve of batch) resolve()
    }
    isRunning = false
  }
  return () =>
    new Promise(resolve => {
      waiting.push(resolve)
      // The calls of one turn share a batch.
      if (!isRunning) setImmediate(run)
      isRunning = true
    })
}
