/**
 * Decides which failures are retried, and after which back-off.
 *
 * - Jitter spreads the clients of a lost peer, so that they do not all reconnect at once.
 * - Randomness comes from the injected source, time from the channel's clock.
 * - Only operations that had no effect or are idempotent are retried: attaching, setting watches, and the reads of a
 *   stream. A call of the application is never retried.
 */

import type { ErrorCode } from '../../model/errors.ts'
import { backOff, jitter } from '../../platform/waits.ts'

/** A source of uniformly distributed uint32. The Random of the host and of the simulation fit. */
export interface ClientRandom {
  uint32(): number
}

const FIRST_MS = 20
const LONGEST_MS = 2000

/** The back-off before attempt `attempt` (0, 1, …). It doubles from 20 ms up to 2 s. Its upper half is random. */
export function backOffMs(attempt: number, random: ClientRandom): number {
  const half = backOff(attempt, FIRST_MS, LONGEST_MS) / 2
  return half + jitter(half, random)
}

const transient: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'CONNECTION_LOSS',
  'OPERATION_TIMEOUT',
  'REQUEST_TIMEOUT',
  'SESSION_MOVED',
  'THROTTLED_OP',
  'OVERLOADED',
])

/** True if the same read may succeed a little later. */
export function isTransient(code: ErrorCode): boolean {
  return transient.has(code)
}
