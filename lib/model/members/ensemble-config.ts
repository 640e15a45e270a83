import type { PeerId } from '../ids.js'
import type { Zxid } from '../zxid.js'

export type MemberRole = 'participant' | 'observer'

export interface Member {
  readonly id: PeerId
  /** The address that other peers dial: `tcp://host:port`, `ipc:///path`, `memory://name`. */
  readonly address: string
  readonly role: MemberRole
  /** The weight of a participant's vote. With 0 it follows without a vote and never leads. @default 1 */
  readonly weight?: number
  /** The group of this participant. A quorum needs more than half of the groups. @default all in one group */
  readonly group?: number
  /** The member's failure domain: a rack, an availability zone. */
  readonly zone?: string
  /** The id of the member's data directory. If unset, any directory may use this member id. */
  readonly incarnation?: string
  /** Where ZooKeeper's clients reach this member, as `host:port`: plain, and by TLS. */
  readonly clientAddress?: string
  readonly secureClientAddress?: string
  /** Only shown in `/zookeeper/config`. Elections use `address`. */
  readonly electionPort?: number
  /** An observer that the autopilot may promote. */
  readonly standby?: boolean
  /** The member has announced a graceful leave. */
  readonly leaving?: boolean
}

/** Each further voter makes a write more expensive, so members beyond this number are observers. */
export const VOTERS_MAX = 7

/**
 * The members of the ensemble. Only participants with a weight vote.
 * `version` is the zxid of the change that made the list, zero at the first start.
 */
export interface EnsembleConfig {
  readonly version: Zxid
  /** In ascending order of id. */
  readonly members: readonly Member[]
}

/** A voter's weight and group, as in `Member`. */
export type Voter = Pick<Member, 'id' | 'weight' | 'group'>

/** The voters of one member list, in ascending order of id. Quorums are counted among them. */
export type VoterSet = readonly Voter[]

export function votersOf(config: Pick<EnsembleConfig, 'members'>): ReadonlySet<PeerId> {
  return new Set(voterSetOf(config).map(({ id }) => id))
}

export function voterSetOf({ members }: Pick<EnsembleConfig, 'members'>): VoterSet {
  return members
    .filter(({ role, weight = 1 }) => role === 'participant' && weight > 0)
    .map(({ id, weight = 1, group }) => ({ id, weight, ...(group === undefined ? {} : { group }) }))
}

/** True when both sets have the same voters with the same weights and groups. */
export function sameVoterSet(one: VoterSet, other: VoterSet): boolean {
  const isSame = (voter: Voter, index: number) => {
    const { id, weight = 1, group } = other[index]!
    return voter.id === id && (voter.weight ?? 1) === weight && voter.group === group
  }
  return one.length === other.length && one.every(isSame)
}
