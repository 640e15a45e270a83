/**
 * The first frame of a link, in both directions: the peer, its ensemble, its members and its protocol versions.
 * Each side checks the other's hello. A refusal is sent back, so both sides can log why there is no link.
 *
 * - These are pure functions. The host enforces the deadline.
 * - A frame that is neither a hello nor a refusal is PROTOCOL_ERROR.
 * - Both sides choose the same protocol version: the highest that both speak.
 * See E8 and E9.
 */
import { type ErrorCode, type ownCodes, ZooKeeperError } from '../../model/errors.ts'
import type { HealthCode } from '../../model/health-causes.ts'
import { isPeerId, type PeerId } from '../../model/ids.ts'
import { invariant } from '../../model/invariant.ts'
import type { EnsembleConfig, MemberRole } from '../../model/members/ensemble-config.ts'
import { FORMER_RELEASE } from '../../model/release.ts'
import { memberLines } from './member-lines.ts'
import { FIRST_FRAME_BYTES_MAX } from './transport.ts'
import { transportError } from './transport-errors.ts'

export interface Hello {
  /** The range of peer protocol versions this side speaks, 1 … 65535. */
  readonly protocolLowest: number
  readonly protocolHighest: number
  /** The ensemble's name, which identifies it: at most 255 bytes of UTF-8. `vivarium recover` gives a new one. */
  readonly ensemble: string
  readonly peer: PeerId
  /** Identifies this peer's data directory: 32 hexadecimal digits. */
  readonly incarnation: string
  /** From `membersHash`. */
  readonly membersHash: string
  readonly role: MemberRole
}

export interface Refusal {
  readonly code: RefusalCode
  /** At most 500 characters are sent. */
  readonly reason: string
  /** From `memberLines`. Sent after the reason if all of them fit into the frame. */
  readonly members?: readonly string[]
}

/** The codes that a refusal may carry. Any other code from an unauthenticated peer is an error. */
export const refusalCodes = [
  'HANDSHAKE_REFUSED',
  'DUPLICATE_PEER',
  'ENSEMBLE_MISMATCH',
  'MEMBERS_MISMATCH',
  'PROTOCOL_ERROR',
  'OVERLOADED',
  'CLOSED',
] as const satisfies readonly (typeof ownCodes)[number][]
export type RefusalCode = (typeof refusalCodes)[number]

type HelloCheck =
  | { readonly accepted: true; readonly protocol: number }
  | { readonly accepted: false; readonly code: RefusalCode; readonly reason: string }

/**
 * Decides from both hellos whether there is a link.
 *
 * @param expected the peer that was dialled. Undefined on the accepting side.
 * @param sameMembers whether different member lists are refused. False while only one side may know of a change.
 */
export function checkHello(own: Hello, theirs: Hello, expected?: PeerId, { sameMembers = true } = {}): HelloCheck {
  const protocol = Math.min(own.protocolHighest, theirs.protocolHighest)
  if (protocol < Math.max(own.protocolLowest, theirs.protocolLowest)) {
    const versions = `no common protocol version: ${versionsOf(own)} here, ${versionsOf(theirs)} there`
    const remedy =
      theirs.protocolHighest < own.protocolLowest
        ? `Upgrade peer ${theirs.peer} to release ${FORMER_RELEASE} first`
        : `Upgrade peer ${own.peer} one release at a time`
    return refuse('PROTOCOL_ERROR', `${versions}. ${remedy}`)
  }
  if (own.ensemble !== theirs.ensemble) {
    return refuse('ENSEMBLE_MISMATCH', `this is ensemble '${own.ensemble}', that is '${theirs.ensemble}'`)
  }
  if (own.peer === theirs.peer) {
    return refuse('DUPLICATE_PEER', `two peers have the id ${own.peer}`)
  }
  if (expected !== undefined && theirs.peer !== expected) {
    return refuse('HANDSHAKE_REFUSED', `peer ${expected} was dialled, peer ${theirs.peer} answered`)
  }
  if (sameMembers && own.membersHash !== theirs.membersHash) {
    return refuse('MEMBERS_MISMATCH', `peers ${own.peer} and ${theirs.peer} have different lists of members`)
  }
  return { accepted: true, protocol }
}

/**
 * 16 hexadecimal digits, equal for equal members (id, address, role, weight, group). The order of the members and the
 * version of the config do not matter.
 */
export function membersHash(config: EnsembleConfig): string {
  const lines = memberLines(config).map(line => `${line}\n`)
  return fnv1a64(new TextEncoder().encode(lines.join('')))
}

const OFFSET_BASIS = 0xcbf29ce484222325n
const PRIME = 0x100000001b3n

