/**
 * Drops learners that are silent for too long: for syncLimit when they serve, for initLimit before that.
 * The silence of a whole quorum is judged in liveness.ts.
 */
import type { ProtocolOptions } from '../protocol-options.js'
import type { Leadership } from './leadership.js'

export class Silence {
  readonly #leadership: Leadership
  readonly #options: ProtocolOptions
  #steppedAt: number

  constructor(leadership: Leadership, options: ProtocolOptions, now: number) {
    this.#leadership = leadership
    this.#options = options
    this.#steppedAt = now
  }

  /** Monotonic time of the last step. */
  get steppedAt(): number {
    return this.#steppedAt
  }

  /**
   * After this process was suspended, the messages of its learners may wait unread. So learners have another tick
   * before they count as silent. Else their links would close, and the touches of their sessions would be lost (S2).
   * The silence of the quorum has no such delay (Z24).
   */
  step(now: number): void {
    const { tickMs, syncLimitTicks } = this.#options
    const away = now - this.#steppedAt > tickMs
    this.#steppedAt = now
    if (!away) return
    for (const learner of this.#leadership.learners.values())
      learner.heardAt = Math.max(learner.heardAt, now - (syncLimitTicks - 1) * tickMs)
  }

  /** Two pings go out in a tick. */
  isRecent({ heardAt }: { readonly heardAt: number }): boolean {
    return this.#steppedAt - heardAt <= this.#options.tickMs
  }

  dropSilent(now: number): void {
    const { tickMs, syncLimitTicks, initLimitTicks } = this.#options
    for (const learner of [...this.#leadership.learners.values()]) {
      const limit = learner.stage === 'active' ? syncLimitTicks : initLimitTicks
      if (now - learner.heardAt > limit * tickMs) this.#leadership.drop(learner, 'the learner is silent')
    }
  }
}
