/**
 * Tracks the health of each member during one leadership.
 *
 * - All durations restart at zero with a new leader, and when a new data directory takes over an id.
 * - Only time that the leader has observed counts. A stall of the leader does not add to a member's absence.
 */
import type { LeadershipStatus } from '../../core/peer-status.js'
import type { PeerId } from '../../model/ids.js'
import type { Member } from '../../model/members/ensemble-config.js'
import { isAfter, ZERO, type Zxid } from '../../model/zxid.js'

export interface MemberHealth {
  /** It follows the leader, was heard from within a tick, and has logged what was committed a tick or two ago. */
  readonly caughtUp: boolean
  /** For how long `caughtUp` has had its current value. */
  readonly forMs: number
  /** For how long it has not been a learner of this leader. Undefined while it is one. */
  readonly awayMs: number | undefined
}

export interface HealthSample {
  readonly now: number
  readonly members: readonly Member[]
  readonly learners: LeadershipStatus['learners']
  readonly committed: Zxid
}

export class MemberHealthTracker {
  readonly #leader: PeerId
  readonly #tickMs: number
  #seen = new Map<PeerId, MemberHealth & { readonly incarnation: string | undefined }>()
  #checkedAt = 0
  /** Every learner should have logged `due` by now, and `next` one tick after `at`. */
  #deadline = { due: ZERO, next: ZERO, at: Number.NEGATIVE_INFINITY }

  constructor(leader: PeerId, tickMs: number) {
    this.#leader = leader
    this.#tickMs = tickMs
  }

  /** Call this at least twice a tick. */
  take({ now, members, learners, committed }: HealthSample): ReadonlyMap<PeerId, MemberHealth> {
    const watchedMs = Math.min(now - this.#checkedAt, this.#tickMs)
    this.#checkedAt = now
    if (now - this.#deadline.at >= this.#tickMs) this.#deadline = { due: this.#deadline.next, next: committed, at: now }
    const earlier = this.#seen
    this.#seen = new Map()
    for (const { id, incarnation } of members) {
      const learner = learners.find(({ peer }) => peer === id)
      const isHeard = learner !== undefined && now - learner.heardAt <= this.#tickMs
      const caughtUp =
        id === this.#leader || (isHeard && learner.caughtUp && !isAfter(this.#deadline.due, learner.acked))
      // A silent learner counts as present. It would see its removal, assume an operator made it, and never rejoin.
      const isThere = caughtUp || learner !== undefined
      const before = earlier.get(id)?.incarnation === incarnation ? earlier.get(id) : undefined
      const forMs = before?.caughtUp === caughtUp ? before.forMs + watchedMs : 0
      const awayMs = before?.awayMs === undefined ? 0 : before.awayMs + watchedMs
      this.#seen.set(id, { incarnation, caughtUp, forMs, awayMs: isThere ? undefined : awayMs })
    }
    return this.#seen
  }
}
