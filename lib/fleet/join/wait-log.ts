/** Logs why a peer waits: each new reason or next step once, and a warning every 30 s. A new refusal warns at once. */
import type { HealthCause } from '../../model/health-causes.ts'
import { RateLimit } from '../../model/rate-limit.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'

const WARN_EVERY_MS = 30_000

/** The next step for a refusal of the store that no wait removes. */
export const AFTER_REFUSAL = "Check the URL of the store, its certificate and this instance's permissions"

export function waitLog(clock: Clock, logger: Logger, message: string): (why: string | HealthCause) => void {
  let last: string | undefined
  const warnings = new RateLimit(WARN_EVERY_MS)
  warnings.admit(clock.now()) // the first warning comes after a whole interval
  return cause => {
    const fields =
      typeof cause === 'string' ? { why: cause } : { why: cause.message, health: cause.code, next: cause.next }
    // The next step can change alone, as when it begins to offer a token.
    // The errors of a store that fails differ in each try, by the names of objects and files.
    const isOfStore = fields.health === 'store-unavailable' || fields.health === 'store-full'
    const text = JSON.stringify(isOfStore ? [fields.health, fields.next] : fields)
    const isNewRefusal = fields.next === AFTER_REFUSAL && text !== last
    if (warnings.admit(clock.now()) > 0 || isNewRefusal) logger.warn(message, fields)
    else if (text !== last) logger.info(message, fields)
    last = text
  }
}
