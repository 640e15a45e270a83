/** Measures write latency, to detect a machine too busy to keep a short session alive. */
import { setTimeout as delay } from 'node:timers/promises'
import type { Client } from '../../../../lib/index.ts'

const EVERY_MS = 500

/** Writes to `path` until the returned function is called. That resolves with the longest delay of a write, in ms. */
export function watchStalls(zk: Client, path: string): () => Promise<number> {
  let over = false
  const watch = async (): Promise<number> => {
    let longestMs = 0
    while (!over) {
      const began = performance.now()
      await delay(EVERY_MS)
      await Promise.allSettled([zk.set(path, undefined, { upsert: true })])
      longestMs = Math.max(longestMs, performance.now() - began - EVERY_MS)
    }
    return longestMs
  }
  const watching = watch()
  return () => {
    over = true
    return watching
  }
}
