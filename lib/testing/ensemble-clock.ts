/** A clock for code under test. */
import { ZooKeeperError } from '../model/errors.js'

/** A clock for code under test, in milliseconds. `schedule` calls back once, and returns a function that cancels it. */
export interface EnsembleClock {
  now(): number
  schedule(afterMs: number, callback: () => void): () => void
}

/** Refuses a timer without a finite time. Such a timer would never fire, or would stop the clock. */
export function checkedClock({ now, schedule }: EnsembleClock): EnsembleClock {
  return {
    now,
    schedule(afterMs, callback) {
      if (!Number.isFinite(afterMs) || typeof callback !== 'function')
        throw new ZooKeeperError('BAD_ARGUMENTS', 'schedule: takes milliseconds and a function')
      return schedule(afterMs, callback)
    },
  }
}
