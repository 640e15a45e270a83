/**
 * The leader's decisions, with final paths, versions and counters. Replicas apply them without further choices.
 * Applying is deterministic (Z26): every replica reaches the same state from the same txns.
 */

import type { ReplyCode } from '../errors.js'
import type { SessionId } from '../ids.js'
import type { DynamicConfig } from '../members/member-list.js'
import type { Acl } from '../tree/acl.js'
import type { Owner } from '../tree/owner.js'
import type { Zxid } from '../zxid.js'

export interface CreateTxn {
  readonly kind: 'create'
  readonly path: string
  readonly data: Uint8Array | null
  readonly acl: Acl
  readonly owner: Owner | undefined
  /** The parent's stored cversion after this create (signed 32 bits). */
  readonly parentCversion: number
}
export interface DeleteTxn {
  readonly kind: 'delete'
  readonly path: string
  /** The mzxid of the deleted version, so that a znode's history can be followed. */
  readonly replaces: Zxid
}
export interface SetDataTxn {
  readonly kind: 'setData'
  readonly path: string
  readonly data: Uint8Array | null
  /** The new version. */
  readonly version: number
  /** The mzxid of the replaced version. */
  readonly replaces: Zxid
}
export interface SetAclTxn {
  readonly kind: 'setAcl'
  readonly path: string
  readonly acl: Acl
  /** The new aversion. */
  readonly version: number
}
/** Only inside a multi. */
export interface CheckTxn {
  readonly kind: 'check'
  readonly path: string
  readonly version: number
}
export interface CreateSessionTxn {
  readonly kind: 'createSession'
  readonly session: SessionId
  readonly timeoutMs: number
  readonly password: Uint8Array
}
/** Deletes the session's ephemerals in path order. Applying it needs no list, because the owner index is replicated. */
export interface CloseSessionTxn {
  readonly kind: 'closeSession'
  readonly session: SessionId
  /**
   * The deleted ephemerals, for log readers that lack the tree of that time. Absent in logs of earlier releases, and if
   * the list would be too long for a record.
   */
  readonly deletes?: readonly Omit<DeleteTxn, 'kind'>[]
}
/** A new member list. It takes effect at a peer as soon as it is logged there (core/quorum/member-lists.ts). */
export interface ReconfigTxn {
  readonly kind: 'reconfig'
  readonly list: DynamicConfig
  /** The zxid of the previous reconfig txn. Zero for the first. */
  readonly replaces: Zxid
  /** The version of the previous list. It equals that of `list` in the txn that ends a joint configuration. */
  readonly follows: Zxid
}
/** A failed write. It takes a zxid and changes nothing. */
export interface ErrorTxn {
  readonly kind: 'error'
  readonly code: ReplyCode
}
/** A failed multi consists of error txns: OK before the failed step, its code, RUNTIME_INCONSISTENCY after it. */
export interface MultiTxn {
  readonly kind: 'multi'
  readonly steps: readonly StepTxn[]
}

export type StepTxn = CreateTxn | DeleteTxn | SetDataTxn | CheckTxn | ErrorTxn
export type Txn = StepTxn | SetAclTxn | CreateSessionTxn | CloseSessionTxn | MultiTxn | ReconfigTxn
