/** Members as applications write and read them: an object by id, as in the option `members`. */

import { isPeerId, MAX_PEER_ID } from '../ids.js'
import { zxidToBigint } from '../zxid.js'
import type { EnsembleConfig, Member, MemberRole } from './ensemble-config.js'
import { memberErrors } from './member-rules.js'

export interface MemberOptions {
  /**
   * Where the other members dial this one, such as `tcp://10.0.0.1:2888`. A member's own entry may be a wildcard
   * (`tcp://0.0.0.0:2888`), if every member is configured that way.
   */
  readonly address: string
  /** Observers follow and serve, and do not vote. @default 'participant' */
  readonly role?: MemberRole
  /** How much a vote counts. A participant of weight 0 does not vote and never leads. @default 1 */
  readonly weight?: number
  /**
   * A quorum has more than half of the weight in each of more than half of the groups. All participants have a group,
   * or none has.
   * @default none
   */
  readonly group?: number
  /** A failure domain, such as a rack. Autopilot spreads the voters over zones. @default none */
  readonly zone?: string
  /** Autopilot may promote this observer. @default false */
  readonly standby?: boolean
  /**
   * Where clients find its client port, as `host:port`. The host `0.0.0.0` stands for that of `address`. The option
   * `clientPort` opens the port.
   * @default none
   */
  readonly clientAddress?: string
  /** The same for clients with TLS. @default none */
  readonly secureClientAddress?: string
  /** The second port in `/zookeeper/config`. Only Apache ZooKeeper listens there. @default none */
  readonly electionPort?: number
}

/** Members by id. A string is the address of a participant. */
export type MemberEntries = Readonly<Record<number, string | MemberOptions>>

/** The members of an ensemble at one moment. */
export interface MemberList {
  /** The zxid of the change that made this list. `0n` for a static list from the options. */
  readonly version: bigint
  /** By id. `reconfigure` and `Peer.open` take these entries as they are. */
  readonly members: Readonly<Record<number, MemberOptions & { readonly role: MemberRole }>>
}

const names: ReadonlySet<string> = new Set<keyof MemberOptions>([
  'address',
  'role',
  'weight',
  'group',
  'zone',
  'standby',
  'clientAddress',
  'secureClientAddress',
  'electionPort',
])

/** The entries with a valid id, address and role, by id. @param option the name of `given` in validation errors */
export function readEntries(given: MemberEntries, option: string, errors: string[]): Member[] {
  return Object.entries(given).flatMap(([key, value]) => {
    const id = Number(key)
    const fields = typeof value === 'object' && value !== null && !Array.isArray(value) ? value : { address: value }
    const member = { id, role: 'participant', ...optionsIn(fields) } as Member
    const unknown = Object.keys(fields).filter(name => !names.has(name))
    const wrong = memberErrors(member)
    const hasId = isPeerId(id) && String(id) === key
    if (!hasId) wrong.unshift(`the id must be a whole number from 1 to ${MAX_PEER_ID}`)
    if (unknown.length > 0) wrong.push(`${unknown.join(', ')} is not an option`)
    errors.push(...wrong.map(error => `${option}.${key}: ${error}`))
    const { address, role } = member
    return hasId && memberErrors({ id, address, role }).length === 0 ? [member] : []
  })
}

/** A copy without the fields that only the ensemble sets. */
export function toMemberList({ version, members }: EnsembleConfig): MemberList {
  const entries = members.map(member => [member.id, optionsIn(member)])
  return { version: zxidToBigint(version), members: Object.fromEntries(entries) }
}

export function withOptionsOnly(member: Member): Member {
  return { id: member.id, ...optionsIn(member) } as Member
}

function optionsIn(fields: object): Partial<MemberOptions> {
  return Object.fromEntries(Object.entries(fields).filter(([name, value]) => names.has(name) && value !== undefined))
}
