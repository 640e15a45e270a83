/**
 * Times out silent learners: active ones after syncLimit, others after initLimit. liveness.ts times out the quorum.
 */

import { silenceReasons } from '../../model/health-causes.js'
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
   * After a process pause, the learners' messages may still be unread, so each learner gets one more tick. Otherwise
   * its link would close and its session touches would be lost (S2). The quorum timeout has no such grace (Z24).
   */
  step(now: number): void {
    const { tickMs, syncLimitTicks } = this.#options
    const wasPaused = now - this.#steppedAt > tickMs
    this.#steppedAt = now
    if (!wasPaused) return
    for (const learner of this.#leadership.learners.values())
      learner.heardAt = Math.max(learner.heardAt, now - (syncLimitTicks - 1) * tickMs)
  }

  /** Whether the learner sent a message within the last tick, which covers two pings. */
  isRecent({ heardAt }: { readonly heardAt: number }): boolean {
    return this.#steppedAt - heardAt <= this.#options.tickMs
  }

  dropSilent(now: number): void {
    const { tickMs, syncLimitTicks, initLimitTicks } = this.#options
    for (const learner of [...this.#leadership.learners.values()]) {
      const limit = learner.stage === 'active' ? syncLimitTicks : initLimitTicks
      if (now - learner.heardAt > limit * tickMs) this.#leadership.drop(learner, silenceReasons.learner)
    }
  }
}
