/**
 * The back-off for redialling a peer: no delay the first time, then exponential. Jitter keeps the members of a
 * restarted ensemble from all dialling at once.
 *
 * Only a link that has lived for LIVED_MS resets it. Otherwise two peers that refuse each other would dial in a tight
 * loop.
 */

import type { Random } from '../../model/random.js'
import { jitter } from '../../platform/waits.js'

const FIRST_PAUSE_MS = 50
/** The longest that a returning peer waits for a dial. With seven members, one dial a second is cheap. */
const PAUSE_MS_MAX = 1000
const LIVED_MS = 1000

export class Redial {
  readonly #random: Pick<Random, 'uint32'>
  #pauseMs = 0

  constructor(random: Pick<Random, 'uint32'>) {
    this.#random = random
  }

  /**
   * Milliseconds to wait before the next attempt.
   * @param growth the factor by which the following delay grows
   */
  next(growth = 2): number {
    const pause = this.#pauseMs
    this.#pauseMs = Math.min(PAUSE_MS_MAX, Math.max(FIRST_PAUSE_MS, pause * growth))
    if (pause === 0) return 0
    return pause / 2 + jitter(pause / 2, this.#random)
  }

  /** A link has ended after `livedMs`. */
  ended(livedMs: number): void {
    if (livedMs >= LIVED_MS) this.#pauseMs = 0
  }
}
