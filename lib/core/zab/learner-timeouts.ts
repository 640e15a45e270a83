/**
 * The leader's limits for its learners.
 * - A learner keeps up if it was heard within a tick, and has logged what was committed a tick ago. The pings name the
 *   others, because learners send each other nothing. Only the records of liveness/liveness.ts depend on that.
 * - A silent learner loses its link: an active one after syncLimit, any other after initLimit.
 */
import { silenceReasons } from '../../model/health-causes.ts'
import type { PeerId } from '../../model/ids.ts'
import { isAfter, ZERO } from '../../model/zxid.ts'
import type { ProtocolOptions } from '../protocol-options.ts'
import type { Leadership } from './leadership.ts'
import type { LearnerProgress } from './learner-progress.ts'

/** The rounds of syncs ping far more often than the lagging members change. */
const REVIEWS_PER_TICK = 20

export class LearnerTimeouts {
  /** Monotonic time of the last step. */
  steppedAt: number
  readonly #leadership: Leadership
  readonly #options: ProtocolOptions
  /** Every learner should have logged `due` by now, and `next` one tick after `at`. */
  #deadline = { due: ZERO, next: ZERO, at: Number.NEGATIVE_INFINITY }
  #lagging: readonly PeerId[] = []
  #reviewAt = Number.NEGATIVE_INFINITY

  constructor(leadership: Leadership, options: ProtocolOptions, now: number) {
    this.#leadership = leadership
    this.#options = options
    this.steppedAt = now
  }

  /**
   * After a process pause, the learners' messages may still be unread, so each learner gets one more tick. Otherwise
   * its link would close and its session touches would be lost (S2). The quorum timeout has no such grace (Z24).
   */
  step(now: number): void {
    const { tickMs, syncLimitTicks } = this.#options
    const wasPaused = now - this.steppedAt > tickMs
    this.steppedAt = now
    if (!wasPaused) return
    for (const learner of this.#leadership.learners.values())
      learner.heardAt = Math.max(learner.heardAt, now - (syncLimitTicks - 1) * tickMs)
  }

  /** Whether the learner sent a message within the last tick, which covers two pings. */
  isRecent({ heardAt }: LearnerProgress, now = this.steppedAt): boolean {
    return now - heardAt <= this.#options.tickMs
  }

  keepsUp(peer: PeerId, now: number): boolean {
    const learner = this.#leadership.learners.get(peer)
    return learner?.couldLead === true && this.isRecent(learner, now) && !isAfter(this.#deadline.due, learner.acked)
  }

  /** For each ping: the voters and possible voters that do not keep up. */
  lagging(now: number): readonly PeerId[] {
    if (now < this.#reviewAt) return this.#lagging
    const { self, quorum, learners, log } = this.#leadership
    const { tickMs } = this.#options
    this.#reviewAt = now + tickMs / REVIEWS_PER_TICK
    if (now - this.#deadline.at >= tickMs) this.#deadline = { due: this.#deadline.next, next: log.committed, at: now }
    const ids = [...quorum.voters].filter(id => id !== self && !learners.get(id)?.votes)
    for (const { peer, votes } of learners.values()) if (votes && !this.keepsUp(peer, now)) ids.push(peer)
    this.#lagging = ids
    return ids
  }

  dropSilent(now: number): void {
    const { tickMs, syncLimitTicks, initLimitTicks } = this.#options
    for (const learner of [...this.#leadership.learners.values()]) {
      const limit = learner.stage === 'active' ? syncLimitTicks : initLimitTicks
      if (now - learner.heardAt > limit * tickMs) this.#leadership.drop(learner, silenceReasons.learner)
    }
  }
}
