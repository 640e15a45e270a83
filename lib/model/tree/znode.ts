import type { Brand, SessionId } from '../ids.ts'
import type { Zxid } from '../zxid.ts'
import type { Acl } from './acl.ts'
import type { ZnodeData } from './znode-data.ts'

/**
 * One stored znode. It is replaced and never mutated, so a checkpoint or reader can keep it.
 * Its children follow from the paths. Its data is a private copy, never a view onto a socket's or store's buffer.
 */
export interface Znode {
  readonly data: ZnodeData
  readonly acl: Acl
  readonly czxid: Zxid
  readonly mzxid: Zxid
  readonly pzxid: Zxid
  /** Wall-clock milliseconds, from the txn. */
  readonly ctime: number
  readonly mtime: number
  /** Signed 32 bits, wraps. */
  readonly version: number
  /** The stored form: the number of children ever created. */
  readonly cversion: number
  readonly aversion: number
  /** The session of an ephemeral, or the sentinel of a container or TTL znode. */
  readonly owner: Owner | undefined
}

/** A znode in a tree. Every producer sets the properties in this order, so that all have one hidden class. */
export interface StoredZnode extends Znode {
  /** The CRC-32 state after path and data (`contentState`), reused when only the Stat changes. */
  readonly content: number
}

/** One znode that a txn has touched, before and after it. */
export interface TouchedZnode {
  readonly path: string
  /** Undefined if the txn created it. */
  readonly before: Znode | undefined
  /** Undefined if the txn deleted it. */
  readonly after: Znode | undefined
  /** The child count of `after` at that moment, for its Stat. */
  readonly numChildren: number
}

/** A znode's Stat inside the peer. The public API shows zxids and the owner as bigints. */
export interface Stat extends Omit<Znode, 'data' | 'acl' | 'owner'> {
  /** As clients see it, children created + deleted: 2 × stored − numChildren. */
  readonly cversion: number
  /** The session that owns an ephemeral; undefined for every other znode. */
  readonly ephemeralOwner: SessionId | undefined
  readonly dataLength: number
  readonly numChildren: number
}

export function statFrom(znode: Znode, numChildren: number): Stat {
  return {
    czxid: znode.czxid,
    mzxid: znode.mzxid,
    pzxid: znode.pzxid,
    ctime: znode.ctime,
    mtime: znode.mtime,
    version: znode.version,
    cversion: (2 * znode.cversion - numChildren) | 0,
    aversion: znode.aversion,
    ephemeralOwner: sessionOf(znode.owner),
    dataLength: znode.data === null ? 0 : znode.data.length,
    numChildren,
  }
}

/** The owner of a container or a TTL znode. */
export type LifetimeSentinel = Brand<string, 'LifetimeSentinel'>

/**
 * The owner of a znode: 64 bits, written like a session id. ZooKeeper: `ephemeralOwner`.
 *
 * - It is the session of an ephemeral, or a sentinel that identifies a container or TTL znode.
 * - Snapshots, txns and digests contain the sentinel. Clients see such a znode without an owner.
 * - No session id equals a sentinel: its top byte is a peer id, at most 254. core/session/session-ids.ts skips the
 *   container sentinel.
 */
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
