/**
 * When to dial a peer again: at once the first time, then after growing pauses. Jitter keeps the members of a
 * restarted ensemble from dialling in step.
 *
 * A link that lived for LIVED_MS resets the pauses. A shorter one does not, since two peers that refuse each other
 * would dial in a tight loop.
 */
import type { Random } from '../../model/random.js'

const FIRST_PAUSE_MS = 50
/** The longest wait of a peer that comes back. With seven members, dialling once a second costs nothing. */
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
   * @param growth by how much the pause after it is longer
   */
  next(growth = 2): number {
    const pause = this.#pauseMs
    this.#pauseMs = Math.min(PAUSE_MS_MAX, Math.max(FIRST_PAUSE_MS, pause * growth))
    if (pause === 0) return 0
    return pause / 2 + (pause / 2) * (this.#random.uint32() / 0x1_0000_0000)
  }

  /** A link has ended after `livedMs`. */
  ended(livedMs: number): void {
    if (livedMs >= LIVED_MS) this.#pauseMs = 0
  }
}
