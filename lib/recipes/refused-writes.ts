/** A worker outlasts a refusal for lack of space: its restart would meet the same one, and nothing would free space. */
import { callbackLog } from '../client/session/callback.ts'
import type { ClientInternals } from '../client/session/client-internals.ts'
import { hasCode } from '../model/errors.ts'
import { sleep } from './lease/scope.ts'

const PAUSE_MS = 1000

/** ZooKeeper's protocol has no code for STORAGE_LOW, so `connect()` gets QUOTA_EXCEEDED in its place. */
export function lacksSpace(error: unknown): boolean {
  return hasCode(error, 'STORAGE_LOW') || hasCode(error, 'QUOTA_EXCEEDED')
}

/** Logs the refusal. Resolves when the next attempt is due, or `signal` has aborted. */
export function pauseAfterRefusal(
  internals: ClientInternals,
  path: string,
  error: unknown,
  signal: AbortSignal,
): Promise<void> {
  callbackLog(internals).failed({ what: 'a write of a worker', path }, error, { next: 'It tries again every second' })
  return sleep(internals, PAUSE_MS, signal)
}
