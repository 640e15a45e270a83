/** Members as applications write and read them: an object by id, as in the option `members`. */

import { isPeerId, MAX_PEER_ID } from '../ids.ts'
import { withJsonForm } from '../json-form.ts'
import { zxidToBigint } from '../zxid.ts'
import {
  type EnsembleConfig,
  type Member,
  type MemberOptions,
  type MemberRole,
  memberErrors,
} from './ensemble-config.ts'

export type { MemberOptions }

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
  'service',
  'standby',
  'stay',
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
  return withJsonForm({ version: zxidToBigint(version), members: Object.fromEntries(entries) })
}

export function withOptionsOnly(member: Member): Member {
  return { id: member.id, ...optionsIn(member) } as Member
}

function optionsIn(fields: object): Partial<MemberOptions> {
  // A loop, because each change of the status calls this for each member.
  const options: Record<string, unknown> = {}
  for (const name of Object.keys(fields)) {
    const value = (fields as Record<string, unknown>)[name]
    if (value !== undefined && names.has(name)) options[name] = value
  }
  return options
}
