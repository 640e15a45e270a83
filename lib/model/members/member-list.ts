/**
 * The dynamic configuration (the member list stored in the log), and a request to change it.
 * - It is JSON in a txn. Once applied, it is the data of MEMBERS_PATH, so checkpoints and snapshots include it.
 * - Unknown fields are kept, so replicas of different releases store the same bytes.
 */

import { isPeerId, MAX_PEER_ID, type PeerId } from '../ids.ts'
import { compareZxid, isZxid, type Zxid } from '../zxid.ts'
import { type EnsembleConfig, isSwitch, type Member } from './ensemble-config.ts'

/** Only a reconfig writes this znode. */
export const MEMBERS_PATH = '/zookeeper/vivarium-members'

/** A member list as the log records it, with the former list while a change is in progress. */
export interface DynamicConfig extends EnsembleConfig {
  /** The previous list, during a joint configuration. Every decision then needs a quorum of both lists. */
  readonly former?: readonly Member[]
  /** New member ids are assigned after this one. It only moves forward, and wraps from 254 to 1. */
  readonly lastId?: PeerId
  /** A random id chosen at bootstrap. It distinguishes ensembles with the same name. */
  readonly founding?: string
}

export interface MemberChange {
  /** Added after `leave`. An entry replaces the member with its id. */
  readonly join?: readonly Member[]
  readonly leave?: readonly PeerId[]
  /** The whole list. `join` and `leave` are then ignored. */
  readonly members?: readonly Member[]
  /** The version that the current list must have. */
  readonly version?: Zxid
  /** The format in which a user gave the entries (changed-members.ts). @default complete entries, from a host */
  readonly source?: 'options' | 'text'
  /** The client's peer could not parse the entries. The leader replies with this code, after its earlier checks. */
  readonly malformed?: 'BAD_ARGUMENTS' | 'MARSHALLING_ERROR'
}

/** Keeps the longest list within one frame. */
const MEMBER_CHARACTERS_MAX = 2048
/** The most characters that JSON needs for one character, and for a field's punctuation and number. */
const ESCAPE_LENGTH = 6
const FIELD_OVERHEAD = 32

/** Negative if `one` is earlier in the log. A joint configuration and the list that ends it share one version. */
export function compareLists(one: DynamicConfig, other: DynamicConfig): number {
  return compareZxid(one.version, other.version) || Number(!one.former) - Number(!other.former)
}

/** A list never changes, and each member needs its text several times. */
const texts = new WeakMap<DynamicConfig, string>()

export function textOfList(list: DynamicConfig): string {
  if (!texts.has(list)) texts.set(list, JSON.stringify(list))
  return texts.get(list)!
}

const asLastField = (list: DynamicConfig): string => `,"list":${textOfList(list)}}`

/** The JSON of an object with a list and other fields. The list comes last, and is not encoded again. */
export function textWithList({ list, ...others }: { readonly list?: DynamicConfig | undefined }): string {
  const text = JSON.stringify(others)
  return list === undefined ? text : text.slice(0, -1) + asLastField(list)
}

/** The JSON of the other fields, if `textWithList` has made the text with an equal list. Otherwise undefined. */
export function textWithoutList(text: string, list: DynamicConfig): string | undefined {
  const end = asLastField(list)
  return text.slice(-end.length) === end ? `${text.slice(0, -end.length)}}` : undefined
}

export function bytesOfList(list: DynamicConfig): Uint8Array {
  return new TextEncoder().encode(textOfList(list))
}

/** The inverse of `textOfList`. Undefined for any other text. */
export function listOfText(text: string): DynamicConfig | undefined {
  const list = parseAs(isDynamicConfig, text)
  return list !== undefined && textOfList(list) === text ? list : undefined
}

/** Undefined unless the text is JSON of that shape. @example parseAs(isDynamicConfig, text) */
export function parseAs<T>(fits: (value: unknown) => value is T, text: string): T | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return fits(value) ? value : undefined
  } catch {
    return undefined
  }
}

/** As `parseAs`, for records and messages. A value has one encoding there, so other white space is refused. */
export function parseExactlyAs<T>(fits: (value: unknown) => value is T, text: string): T | undefined {
  const value = parseAs(fits, text)
  return JSON.stringify(value) === text ? value : undefined
}

export function isDynamicConfig(value: unknown): value is DynamicConfig {
  const optional = { former: isMembers, lastId: isPeerId, founding: isText }
  return hasShape(value, { version: isZxid, members: isMembers }, optional)
}

export function isMemberChange(value: unknown): value is MemberChange {
  const lists = { join: isMembers, leave: listOf(isPeerId), members: isMembers }
  const [source, malformed] = [oneOf('options', 'text'), oneOf('BAD_ARGUMENTS', 'MARSHALLING_ERROR')]
  return hasShape(value, {}, { ...lists, version: isZxid, source, malformed })
}

export function isMember(value: unknown): value is Member {
  return hasShape(value, requiredOfMember, optionalOfMember) && isShortEntry(value as object)
}

/** Encodes only an entry that may be too long, because each member checks every entry of every list. */
function isShortEntry(entry: object): boolean {
  let most = 0
  for (const name in entry) {
    const field: unknown = entry[name as keyof object]
    if (typeof field === 'object') most = Number.POSITIVE_INFINITY
    else most += ESCAPE_LENGTH * (name.length + (typeof field === 'string' ? field.length : 0)) + FIELD_OVERHEAD
  }
  return most <= MEMBER_CHARACTERS_MAX || JSON.stringify(entry).length <= MEMBER_CHARACTERS_MAX
}

type Check = (value: unknown) => boolean

export const isText: Check = value => typeof value === 'string' && value !== '' && !/\p{Cc}/u.test(value)
const isCount: Check = value => typeof value === 'number' && value >>> 0 === value
const requiredOfMember = { id: isPeerId, address: isText, role: oneOf('participant', 'observer') }
const optionalOfMember = {
  weight: isCount,
  group: isCount,
  zone: isText,
  service: isText,
  incarnation: isText,
  clientAddress: isText,
  secureClientAddress: isText,
  electionPort: isCount,
  standby: isSwitch,
  volatile: isSwitch,
  leaving: isSwitch,
  stay: isText,
  process: isText,
  node: isText,
}
const isMembers = listOf(isMember)

export function oneOf(...words: readonly unknown[]): Check {
  return value => words.includes(value)
}

export function listOf(fits: Check): Check {
  return value => Array.isArray(value) && value.length <= MAX_PEER_ID && Array.from(value).every(fits)
}

export function hasShape(value: unknown, required: Record<string, Check>, optional: Record<string, Check>): boolean {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false
  const fields = value as Record<string, unknown>
  for (const name in required) if (!required[name]!(fields[name])) return false
  for (const name in fields)
    if (fields[name] !== undefined && Object.hasOwn(optional, name) && !optional[name]!(fields[name])) return false
  return true
}
