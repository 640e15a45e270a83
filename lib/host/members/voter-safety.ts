/**
 * The members' health as the leader sees it, and the fault tolerance of a voter set chosen among them.
 *
 * A member that leaves or stops counts as failed, because its process is about to exit.
 */

import { quorumAmong } from '../../core/quorum/quorum.ts'
import { namedIds, type PeerId } from '../../model/ids.ts'
import { type Member, votersOf } from '../../model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import type { Intent } from '../../platform/transport/autopilot-notice.ts'
import type { StoreStatus } from '../contracts/store-status.ts'
import type { ResolvedAutopilot } from '../options/autopilot-options.ts'
import { EXPECTED_MS, type MemberHealth } from './member-health.ts'

/** Most jobs, and most processes that fail at their start, end sooner. */
const LONG_RUN_MS = 30_000

/** Nothing but the number of its nodes keeps a fleet from having two voters (two-nodes.ts). */
export interface TwoVoters {
  /** Whether three voters may become two. Otherwise only two may stay two. */
  readonly mayShrink: boolean
  /** A rollout may be about to bring the fleet back to two nodes. */
  readonly wasOnTwoNodes: boolean
}

export interface Situation {
  readonly list: DynamicConfig
  readonly leader: PeerId
  /** For how long that peer has led. */
  readonly ledMs: number
  /** The members in memory whose process seems to have ended. */
  readonly ended?: ReadonlySet<PeerId>
  /** The members in memory whose end the platform has proven. */
  readonly gone?: ReadonlySet<PeerId>
  /** The recent members of services in a crash loop (crash-loops.ts). */
  readonly crashLooping?: ReadonlySet<PeerId>
  /** One for each member of the list. */
  readonly health: ReadonlyMap<PeerId, MemberHealth>
  /** Of the members that have announced one. The flag `leaving` in an entry counts as that intent. */
  readonly intents?: ReadonlyMap<PeerId, Intent>
  readonly options: Omit<ResolvedAutopilot, 'leaveOnClose' | 'stay'>
  readonly store?: Pick<StoreStatus, 'canPromote' | 'breaksTies'> | undefined
  /** Whether the leader's store can take the whole tree. Undefined without one, or if the leader has not told. */
  readonly takesTree?: boolean | undefined
  /** The members that the record in the store allows a vote. They can get it while the store fails. */
  readonly recorded?: ReadonlySet<PeerId>
  readonly twoVoters?: TwoVoters | undefined
}

export class EnsembleHealth {
  readonly options: Situation['options']
  readonly leader: PeerId
  /** The followers of a new leader connect one after the other. */
  readonly isNewLeader: boolean
  readonly voters: readonly Member[]
  readonly nonVoters: readonly Member[]
  /** Without those that leave or stop. Unless `canPromote`, only those that the record allows a vote. */
  readonly standbys: readonly Member[]
  /** True without weights and groups. With them, the operator chooses the number of voters and their zones. */
  readonly isPlain: boolean
  /** False while the store fails, because its record must have a voter first. */
  readonly canPromote: boolean
  /** Whether the store lets one of two voters go on alone. */
  readonly breaksTies: boolean
  /** Whether only two of three or more members should vote, because of their nodes. */
  readonly keepsTwoVoters: boolean
  /** How many members should vote. With `voters: 1` or a store, it depends on how many there are. */
  readonly wanted: number
  /** How many more permanent members the list has than a majority of the wanted voters. Negative if it has fewer. */
  readonly sparePermanent: number
  /** A rollout seems to move a service from permanent members to memory, and the store can take the tree. */
  readonly #movesToMemory: boolean
  readonly #takesTree: Situation['takesTree']
  readonly #ended: Situation['ended']
  readonly #gone: Situation['gone']
  readonly #crashLooping: Situation['crashLooping']
  readonly #health: Situation['health']
  readonly #intents: Situation['intents']

