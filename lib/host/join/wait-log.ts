/** Tells the operator what a peer waits for: each new reason once, and a warning from time to time. */
import type { Clock } from '../../platform/clock.js'
import type { Logger } from '../../platform/logger.js'

const WARN_EVERY_MS = 30_000

export function waitLog(clock: Clock, logger: Logger, message: string): (why: string) => void {
  let last: string | undefined
  let warnedAt = clock.now()
  return why => {
    if (clock.now() - warnedAt >= WARN_EVERY_MS) {
      warnedAt = clock.now()
      logger.warn(message, { why })
    } else if (why !== last) logger.info(message, { why })
    last = why
  }
}
