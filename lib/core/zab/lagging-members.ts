/**
 * The members that do not keep up with this leader. Its pings name them, because followers send each other nothing
 * and so cannot tell that one of them is frozen. Only reports depend on the answer, no decision of the core does.
 */
import type { PeerId } from '../../model/ids.js'
import { isAfter, ZERO } from '../../model/zxid.js'
import type { Leadership } from './leadership.js'

/** The rounds of syncs ping far more often than the answer changes. */
const REVIEWS_PER_TICK = 20

export class LaggingMembers {
  /** The voters that are no learners, and the possible voters that synchronise, are silent, or log too slowly. */
  ids: readonly PeerId[] = []
  readonly #leadership: Leadership
  readonly #tickMs: number
  #reviewAt = Number.NEGATIVE_INFINITY
  /** Every learner should have logged `due` by now, and `next` one tick after `at`. */
  #deadline = { due: ZERO, next: ZERO, at: Number.NEGATIVE_INFINITY }

  constructor(leadership: Leadership, tickMs: number) {
    this.#leadership = leadership
    this.#tickMs = tickMs
  }

  review(now: number): void {
    if (now < this.#reviewAt) return
    const { self, quorum, learners, log } = this.#leadership
    this.#reviewAt = now + this.#tickMs / REVIEWS_PER_TICK
    if (now - this.#deadline.at >= this.#tickMs)
      this.#deadline = { due: this.#deadline.next, next: log.committed, at: now }
    const ids = [...quorum.voters].filter(id => id !== self && !learners.get(id)?.votes)
    for (const { peer, votes, couldLead, heardAt, acked } of learners.values())
      if (votes && (!couldLead || now - heardAt > this.#tickMs || isAfter(this.#deadline.due, acked))) ids.push(peer)
    this.ids = ids
  }
}
