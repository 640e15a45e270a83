/**
 * A leader's check that it still hears a quorum. Without one it suspects itself, long before `syncLimitTicks`. In a
 * partial partition, the other voters may need its vote or those of its last followers (L1). Raft: CheckQuorum.
 * - The suspicion ends nothing by itself. The leader and its followers give up only for a voter that needs a leader.
 * - The silence must show twice, `probeTimeoutMs` apart. So a leader that was paused first reads its links.
 */
import type { PeerId } from '../../model/ids.ts'
import { stalledAfterMs } from '../election/leader-search.ts'
import type { Leadership } from '../zab/leadership.ts'
import type { LearnerProgress } from '../zab/learner-progress.ts'
import type { DetectorDependencies } from './failure-detector.ts'

/** A busy leader checks this often in a tick. An idle one checks with each heartbeat. */
const CHECKS_PER_TICK = 8

export class QuorumCheck {
  suspects = false
  readonly #leadership: Leadership
  readonly #deps: DetectorDependencies
  readonly #silentMsMax: number
  readonly #backOff: number
  /** The last state of each voter. It outlives the link, so that a voter has time to connect again. */
  readonly #voters = new Map<PeerId, LearnerProgress>()
  #checkAt: number
  #confirmAt: number | undefined

  /** @param backOff multiplies the silence allowed until this leader is established: a snapshot delays answers. */
  constructor(leadership: Leadership, deps: DetectorDependencies, backOff: number, now: number) {
    const { tickMs, probeTimeoutMs } = deps.options
    this.#leadership = leadership
    this.#deps = deps
    // Longer than the wait of a voter that hears only this leader.
    const joinMs = 2 * stalledAfterMs(deps.options)
    // Longer than the time between two heartbeats.
    this.#silentMsMax = Math.max(0.75 * tickMs, joinMs)
    this.#backOff = backOff
    this.#checkAt = probeTimeoutMs === 0 ? Number.POSITIVE_INFINITY : now + backOff * joinMs
  }

  get nextAt(): number {
    if (this.suspects) return Number.POSITIVE_INFINITY
    return this.#confirmAt ?? (this.#leadership.established ? Number.POSITIVE_INFINITY : this.#checkAt)
  }

  /** Any message may end a silence that was seen once. */
  steadyUntil(now: number): number {
    return this.#confirmAt === undefined ? this.#checkAt : now
  }

  /** Called in each housekeeping. Returns true if `suspects` has changed. */
  tick(now: number): boolean {
    if (this.#confirmAt === undefined && now < this.#checkAt) return false
    const { tickMs, probeTimeoutMs } = this.#deps.options
    const before = this.suspects
    this.#checkAt = now + tickMs / CHECKS_PER_TICK
    if (this.#deps.links.paused || this.#hearsQuorum(now)) this.#confirmAt = undefined
    else if (!before && (this.#confirmAt === undefined || now > this.#confirmAt + probeTimeoutMs))
      this.#confirmAt = now + probeTimeoutMs
    this.suspects = this.#confirmAt !== undefined && now >= this.#confirmAt
    return this.suspects !== before
  }

  #hearsQuorum(now: number): boolean {
    const { self, quorum, learners, established } = this.#leadership
    for (const id of quorum.voters) if (learners.has(id)) this.#voters.set(id, learners.get(id)!)
    const since = now - this.#silentMsMax * (established ? 1 : this.#backOff)
    const heard = [...this.#voters.values()].filter(each => each.votes && !each.unsynced && each.heardAt >= since)
    return quorum.isQuorum([self, ...heard.map(each => each.peer)])
  }
}
