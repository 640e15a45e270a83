/** The option `whenUnavailable`: decides a call that a rate limiter could not count, and warns of that. */
import type { ClientInternals } from '../../client/session/client-internals.ts'
import { type ErrorCode, ZooKeeperError } from '../../model/errors.ts'
import { RateLimit } from '../../model/rate-limit.ts'
import type { RateLimitDecision } from './key-tokens.ts'

export type WhenUnavailable = 'refuse' | 'allow' | 'throw'

/** The longest wait before another attempt, if it is unknown when tokens will be free. */
export const RETRY_MS = 1000
const UNAVAILABLE: readonly ErrorCode[] = ['OPERATION_TIMEOUT', 'NOT_READ_ONLY', 'QUOTA_EXCEEDED', 'STORAGE_LOW']
const WARNING_INTERVAL_MS = 60_000

/** Returns a function that decides a call by its error, or throws that. Its `detail` ends the warning. */
export function fallbackOf(
  internals: ClientInternals,
  path: string,
  whenUnavailable: WhenUnavailable = 'refuse',
): (error: unknown, detail?: string) => RateLimitDecision {
  const warnings = new RateLimit<ErrorCode>(WARNING_INTERVAL_MS)
  const allowed = whenUnavailable === 'allow'
  return (error, detail = '') => {
    const isUnavailable = error instanceof ZooKeeperError && UNAVAILABLE.includes(error.code)
    if (!isUnavailable || whenUnavailable === 'throw') throw error
    if (warnings.admit(internals.clock.now(), error.code) > 0)
      internals.warn(
        `The rate limiter ${path} ${allowed ? 'allows' : 'refuses'} calls without counting: ${error.reason}${detail}`,
        { path, code: error.code },
      )
    return { allowed, remaining: 0, retryAfterMs: allowed ? 0 : RETRY_MS, resetMs: RETRY_MS, degraded: true }
  }
}
