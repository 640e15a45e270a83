/** Members, member lists and their rules. Options, requests and the leader use the same rules. */
import type { PeerId } from '../ids.ts'
import type { Zxid } from '../zxid.ts'

/** A participant votes. An observer does not. */
export type MemberRole = 'participant' | 'observer'

export const STAYS = ['permanent', 'temporary'] as const

/** Whether a member comes back after a stop. */
export type Stay = (typeof STAYS)[number]

/** One entry of the option `members`, or of a reconfiguration. */
export interface MemberOptions {
  /**
   * Where the other members dial this one, such as `tcp://10.0.0.1:2888`. A member's own entry may be a wildcard
   * (`tcp://0.0.0.0:2888`), if every member is configured that way.
   */
  readonly address: string
  /** Observers follow and serve, and do not vote. @default 'participant' */
  readonly role?: MemberRole | undefined
  /** How much a vote counts. A participant of weight 0 does not vote and never leads. @default 1 */
  readonly weight?: number | undefined
  /**
   * A quorum has more than half of the weight in each of more than half of the groups. All participants have a group,
   * or none has.
   * @default none
   */
  readonly group?: number | undefined
  /** A failure domain, such as a rack. Autopilot spreads the voters over zones. @default none */
  readonly zone?: string | undefined
  /** A member that joins writes its own option `service` here. @default none */
  readonly service?: string | undefined
  /** Autopilot may promote this observer. @default false */
  readonly standby?: boolean | undefined
  /** Autopilot writes the member's own option `autopilot.stay` here. @default none */
  readonly stay?: Stay | undefined
  /**
   * Where clients find its client port, as `host:port`. The host `0.0.0.0` stands for that of `address`. The option
   * `clientPort` opens the port.
   * @default none
   */
  readonly clientAddress?: string | undefined
  /** The same for clients with TLS. @default none */
  readonly secureClientAddress?: string | undefined
  /** The second port in `/zookeeper/config`. Only Apache ZooKeeper listens there. @default none */
  readonly electionPort?: number | undefined
}

/** A member as the log and the snapshots record it. */
export interface Member extends MemberOptions {
  readonly id: PeerId
  readonly role: MemberRole
  /** The id of the member's data directory. If unset, any directory may use this member id. */
  readonly incarnation?: string
  /** The member's data are in memory only, so it never returns after its process has ended. */
  readonly volatile?: boolean
  /** Names the member's process for its store. Absent without the option `store`. */
  readonly process?: string | undefined
  /** The machine of that process, such as a Kubernetes node. Absent unless the store's platform names it. */
  readonly node?: string | undefined
  /** The member leaves gracefully, and its leader could not be told by a notice. */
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

const SHARE_MAX = 1_000_000
const PORT_MAX = 65_535

type Rule = readonly [field: keyof Member, fits: (value: unknown) => boolean, must: string]

const isWhole = (value: unknown, min: number, max: number): boolean =>
  typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max
/** It fits into one line of `/zookeeper/config` or of a log. */
export const isLine = (value: unknown, lengthMax: number): boolean =>
  typeof value === 'string' && value.length <= lengthMax && /^[^\p{Cc}\p{Cs}]+$/u.test(value)
const isShare = (value: unknown): boolean => isWhole(value, 0, SHARE_MAX)
export const isSwitch = (value: unknown): boolean => typeof value === 'boolean'

const optionalFields: readonly Rule[] = [
  ['weight', isShare, `a whole number from 0 to ${SHARE_MAX}`],
  ['group', isShare, `a whole number from 0 to ${SHARE_MAX}`],
  ['zone', value => isLine(value, 255), 'a line of 1 to 255 characters'],
  ['service', value => isLine(value, 255), 'a line of 1 to 255 characters'],
  ['standby', isSwitch, 'true or false'],
  ['stay', value => STAYS.includes(value as Stay), "'permanent' or 'temporary'"],
  ['clientAddress', isHostAndPort, "a host and a port, such as '10.0.0.1:2181'"],
  ['secureClientAddress', isHostAndPort, "a host and a port, such as '10.0.0.1:2281'"],
  ['electionPort', isPort, `a whole number from 1 to ${PORT_MAX}`],
]

export function isPort(value: unknown): boolean {
  return isWhole(value, 1, PORT_MAX)
}

export function isHostAndPort(value: unknown): boolean {
  const port = typeof value === 'string' && /^(?:\[[\w:.%-]{2,64}\]|[\w.-]{1,253}):(\d{1,5})$/.exec(value)?.[1]
  return isPort(Number(port))
}

/** The fields of `member` may have any type. */
export function memberErrors(member: Member): string[] {
  const { address, role, weight, group } = member
  const errors: string[] = []
  if (!isLine(address, 1024)) errors.push("the address must be a string such as 'tcp://10.0.0.1:2888'")
  if (role !== 'participant' && role !== 'observer') errors.push("role must be 'participant' or 'observer'")
  if (role === 'observer' && (weight !== undefined || group !== undefined))
    errors.push('an observer has neither weight nor group')
  for (const [field, fits, must] of optionalFields)
    if (member[field] !== undefined && !fits(member[field])) errors.push(`${field} must be ${must}`)
  return errors
}

/** 1 to 7 members vote. All participants have a group, or none has. */
export function memberListErrors(members: readonly Member[]): string[] {
  const errors: string[] = []
  const participants = members.filter(({ role }) => role === 'participant')
  const without = participants.filter(({ group }) => group === undefined)
  if (without.length > 0 && without.length < participants.length)
    errors.push(`members ${without.map(({ id }) => id).join(', ')} have no group, but others have`)
  const voters = votersOf({ members }).size
  if (voters > VOTERS_MAX)
    errors.push(`members has ${voters} participants, but at most ${VOTERS_MAX} may vote: make the others observers`)
  if (voters === 0) errors.push('members has no participant that votes')
  return errors
}

/** Whether the member has the default weight and no group. */
export function isPlain({ weight = 1, group }: Member): boolean {
  return weight === 1 && group === undefined
}

/** Whether the list says of a voter that its data are in memory only. */
export function hasVolatileVoter(config: EnsembleConfig): boolean {
  const voters = votersOf(config)
  return config.members.some(({ id, volatile }) => volatile === true && voters.has(id))
}
