/** The records in an Apache ZooKeeper snapshot, which the AdminServer writes and `vivarium import` reads. */
import { acl } from './records.ts'
import { buffer, type Decoded, int, list, long, record, session, zxid } from './schema.ts'

export const MAGIC = 0x5a4b534e // ZKSN
export const VERSION = 2
export const header = record({ magic: int, version: int, dbId: long })
export const timeout = record({ id: session, timeout: int })
export type SessionTimeout = Decoded<typeof timeout>

export const numberedAcl = record({ number: long, acl: list(acl) })

/** A znode, after its path. */
export const nodeFields = record({
  data: buffer,
  /** The key of an ACL in the ACL cache that precedes the znodes. */
  acl: long,
  czxid: zxid,
  mzxid: zxid,
  ctime: long,
  mtime: long,
  version: int,
  cversion: int,
  aversion: int,
  /** For containers and TTL znodes, these 64 bits hold ZooKeeper's sentinel values. */
  ephemeralOwner: session,
  pzxid: zxid,
})
export const DIGEST_VERSION = 2
export const digest = record({ zxid, version: int, digest: long })

/** Ends the list of znodes, and each seal. */
export const END = '/'
export const END_BYTES = 5
export const SEAL_BYTES = 8 + END_BYTES

/** ZooKeeper's key for OPEN_ACL_UNSAFE. */
export const OPEN = -1
