/**
 * Loads the code that serves clients before the first one comes, because another release may be installed by then.
 * The delay keeps the load out of the start, and out of short programs.
 */
import type { ClientClock } from '../clock.ts'

const DELAY_MS = 2000

/** Returns a function that cancels it. After a failure, the first client tries again. */
export function loadSoon(clock: ClientClock, load: () => Promise<unknown>): () => void {
  return clock.schedule(DELAY_MS, () => void load().catch(() => undefined))
}
