/**
 * The members that do not keep up with this leader. Its pings name them, because followers send each other nothing
 * and so cannot tell that one of them is frozen. Only reports depend on the answer, no decision of the core does.
 */
import type { PeerId } from '../../model/ids.js'
import { isAfter, ZERO, type Zxid } from '../../model/zxid.js'
import type { Leadership } from './leadership.js'

/** The rounds of syncs ping far more often than the answer changes. */
const REVIEWS_PER_TICK = 20

/** The rule by which a learner keeps up: it was heard within a tick, and has logged what was committed a tick ago. */
export class LagLimit {
  readonly #tickMs: number
  #now = 0
  /** Every learner should have logged `due` by now, and `next` one tick after `at`. */
  #deadline = { due: ZERO, next: ZERO, at: Number.NEGATIVE_INFINITY }

  constructor(tickMs: number) {
    this.#tickMs = tickMs
  }

  /** Call this before `isMetBy`, and at least twice a tick. */
  advance(now: number, committed: Zxid): void {
    this.#now = now
    if (now - this.#deadline.at >= this.#tickMs) this.#deadline = { due: this.#deadline.next, next: committed, at: now }
  }

  isMetBy({ heardAt, acked }: { readonly heardAt: number; readonly acked: Zxid }): boolean {
    return this.#now - heardAt <= this.#tickMs && !isAfter(this.#deadline.due, acked)
  }
}

export class LaggingMembers {
  /** The voters that are no learners, and the possible voters that synchronise, are silent, or log too slowly. */
  ids: readonly PeerId[] = []
  readonly #leadership: Leadership
  readonly #tickMs: number
  readonly #limit: LagLimit
  #reviewAt = Number.NEGATIVE_INFINITY

  constructor(leadership: Leadership, tickMs: number) {
    this.#leadership = leadership
    this.#tickMs = tickMs
    this.#limit = new LagLimit(tickMs)
  }

  review(now: number): void {
    if (now < this.#reviewAt) return
    const { self, quorum, learners, log } = this.#leadership
    this.#reviewAt = now + this.#tickMs / REVIEWS_PER_TICK
    this.#limit.advance(now, log.committed)
    const ids = [...quorum.voters].filter(id => id !== self && !learners.get(id)?.votes)
    for (const learner of learners.values())
      if (learner.votes && !(learner.couldLead && this.#limit.isMetBy(learner))) ids.push(learner.peer)
    this.ids = ids
  }
}
