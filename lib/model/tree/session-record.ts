import type { SessionId } from '../ids.ts'

/** A session as every replica stores it. The password is a secret and is never logged or printed. */
export interface SessionRecord {
  readonly session: SessionId
  readonly timeoutMs: number
  readonly password: Uint8Array
}

/** The rates of two processes' monotonic clocks must differ by less than this fraction, or a lease is unsafe. */
const CLOCK_DRIFT_MAX = 0.01

/**
 * How long a client may rely on its session after the ensemble last heard from it. The lease is shorter than the
 * session timeout, so it expires first even if the client's clock is the slower one.
 */
export function leaseMs(timeoutMs: number): number {
  return timeoutMs * (1 - CLOCK_DRIFT_MAX)
}

/** The usual time between two heartbeats of a client. A new leader does not count that much of a session's silence. */
export function heartbeatMs(timeoutMs: number): number {
  return timeoutMs / 3
}

/** How late a pong may be and still renew leases at once. A new leader gives each session that much more time. */
export function pongDelayMsMax(tickMs: number): number {
  return tickMs / 4
}
