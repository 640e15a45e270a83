import type { SessionId } from '../ids.js'
import type { Zxid } from '../zxid.js'
import type { Acl } from './acl.js'
import { type Owner, sessionOf } from './owner.js'
import type { ZnodeData } from './znode-data.js'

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