  constructor(situation: Situation) {
    const { list, leader, ledMs, ended, gone, crashLooping, health, intents, options, store, recorded } = situation
    const voting = votersOf(list)
    this.#takesTree = situation.takesTree
    this.#ended = ended
    this.#gone = gone
    this.#crashLooping = crashLooping
    this.#health = health
    this.#intents = intents
    this.options = options
    this.leader = leader
    this.isNewLeader = ledMs < EXPECTED_MS
    this.voters = list.members.filter(({ id }) => voting.has(id))
    this.nonVoters = list.members.filter(({ id }) => !voting.has(id))
    const standbys = list.members.filter(member => isStandby(member) && this.intentOf(member) === undefined)
    this.canPromote = store?.canPromote ?? true
    this.standbys = this.canPromote ? standbys : standbys.filter(({ id }) => recorded?.has(id))
    this.isPlain = this.voters.every(({ weight = 1, group }) => weight === 1 && group === undefined)
    this.breaksTies = this.isPlain && store?.breaksTies === true
    this.#movesToMemory = store?.breaksTies === true && this.#takesTree === true && hasSuccessorInMemory(list.members)
    const lasting = this.voters.filter(voter => !this.isLeaving(voter) && !this.isLost(voter) && !this.hasEnded(voter))
    const reliable = standbys.filter(this.isReliable)
    const available = lasting.length + reliable.length
    this.keepsTwoVoters = available >= 3 && this.#keepsTwoVoters(situation.twoVoters, lasting, reliable)
    if (this.keepsTwoVoters) this.wanted = 2
    else if (available >= 3) this.wanted = Math.max(3, options.voters)
    else this.wanted = this.breaksTies && options.voters > 1 ? Math.max(1, available) : options.voters
    const able = [...this.voters, ...list.members.filter(isStandby)]
    this.sparePermanent = able.filter(this.isPermanent).length - Math.floor(this.wanted / 2) - 1
  }

  #keepsTwoVoters(allowed: TwoVoters | undefined, voters: readonly Member[], standbys: readonly Member[]): boolean {
    if (allowed === undefined || !this.breaksTies || this.options.hasOwnVoters) return false
    const nodes = nodesOf([...voters, ...standbys]).size
    if (this.voters.length > 2) return this.voters.length === 3 && nodes === 2 && allowed.mayShrink && this.canPromote
    // The third vote waits for a ready standby on a third node.
    return allowed.wasOnTwoNodes || (nodes > 1 && nodesOf([...voters, ...standbys.filter(this.isSteady)]).size < 3)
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

  readonly hasEnded = (member: Member): boolean => this.#ended?.has(member.id) === true || this.cannotReturn(member)

  readonly cannotReturn = ({ id }: Member): boolean => this.#gone?.has(id) === true

  readonly isCrashLooping = ({ id }: Member): boolean => this.#crashLooping?.has(id) === true

  readonly isReliable = (member: Member): boolean => this.isUp(member) && !this.isCrashLooping(member)

  /** Whether the standby may get the vote of `former`, or else a further one. See disk-votes.ts. */
  readonly mayVote = (standby: Member, former?: Member): boolean =>
    this.#takesTree !== false || hasDisk(standby) || !(former ? [former] : this.voters).some(hasDisk)

  /** In a fleet that has just started, half the time of the oldest voter is long. */
  readonly hasRunLong = (member: Member): boolean => {
    const times = this.voters.map(this.seen).map(({ caughtUp, forMs }) => (caughtUp ? forMs : 0))
    return this.seen(member).forMs >= Math.min(LONG_RUN_MS, Math.max(...times) / 2)
  }

  /** Whether the list has enough permanent members for a quorum, and only their return ends a stop of all. */
  get needsPermanent(): boolean {
    return this.sparePermanent >= 0 && !this.#movesToMemory
  }

  /** Whether these voters need no permanent quorum. Writes wait for the store only beside a voter in memory. */
  storeKeepsData(voters: readonly Member[]): boolean {
    return this.#movesToMemory && !voters.every(hasDisk)
  }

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
    if (this.breaksTies && this.canPromote && voters.length === 2 && up.length === 2) return 1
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
    if (this.sparePermanent < 0 || this.wanted === 1) return true
    if (this.storeKeepsData(voters) || this.hasPermanentQuorum(voters)) return true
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

export function hasDisk({ volatile }: Member): boolean {
  return volatile !== true
}

/** Another service in memory says nothing about the return of the permanent members. */
function hasSuccessorInMemory(members: readonly Member[]): boolean {
  const services = new Set(members.filter(({ stay }) => stay === 'permanent').map(({ service }) => service))
  return members.some(member => !hasDisk(member) && services.has(member.service))
}

export function isTemporary({ stay }: Member): boolean {
  return stay === 'temporary'
}

/** The known ones. */
export function nodesOf(members: readonly Member[]): ReadonlySet<string> {
  return new Set(members.flatMap(({ node }) => node ?? []))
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
