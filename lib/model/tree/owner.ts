/**
 * The owner of a znode: 64 bits, written like a session id. ZooKeeper: `ephemeralOwner`.
 *
 * - It is the session of an ephemeral, or a sentinel that identifies a container or TTL znode.
 * - Snapshots, txns and digests contain the sentinel. Clients see such a znode without an owner.
 * - No session id equals a sentinel: its top byte is a peer id, at most 254. core/session/session-ids.ts skips the
 *   container sentinel.
 */
import type { Brand, SessionId } from '../ids.js'

/** The owner of a container or a TTL znode. */
export type LifetimeSentinel = Brand<string, 'LifetimeSentinel'>
export type Owner = SessionId | LifetimeSentinel

export const CONTAINER_SENTINEL = '8000000000000000' as LifetimeSentinel
/** ZooKeeper's layout: 8 bits 0xFF, 16 bits for the feature (0 is a TTL), 40 bits for the TTL in milliseconds. */
const EXTENDED = 'ff'
const TTL_PREFIX = `${EXTENDED}0000`
/** About 34.8 years. */
export const TTL_MAX_MS = 2 ** 40 - 1

export function isTtl(ttlMs: unknown): ttlMs is number {
  return typeof ttlMs === 'number' && Number.isInteger(ttlMs) && ttlMs >= 1 && ttlMs <= TTL_MAX_MS
}

/** @param ttlMs one that `isTtl` accepts. */
export function ttlSentinel(ttlMs: number): LifetimeSentinel {
  return (TTL_PREFIX + ttlMs.toString(16).padStart(10, '0')) as LifetimeSentinel
}

export function isSentinel(owner: Owner | undefined): owner is LifetimeSentinel {
  return owner !== undefined && (owner.startsWith(EXTENDED) || owner === CONTAINER_SENTINEL)
}

/** The session that owns an ephemeral; undefined for every other znode. */
export function sessionOf(owner: Owner | undefined): SessionId | undefined {
  return owner === undefined || isSentinel(owner) ? undefined : owner
}

/** The TTL in milliseconds. Not for the container sentinel. */
export function ttlOf(sentinel: LifetimeSentinel): number {
  return Number.parseInt(sentinel.slice(TTL_PREFIX.length), 16)
}
