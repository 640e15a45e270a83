/**
 * Branded types, so that one kind of id cannot be passed for another.
 * A value gets its brand where it enters: in options, the handshake or a decoder.
 */
declare const brand: unique symbol
/** Makes ids of different kinds incompatible for the compiler. At run time it is a plain `T`. */
export type Brand<T, Name extends string> = T & { readonly [brand]: Name }

/** A member of the ensemble (ZooKeeper's sid / myid): 1 … 254. */
export type PeerId = Brand<number, 'PeerId'>

/**
 * The 64 bits of a session id as 16 lowercase hexadecimal digits.
 * It is a string because maps use it as a key, and a double cannot hold 64 bits.
 */
export type SessionId = Brand<string, 'SessionId'>
/** The session id of the txns that a peer makes by itself. */
export const NO_SESSION = '0000000000000000' as SessionId

/** One established connection between two peers. Ids are never reused, so a late event of an old link is detected. */
export type LinkId = Brand<number, 'LinkId'>

/** One client attached to this peer: an in-process `Client` or a jute connection. Never reused while the peer lives. */
export type ClientId = Brand<number, 'ClientId'>

/** A storage operation. Its completion carries the number of the effect that started it. */
export type OperationNumber = Brand<number, 'OperationNumber'>

export const MAX_PEER_ID = 254

/** @example namedIds('voter', [2, 3]) // 'voters 2, 3' */
export function namedIds(noun: string, ids: readonly PeerId[]): string {
  return `${noun}${ids.length === 1 ? '' : 's'} ${ids.join(', ')}`
}

export function isPeerId(value: unknown): value is PeerId {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= MAX_PEER_ID
}

export function isSessionId(value: unknown): value is SessionId {
  return typeof value === 'string' && value.length === 16 && /^[0-9a-f]{16}$/.test(value)
}

/**
 * The 64 bits as one bigint, for the public API.
 * @example sessionIdToBigint('0100000000000001' as SessionId) // 72057594037927937n
 */
export function sessionIdToBigint(session: SessionId): bigint {
  return BigInt(`0x${session}`)
}

export function sessionIdFromBigint(value: bigint): SessionId {
  return BigInt.asUintN(64, value).toString(16).padStart(16, '0') as SessionId
}

/** A zxid or session id of the public API, as ZooKeeper's tools print it. */
export function formatId(id: bigint): string {
  return `0x${BigInt.asUintN(64, id).toString(16)}`
}

/** Every write carries a session id. A cached string needs no formatting, and V8 has already hashed it. */
const RECENT = 1024
const recentWords = new Uint32Array(2 * RECENT)
const recentIds = new Array<SessionId | undefined>(RECENT).fill(undefined)

/** Joins two unsigned 32-bit halves, the higher first. */
export function sessionIdFromWords(high: number, low: number): SessionId {
  // The low bits are a peer's session counter. The highest byte is its peer id.
  const slot = (low + 97 * (high >>> 24)) & (RECENT - 1)
  const known = recentIds[slot]
  if (known !== undefined && recentWords[2 * slot] === high && recentWords[2 * slot + 1] === low) return known
  const id = (hexOfWord(high) + hexOfWord(low)) as SessionId
  recentWords[2 * slot] = high
  recentWords[2 * slot + 1] = low
  recentIds[slot] = id
  return id
}

const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

/** `toString(16)` treats a word above 2³¹ as a double, which is slow. */
function hexOfWord(word: number): string {
  return HEX[word >>> 24]! + HEX[(word >>> 16) & 0xff]! + HEX[(word >>> 8) & 0xff]! + HEX[word & 0xff]!
}
