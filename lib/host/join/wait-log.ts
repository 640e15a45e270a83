/** Logs why a peer waits: each new reason once, and a warning every 30 s. */
import { RateLimit } from '../../model/rate-limit.js'
import type { Clock } from '../../platform/clock.js'
import type { Logger } from '../../platform/logger.js'

const WARN_EVERY_MS = 30_000

export function waitLog(clock: Clock, logger: Logger, message: string): (why: string) => void {
  let last: string | undefined
  const warnings = new RateLimit(WARN_EVERY_MS)
  warnings.admit(clock.now()) // the first warning comes after a whole interval
  return why => {
    if (warnings.admit(clock.now()) > 0) logger.warn(message, { why })
    else if (why !== last) logger.info(message, { why })
    last = why
  }
}