/**
 * 64-bit FNV-1a (Fowler, Noll, Vo) as 16 lowercase hexadecimal digits. It detects mistakes only: collisions are easy to
 * make. Bigints are fast enough, because this runs once per member list.
 */
export function fnv1a64(bytes: Uint8Array): string {
  let hash = OFFSET_BASIS
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * PRIME)
  return hash.toString(16).padStart(16, '0')
}

// Layout: magic (4) kind (1) layout version (1), then
//   hello:   lowest (2) highest (2) peer (1) role (1) members hash (8) incarnation (16) ensemble (1 + n) zero (1)
//   refusal: index of the code (1) reason (2 + n)
// The final zero marks an optional part as absent.

const MAGIC = 0x5649_5641 // VIVA
/** The kinds of handshake frames. Only transports/tcp uses nonces and proofs, for its shared secret. */
export const handshakeKinds = {
  hello: 1,
  refusal: 2,
  nonce: 3,
  proof: 4,
  joinRequest: 5,
  view: 8,
  notice: 9,
  report: 10,
  tunnel: 11,
} as const
const LAYOUT_VERSION = 1
/** Magic, kind and layout version. Each of these frames begins with them. */
export const HANDSHAKE_HEAD_BYTES = 6
const HEAD_BYTES = HANDSHAKE_HEAD_BYTES
const HELLO_FIXED_BYTES = HEAD_BYTES + 2 + 2 + 1 + 1 + 8 + 16
const REASON_LENGTH_MAX = 500
const VERSION_MAX = 65_535
const roles: readonly MemberRole[] = ['participant', 'observer']

/** Throws InvariantViolation if this side's own hello is invalid. */
export function encodeHello(hello: Hello): Uint8Array {
  const ensemble = new TextEncoder().encode(hello.ensemble)
  invariant(ensemble.length > 0 && ensemble.length <= 255, 'the name of an ensemble has 1 … 255 bytes')
  invariant(
    isVersionRange(hello.protocolLowest, hello.protocolHighest),
    'protocol versions are 1 … 65535, lowest first',
  )
  invariant(isPeerId(hello.peer), 'a peer id is 1 … 254')
  const bytes = new Uint8Array(HELLO_FIXED_BYTES + 1 + ensemble.length + 1)
  const view = writeHandshakeHead(bytes, handshakeKinds.hello)
  view.setUint16(6, hello.protocolLowest)
  view.setUint16(8, hello.protocolHighest)
  view.setUint8(10, hello.peer)
  view.setUint8(11, roles.indexOf(hello.role))
  writeHex(bytes, 12, hello.membersHash, 8)
  writeHex(bytes, 20, hello.incarnation, 16)
  bytes[HELLO_FIXED_BYTES] = ensemble.length
  bytes.set(ensemble, HELLO_FIXED_BYTES + 1)
  return bytes
}

/** Throws PROTOCOL_ERROR for an invalid frame. For a refusal, throws the ZooKeeperError that it carries. */
export function decodeHello(bytes: Uint8Array): Hello {
  if (isRefusal(bytes)) {
    const { code, reason } = decodeRefusal(bytes)
    throw new ZooKeeperError(code, `refused by the other side: ${reason}`)
  }
  const view = readHead(bytes, handshakeKinds.hello, HELLO_FIXED_BYTES + 2)
  const protocolLowest = view.getUint16(6)
  const protocolHighest = view.getUint16(8)
  const peer: number = view.getUint8(10)
  const role = roles[view.getUint8(11)]
  if (!isVersionRange(protocolLowest, protocolHighest)) throw malformed('protocol versions')
  if (!isPeerId(peer)) throw malformed('peer id')
  if (role === undefined) throw malformed('role')
  const nameEnd = HELLO_FIXED_BYTES + 1 + bytes[HELLO_FIXED_BYTES]!
  if (nameEnd + 1 !== bytes.length || bytes[nameEnd] !== 0) throw malformed('length')
  const ensemble = readText(bytes.subarray(HELLO_FIXED_BYTES + 1, nameEnd))
  if (ensemble === '') throw malformed('ensemble name')
  return {
    protocolLowest,
    protocolHighest,
    ensemble,
    peer,
    incarnation: readHex(bytes, 20, 16),
    membersHash: readHex(bytes, 12, 8),
    role,
  }
}

