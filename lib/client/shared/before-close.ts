/** Lets a short-lived process finish the upkeep of a map, which no call of the application awaits. */
import { awaitAtMost } from '../../platform/waits.ts'
import type { ClientInternals } from '../session/client-internals.ts'

const DELAY_MS_MAX = 1000

/** Starts `work`, which must not reject. Resolves after it, or after a second. The client's `close()` waits as long. */
export async function beforeClose({ clock, queuedCalls }: ClientInternals, work: () => Promise<void>): Promise<void> {
  let allowClose: (() => void) | undefined
  try {
    allowClose = queuedCalls.delayClose()
  } catch {
    // The client is closing. It still sends the work's calls while other writes delay that.
  }
  await awaitAtMost(clock, { ms: DELAY_MS_MAX, isAwaited: true }, work())
  allowClose?.()
}
