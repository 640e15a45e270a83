/**
 * The members' health as the leader sees it, and the fault tolerance of a voter set chosen among them.
 *
 * A member that leaves or stops counts as failed, because its process is about to exit.
 */

import type { LeadershipStatus } from '../../core/peer-status.js'
import { quorumAmong } from '../../core/quorum/quorum.js'
import { LagLimit } from '../../core/zab/lagging-members.js'
import { namedIds, type PeerId } from '../../model/ids.js'
import { type Member, votersOf } from '../../model/members/ensemble-config.js'
import type { DynamicConfig } from '../../model/members/member-list.js'
import type { Zxid } from '../../model/zxid.js'
import type { Intent } from '../../platform/transport/autopilot-notice.js'
import type { ResolvedAutopilot } from '../options/autopilot-options.js'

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

/**
 * Tracks the health of each member during one leadership.
 *
 * - All durations restart at zero with a new leader, and when a new data directory takes over an id.
 * - Only time that the leader has observed counts. A stall of the leader does not add to a member's absence.
 */
export class MemberHealthTracker {
  readonly #leader: PeerId
  readonly #tickMs: number
  readonly #lag: LagLimit
  #seen = new Map<PeerId, MemberHealth & { readonly incarnation: string | undefined }>()
  #checkedAt = 0

  constructor(leader: PeerId, tickMs: number) {
    this.#leader = leader
    this.#tickMs = tickMs
    this.#lag = new LagLimit(tickMs)
  }

  /** Call this at least twice a tick. */
  take({ now, members, learners, committed }: HealthSample): ReadonlyMap<PeerId, MemberHealth> {
    const watchedMs = Math.min(now - this.#checkedAt, this.#tickMs)
    this.#checkedAt = now
    this.#lag.advance(now, committed)
    const learnerOf = new Map(learners.map(learner => [learner.peer, learner]))
    const earlier = this.#seen
    this.#seen = new Map()
    for (const { id, incarnation } of members) {
      const learner = learnerOf.get(id)
      const caughtUp = id === this.#leader || (learner?.caughtUp === true && this.#lag.isMetBy(learner))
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

export interface Situation {
  readonly list: DynamicConfig
  readonly leader: PeerId
  /** One for each member of the list. */
  readonly health: ReadonlyMap<PeerId, MemberHealth>
  /** Of the members that have announced one. The flag `leaving` in an entry counts as that intent. */
  readonly intents?: ReadonlyMap<PeerId, Intent>
  readonly options: Omit<ResolvedAutopilot, 'leaveOnClose' | 'stay'>
}

export class EnsembleHealth {
  readonly options: Situation['options']
  readonly leader: PeerId
  readonly voters: readonly Member[]
  readonly nonVoters: readonly Member[]
  /** Without those that leave or stop. */
  readonly standbys: readonly Member[]
  /** True without weights and groups. With them, the operator chooses the number of voters and their zones. */
  readonly isPlain: boolean
  /** How many more permanent members the list has than a majority of the wanted voters. Negative if it has fewer. */
  readonly sparePermanent: number
  readonly #health: Situation['health']
  readonly #intents: Situation['intents']

  constructor({ list, leader, health, intents, options }: Situation) {
    const voting = votersOf(list)
    this.#health = health
    this.#intents = intents
    this.options = options
    this.leader = leader
    this.voters = list.members.filter(({ id }) => voting.has(id))
    this.nonVoters = list.members.filter(({ id }) => !voting.has(id))
    this.standbys = list.members.filter(member => isStandby(member) && this.intentOf(member) === undefined)
    this.isPlain = this.voters.every(({ weight = 1, group }) => weight === 1 && group === undefined)
    const able = [...this.voters, ...list.members.filter(isStandby)]
    this.sparePermanent = able.filter(this.isPermanent).length - (options.voters + 1) / 2
  }

  readonly seen = ({ id }: Pick<Member, 'id'>): MemberHealth => this.#health.get(id)!

  readonly intentOf = ({ id, leaving }: Member): Intent | undefined => (leaving ? 'leaving' : this.#intents?.get(id))

  readonly isLeaving = (member: Member): boolean => this.intentOf(member) === 'leaving'

  /** It waits for the leader's answer, and still acknowledges. */
  readonly isStopping = (member: Member): boolean => this.intentOf(member) === 'stopping' && this.seen(member).caughtUp

  readonly isPermanent = (member: Member): boolean => member.stay === 'permanent' && !this.isLeaving(member)

  readonly isUp = (member: Member): boolean => this.seen(member).caughtUp && this.intentOf(member) === undefined

  /** Whether it has been caught up, or lagging, for long enough to act on that. */
  readonly isSteady = (member: Pick<Member, 'id'>): boolean => this.seen(member).forMs >= this.options.promoteAfterMs

  readonly isLost = (member: Member): boolean =>
    !this.seen(member).caughtUp && this.seen(member).forMs >= this.options.replaceAfterMs

  /** The standbys that may get a vote. */
  get ready(): readonly Member[] {
    return this.standbys.filter(this.isUp).filter(this.isSteady)
  }

  /** Whether these voters could commit at this moment. */
  hasQuorum(voters: readonly Member[]): boolean {
    return quorumAmong(voters).isQuorum(idsOf(voters.filter(voter => this.seen(voter).caughtUp)))
  }

  /** How many more of these voters may fail in the worst case. −1 if those that are up are not a quorum. */
  failuresSurvived(voters: readonly Member[]): number {
    const quorum = quorumAmong(voters)
    const up = idsOf(voters.filter(this.isUp))
    // At most 7 vote, so there are at most 128 subsets.
    const subsets = Array.from({ length: 2 ** up.length }, (_, bits) => up.filter((_, index) => (bits >> index) & 1))
    return up.length - 1 - Math.max(...subsets.filter(ids => !quorum.isQuorum(ids)).map(ids => ids.length))
  }

  /** Whether the permanent members among these voters are a quorum, so that they serve again after any stops. */
  hasPermanentQuorum(voters: readonly Member[], except: readonly Member[] = []): boolean {
    return quorumAmong(voters).isQuorum(idsOf(without(voters, except).filter(this.isPermanent)))
  }

  /** False if these voters would depend on temporary members more than the present ones do, without need. */
  keepsPermanentQuorum(voters: readonly Member[]): boolean {
    if (this.sparePermanent < 0 || this.hasPermanentQuorum(voters)) return true
    const count = (among: readonly Member[]) => among.filter(this.isPermanent).length
    return !this.hasPermanentQuorum(this.voters) && count(voters) >= count(this.voters)
  }

  /** Whether a quorum of these voters is left after the loss of any one zone. */
  survivesZone(voters: readonly Member[]): boolean {
    const quorum = quorumAmong(voters)
    const up = voters.filter(this.isUp)
    return voters.every(({ zone }) => quorum.isQuorum(idsOf(up.filter(voter => voter.zone !== zone))))
  }
}

export function isStandby({ role, standby }: Member): boolean {
  return role === 'observer' && standby === true
}

export function isTemporary({ stay }: Member): boolean {
  return stay === 'temporary'
}

export function idsOf(members: readonly Member[]): PeerId[] {
  return members.map(({ id }) => id)
}

export function without(members: readonly Member[], others: readonly Member[]): Member[] {
  return members.filter(({ id }) => !others.some(other => other.id === id))
}

/** @example named('voter', members) // 'voters 2, 3' */
export function named(noun: string, members: readonly Member[]): string {
  const ids = idsOf(members).sort((a, b) => a - b)
  return namedIds(noun, ids)
}