export function encodeRefusal({ code, reason, members = [] }: Refusal): Uint8Array {
  const short = new TextEncoder().encode(reason.slice(0, REASON_LENGTH_MAX))
  const long = new TextEncoder().encode(`${reason.slice(0, REASON_LENGTH_MAX)}: ${members.join('; ')}`)
  const text = members.length === 0 || long.length > FIRST_FRAME_BYTES_MAX - HEAD_BYTES - 3 ? short : long
  const bytes = new Uint8Array(HEAD_BYTES + 3 + text.length)
  const view = writeHandshakeHead(bytes, handshakeKinds.refusal)
  view.setUint8(6, refusalCodes.indexOf(code))
  view.setUint16(7, text.length)
  bytes.set(text, 9)
  return bytes
}

/** Whether a frame claims to be a refusal, which may come in place of a hello or after it. */
export function isRefusal(bytes: Uint8Array): boolean {
  return bytes.length > HEAD_BYTES && viewOf(bytes).getUint32(0) === MAGIC && bytes[4] === handshakeKinds.refusal
}

/** Throws PROTOCOL_ERROR for any other frame. Replaces control characters in the reason, because it is logged. */
export function decodeRefusal(bytes: Uint8Array): Refusal {
  const view = readHead(bytes, handshakeKinds.refusal, HEAD_BYTES + 3)
  const code = refusalCodes[view.getUint8(6)]
  if (code === undefined) throw malformed('code')
  if (view.getUint16(7) !== bytes.length - 9) throw malformed('length')
  return { code, reason: readText(bytes.subarray(9)).replace(/\p{Cc}/gu, '?') }
}

/** For logs. @example 'DUPLICATE_PEER: refused by the other side: two peers have the id 2' */
export function refusalIn(frame: Uint8Array): string {
  try {
    const { code, reason } = decodeRefusal(frame)
    return `${code}: refused by the other side: ${reason}`
  } catch (error) {
    return String(error)
  }
}

function refuse(code: RefusalCode, reason: string): HelloCheck {
  return { accepted: false, code, reason }
}

function versionsOf(hello: Hello): string {
  return `${hello.protocolLowest} … ${hello.protocolHighest}`
}

function isVersionRange(lowest: number, highest: number): boolean {
  return lowest >= 1 && lowest <= highest && highest <= VERSION_MAX
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

/** Fills the first HANDSHAKE_HEAD_BYTES. */
export function writeHandshakeHead(bytes: Uint8Array, kind: number): DataView {
  const view = viewOf(bytes)
  view.setUint32(0, MAGIC)
  view.setUint8(4, kind)
  view.setUint8(5, LAYOUT_VERSION)
  return view
}

/** The kind in the head of a frame. Undefined without a head of this layout. */
export function handshakeKindOf(bytes: Uint8Array): number | undefined {
  if (bytes.length < HEAD_BYTES || viewOf(bytes).getUint32(0) !== MAGIC || bytes[5] !== LAYOUT_VERSION) return undefined
  return bytes[4]
}

function readHead(bytes: Uint8Array, kind: number, bytesMin: number): DataView {
  const view = viewOf(bytes)
  if (bytes.length < HEAD_BYTES || bytes.length > FIRST_FRAME_BYTES_MAX) throw malformed('length')
  if (view.getUint32(0) !== MAGIC) throw malformed('magic: this is no vivarium peer')
  if (view.getUint8(4) === handshakeKinds.nonce)
    throw malformed('the other side has a shared secret, this one has none', 'wrong-secret')
  if (view.getUint8(4) !== kind) throw malformed('kind')
  if (view.getUint8(5) !== LAYOUT_VERSION) throw malformed(`layout version ${view.getUint8(5)}`)
  if (bytes.length < bytesMin) throw malformed('length')
  return view
}

function malformed(what: string, health: HealthCode = 'link-refused'): ZooKeeperError {
  return transportError('PROTOCOL_ERROR', `malformed handshake: ${what}`, { health })
}

function readText(bytes: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    throw malformed('text')
  }
}

function writeHex(bytes: Uint8Array, offset: number, digits: string, length: number): void {
  invariant(digits.length === 2 * length && /^[0-9a-f]*$/.test(digits), `${2 * length} lowercase hexadecimal digits`)
  for (let i = 0; i < length; i++) bytes[offset + i] = Number.parseInt(digits.slice(2 * i, 2 * i + 2), 16)
}

function readHex(bytes: Uint8Array, offset: number, length: number): string {
  let digits = ''
  for (let i = 0; i < length; i++) digits += bytes[offset + i]!.toString(16).padStart(2, '0')
  return digits
}

/** Maps any error code to one that a refusal may carry. */
export function refusalCodeOf(code: ErrorCode): RefusalCode {
  return (refusalCodes as readonly ErrorCode[]).includes(code) ? (code as RefusalCode) : 'HANDSHAKE_REFUSED'
}
