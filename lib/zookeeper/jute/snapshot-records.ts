/** The records in an Apache ZooKeeper snapshot, which the AdminServer writes and `vivarium import` reads. */
import type { SessionId } from '../../model/ids.js'
import type { Zxid } from '../../model/zxid.js'
import { type AclRecord, acl } from './records.js'
import { buffer, int, list, long, record, session, zxid } from './schema.js'

export const MAGIC = 0x5a4b534e // ZKSN
export const VERSION = 2
export const header = record<{ magic: number; version: number; dbId: number }>({ magic: int, version: int, dbId: long })
export interface SessionTimeout {
  readonly id: SessionId
  readonly timeout: number
}
export const timeout = record<SessionTimeout>({ id: session, timeout: int })
export const numberedAcl = record<{ number: number; acl: readonly AclRecord[] }>({ number: long, acl: list(acl) })

interface NodeRecord {
  readonly data: Uint8Array | null
  /** The key of an ACL in the ACL cache that precedes the znodes. */
  readonly acl: number
  readonly czxid: Zxid
  readonly mzxid: Zxid
  readonly ctime: number
  readonly mtime: number
  readonly version: number
  readonly cversion: number
  readonly aversion: number
  /** For containers and TTL znodes, these 64 bits hold ZooKeeper's sentinel values. */
  readonly ephemeralOwner: SessionId
  readonly pzxid: Zxid
}
/** A znode, after its path. */
export const nodeFields = record<NodeRecord>({
  data: buffer,
  acl: long,
  czxid: zxid,
  mzxid: zxid,
  ctime: long,
  mtime: long,
  version: int,
  cversion: int,
  aversion: int,
  ephemeralOwner: session,
  pzxid: zxid,
})
export const digest = record<{ zxid: Zxid; version: number; digest: number }>({ zxid, version: int, digest: long })

/** Ends the list of znodes, and each seal. */
export const END = '/'
export const END_BYTES = 5
export const SEAL_BYTES = 8 + END_BYTES

/** ZooKeeper's key for OPEN_ACL_UNSAFE. */
export const OPEN = -1
