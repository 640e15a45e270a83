/**
 * Adds durations to the core's records: for how long each member has been caught up, lagging or away.
 *
 * - Each voter keeps them, so no duration begins again at an election. It does when a new directory takes an id.
 * - A voter that has restarted, or was cut off for long, continues with the durations of another voter.
 * - Only time counts in which this peer ran and had a leader. So no stall or election adds to a member's absence.
 */
import type { MemberLiveness } from '../../core/peer-status.ts'
import type { Quorum } from '../../core/quorum/quorum.ts'
import type { PeerId } from '../../model/ids.ts'
import type { Member } from '../../model/members/ensemble-config.ts'
import type { MemberDurations } from '../../platform/transport/autopilot-notice.ts'

/** How long a lagging member is expected to catch up. Most members lag briefly after an election. */
export const EXPECTED_MS = 1000
/** In a longer time without a sample, a member may have returned to a leader that this peer did not have. */
const GAP_TICKS_MAX = 4
const GAP_MS_MIN = 2000

export interface MemberHealth {
  readonly caughtUp: boolean
  /** For how long `caughtUp` has had its current value. The time to reach a new leader does not interrupt it. */
  readonly forMs: number
  /** For how long it has not been a learner of the leader. Undefined while it is one. */
  readonly awayMs: number | undefined
}

interface Sample {
  readonly now: number
  readonly epoch: number
  readonly members: readonly Member[]
  readonly liveness: ReadonlyMap<PeerId, Pick<MemberLiveness, 'silentMs' | 'caughtUp'>>
}

export interface HealthSample extends Sample {
  readonly learners: readonly { readonly peer: PeerId }[]
  readonly quorum: Pick<Quorum, 'isQuorum'>
}

interface Tracked extends MemberHealth {
  readonly incarnation: string | undefined
  /** The `forMs` that it has, or will have, while it is caught up. */
  readonly upMs: number | undefined
}

export class MemberHealthTracker {
  readonly #self: PeerId
  readonly #tickMs: number
  #seen = new Map<PeerId, Tracked>()
  #last: { readonly at: number; readonly epoch: number } | undefined
  #sampledAt = 0
  #ledMs = 0

  constructor(self: PeerId, tickMs: number) {
    this.#self = self
    this.#tickMs = tickMs
  }

  /** For how long this peer has watched its present leader, which may be itself. */
  get ledMs(): number {
    return this.#ledMs
  }

  /** For another voter. Undefined if this peer has none. */
  get durations(): readonly MemberDurations[] | undefined {
    if (this.#seen.size === 0) return undefined
    return [...this.#seen].map(([id, { caughtUp, forMs, upMs, awayMs }]) => ({
      id,
      upMs,
      downMs: caughtUp ? undefined : forMs,
      awayMs,
    }))
  }

  /** Has no effect if this peer has its own. */
  inherit(durations: readonly MemberDurations[], members: readonly Member[], now: number): void {
    if (this.#seen.size > 0) return
    this.#sampledAt = now
    for (const { id, upMs, downMs, awayMs } of durations) {
      const { incarnation } = members.find(member => member.id === id) ?? {}
      this.#seen.set(id, { incarnation, caughtUp: downMs === undefined, forMs: downMs ?? upMs ?? 0, upMs, awayMs })
    }
  }

  /** Forgets durations that may be out of date. Call it before any other method. */
  expire(now: number): void {
    if (now - this.#sampledAt > Math.max(GAP_TICKS_MAX * this.#tickMs, GAP_MS_MIN)) this.#seen = new Map()
  }

  /** On the leader. Call this, `follow` or `pause` at least twice a tick. */
  take(sample: HealthSample): ReadonlyMap<PeerId, MemberHealth> {
    const { now, liveness, quorum } = sample
    const watchedMs = this.#advance(sample)
    const learners = sample.learners.map(({ peer }) => peer)
    const up = new Set([this.#self, ...learners.filter(peer => liveness.get(peer)?.caughtUp)])
    // A silent learner counts as present. It would see its removal, assume an operator made it, and never rejoin.
    const present = [...learners, ...(this.#ledMs < EXPECTED_MS ? this.#heard(sample) : [])]
    const seen = this.#next(sample.members, up, new Set(present), watchedMs)
    // A leader without a quorum is most likely cut off or deposed, and what it sees says nothing about the members.
    if (quorum.isQuorum(up)) this.#keep(seen, now)
    return seen
  }

  /** On a follower. No member is caught up while it suspects its leader, and that time does not count. */
  follow(sample: Sample): void {
    const up = new Set([...sample.liveness].filter(([, { caughtUp }]) => caughtUp).map(([peer]) => peer))
    if (up.size === 0) return this.pause()
    this.#keep(this.#next(sample.members, up, new Set(this.#heard(sample)), this.#advance(sample)), sample.now)
  }

  /** This peer has no leader. */
  pause(): void {
    this.#last = undefined
  }

  /** This peer has no vote, and so no links to all members. */
  clear(): void {
    this.pause()
    this.#seen = new Map()
  }

  #heard({ liveness }: Sample): PeerId[] {
    return [...liveness].filter(([, { silentMs }]) => silentMs < this.#tickMs).map(([peer]) => peer)
  }

  /** Returns the time that counts since the last sample. */
  #advance({ now, epoch }: Sample): number {
    const last = this.#last?.epoch === epoch ? this.#last : undefined
    const watchedMs = last === undefined ? 0 : Math.min(now - last.at, this.#tickMs)
    this.#ledMs = last === undefined ? 0 : this.#ledMs + watchedMs
    this.#last = { at: now, epoch }
    return watchedMs
  }

  #keep(seen: Map<PeerId, Tracked>, now: number): void {
    this.#seen = seen
    this.#sampledAt = now
  }

  #next(members: readonly Member[], up: ReadonlySet<PeerId>, present: ReadonlySet<PeerId>, watchedMs: number) {
    const [earlier, seen] = [this.#seen, new Map<PeerId, Tracked>()]
    // A follower learns that a member has reached a new leader only from the next ping.
    const graceMs = EXPECTED_MS + this.#tickMs / 2
    const longer = (ms: number | undefined) => (ms === undefined ? 0 : ms + watchedMs)
    for (const { id, incarnation } of members) {
      const caughtUp = up.has(id)
      const before = earlier.get(id)?.incarnation === incarnation ? earlier.get(id) : undefined
      const downMs = longer(before?.caughtUp === false ? before.forMs : undefined)
      const keptMs = this.#ledMs < graceMs && downMs < graceMs ? before?.upMs : undefined
      const upMs = caughtUp ? longer(before?.upMs) : keptMs
      const awayMs = caughtUp || present.has(id) ? undefined : longer(before?.awayMs)
      seen.set(id, { incarnation, caughtUp, upMs, forMs: caughtUp ? upMs! : downMs, awayMs })
    }
    return seen
  }
}
