/**
 * A roster: what a peer knows of the members, and where it is. Peers whose list may change exchange rosters after the
 * hellos, and again over the link when theirs changes. docs/format.md "Rosters".
 *
 * - A decoded roster has checked values only. Anything else is PROTOCOL_ERROR.
 * - Unknown fields are ignored, so a later release may add some.
 */

import { isPeerId, type PeerId } from '../../model/ids.js'
import { votersOf } from '../../model/members/ensemble-config.js'
import {
  bytesOfList,
  hasShape,
  isLoggedList,
  isText,
  type LoggedList,
  listOf,
  parseAs,
} from '../../model/members/member-list.js'
import { sameZxid, ZERO } from '../../model/zxid.js'
import { HANDSHAKE_HEAD_BYTES, handshakeKindOf, handshakeKinds, writeHandshakeHead } from './handshake.js'
import { transportError } from './transport-errors.js'

export interface Roster {
  /** Of the data directory, as in `Member`. The hello has another one for each copy of the directory. */
  readonly incarnation: string
  /** Of the list in the sender's options. It decides while neither side knows a committed list. */
  readonly membersHash: string
  /** The newest committed list that the sender knows. */
  readonly list?: LoggedList | undefined
  /** Where the sender listens. Undefined if it knows only a wildcard. */
  readonly address?: string | undefined
  /** Where the sender's options have the receiver, which may know only a wildcard. */
  readonly yours?: string | undefined
  /** Addresses that the sender has left. An entry of the sender with one of them is out of date. */
  readonly left: readonly string[]
  /** Linked peers that are not where `list` has them. */
  readonly moved: readonly Whereabouts[]
}

export interface Whereabouts {
  readonly peer: PeerId
  readonly incarnation: string
  readonly address: string
}

/** The first version of the peer protocol with rosters. */
export const ROSTERS_SINCE = 5
/** In a hello, in place of the hash of the members: rosters follow. Earlier releases see another list, and refuse. */
export const ROSTERS_FOLLOW = '0000000000000000'
/** With these two, a roster that repeats what other peers have said fits into a frame. */
const LIST_BYTES_MAX = 3 * 1024 * 1024
const TEXT_LENGTH_MAX = 512

export function isRoster(frame: Uint8Array): boolean {
  // Every frame of a link passes here, so one byte decides for most.
  return frame[4] === handshakeKinds.roster && handshakeKindOf(frame) !== undefined
}

export function encodeRoster(roster: Roster): Uint8Array {
  const frame = new TextEncoder().encode(' '.repeat(HANDSHAKE_HEAD_BYTES) + JSON.stringify(roster))
  writeHandshakeHead(frame, handshakeKinds.roster)
  return frame
}

/** Throws PROTOCOL_ERROR. */
export function decodeRoster(frame: Uint8Array): Roster {
  const text = isRoster(frame) ? new TextDecoder().decode(frame.subarray(HANDSHAKE_HEAD_BYTES)) : ''
  const roster = parseAs(hasRosterShape, text)
  if (roster === undefined) throw transportError('PROTOCOL_ERROR', 'malformed roster')
  const { incarnation, membersHash, list, address, yours, left, moved } = roster
  return { incarnation, membersHash, list, address, yours, left, moved }
}

function hasRosterShape(value: unknown): value is Roster {
  const moved = listOf(each => hasShape(each, { peer: isPeerId, incarnation: isShort, address: isShort }, {}))
  const required = { incarnation: isShort, membersHash: isShort, left: listOf(isShort), moved }
  return hasShape(value, required, { list: isCommittedList, address: isShort, yours: isShort })
}

function isShort(value: unknown): boolean {
  return isText(value) && (value as string).length <= TEXT_LENGTH_MAX
}

/** The core may be started with this list, and the list is sent on. */
function isCommittedList(value: unknown): boolean {
  if (!isLoggedList(value) || sameZxid(value.version, ZERO)) return false
  const ascends = value.members.every(({ id }, index, all) => index === 0 || id > all[index - 1]!.id)
  return ascends && votersOf(value).size > 0 && bytesOfList(value).length <= LIST_BYTES_MAX
}
