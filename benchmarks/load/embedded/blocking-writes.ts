/**
 * An application that writes all the time, and blocks its event loop now and then.
 * It blocks only between its writes. So a slow write has waited for a peer, and not for its own caller.
 */
import { setTimeout } from 'node:timers/promises'
import type { Peer } from '../../../lib/index.ts'
import { monotonicMs } from '../../machine.ts'
import { valueAt } from '../values.ts'

const BYTES = 100
const PAUSE_MS = 20
/** The mean time between two blocks. */
export const BLOCK_EVERY_MS = 3000
export const SLOW_WRITE_MS = 100

export interface BlockingWrites {
  readonly kind: 'blocking writes'
  readonly blockMs: number
  readonly ms: number
}

export interface WriteDelays {
  /** The sum of the writes that took longer than `SLOW_WRITE_MS`. */
  readonly slowMs: number
  readonly longestMs: number
  readonly failed: number
}

export async function blockingWrites(peer: Peer, { blockMs, ms }: BlockingWrites): Promise<WriteDelays> {
  await using client = await peer.client()
  const path = `/blocking-${peer.id}`
  await client.create(path, valueAt(BYTES, 0), { ifMissing: true })
  const delays = { slowMs: 0, longestMs: 0, failed: 0 }
  const until = monotonicMs() + ms
  let blockAt = monotonicMs() + Math.random() * BLOCK_EVERY_MS
  for (let index = 1; monotonicMs() < until; index++) {
    const begun = monotonicMs()
    await client.set(path, valueAt(BYTES, index)).catch(() => delays.failed++)
    const took = monotonicMs() - begun
    if (took > SLOW_WRITE_MS) delays.slowMs += took
    delays.longestMs = Math.max(delays.longestMs, took)
    await setTimeout(PAUSE_MS)
    if (monotonicMs() < blockAt) continue
    blockAt += (0.5 + Math.random()) * BLOCK_EVERY_MS
    block(blockMs)
  }
  return delays
}

/** It waits without the CPU. On their own machines, three applications do not take each other's cores either. */
function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)), 0, 0, ms)
}
