/** Measures the longest gap between two turns of a member's event loop, and runs the work that may cause one. */
import { createWriteStream } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import type { Peer } from '../../../lib/index.ts'

const LOOK_MS = 500
const LOOKS_MAX = 120

export type BlockJob =
  /** Begins to watch the event loop. */
  | { readonly kind: 'watch loop' }
  /** Resolves with the longest gap since then, in ms. */
  | { readonly kind: 'longest block' }
  /** Resolves after the peer's first checkpoint. Rejects if that has ended before the call. */
  | { readonly kind: 'first checkpoint' }
  | { readonly kind: 'backup'; readonly file: string }

let longestMs = 0
let timer: NodeJS.Timeout | undefined

export function watchLoop(): undefined {
  let last = performance.now()
  longestMs = 0
  clearInterval(timer)
  timer = setInterval(() => {
    const now = performance.now()
    longestMs = Math.max(longestMs, now - last)
    last = now
  }, 1).unref()
}

export async function longestBlock(): Promise<number> {
  // The timer has yet to see a block in this turn.
  await setTimeout(2)
  clearInterval(timer)
  return longestMs
}

/** Watches the event loop itself, because the first reading of the metrics loads code. */
export async function firstCheckpoint(peer: Peer): Promise<undefined> {
  const hasOne = async () => (await peer.metrics()).vivarium_checkpoint_duration_seconds.samples.some(s => s.count > 0)
  if (await hasOne()) throw new Error('the checkpoint came before its measurement')
  watchLoop()
  for (let look = 0; look < LOOKS_MAX; look++) {
    await setTimeout(LOOK_MS)
    if (await hasOne()) return
  }
  throw new Error(`a quiet peer took no checkpoint within ${(LOOK_MS * LOOKS_MAX) / 1000} s`)
}

export async function backup(peer: Peer, file: string): Promise<undefined> {
  await peer.backup(createWriteStream(file), { key: 'the key of a benchmark' })
}
