/** What the checkers know of an application's call, of all applications together, and of a session. */
import type { ReadChildren, ReadOp, ReadValue } from '../../../lib/client/calls/transaction.ts'
import type { ZooKeeperError } from '../../../lib/model/errors.ts'
import type { Need } from './checkers/access-history.ts'
import { type Proof, Proved } from './checkers/proved.ts'

export interface HostCall {
  readonly number: number
  /** To which session of its client it belongs, counted from 0. */
  session: number
  readonly kind:
    | 'create'
    | 'createMissing'
    | 'set'
    | 'delete'
    | 'deleteTree'
    | 'multi'
    | 'update'
    | 'transact'
    | 'get'
    | 'exists'
    | 'getChildren'
    | 'walk'
    | 'countDescendants'
    | 'getEphemerals'
    | 'getAcl'
    | 'setAcl'
    | 'addAuth'
    | 'whoAmI'
    | 'multiRead'
    | 'sync'
  readonly path: string
  /** The root of the client that was called. Paths in its answers are relative to it. */
  readonly root: string
  /** The values that the call writes. */
  readonly tokens: readonly string[]
  readonly version: number | undefined
  readonly invokedAt: number
  /** The newest write that any client knew to be done. */
  readonly floor: bigint
  /** What its own session had seen when it was made. */
  readonly seen: bigint
  /** The call takes several requests, or its answer may come out of order. */
  readonly composite: boolean
  /** The permissions that the call needs. Undefined if it takes several requests, each with its own needs. */
  readonly needs: readonly Need[] | undefined
  /** Its ACL names the caller's own identities (scheme `auth`). */
  readonly ownAcl: boolean
  /** The identity that an addAuth proves. Undefined if the credentials are wrong. */
  readonly proof: Proof | undefined
  /** The read has to see every write that had returned. */
  readonly fresh: boolean
  /** The read has to see this zxid. */
  readonly atLeast: bigint
  /** The reads of a multiRead: values of some paths, children of others. */
  readonly steps: readonly ReadOp[]
  outcome: { readonly ok: unknown } | { readonly code: string; readonly outcome: string } | undefined
}

export type ReadResults = readonly (ReadValue<string> | ReadChildren | ZooKeeperError)[]

/** What any client knows, over all sessions. */
export class Knowledge {
  returned = 0n
  calls = 0
  answered = 0
  /** The number of states that observables emitted. */
  states = 0
  failed = new Map<string, number>()
}

/** The errors with which a call may fail. Any other is a bug. */
export const EXPECTED = new Set([
  'NO_NODE',
  'NODE_EXISTS',
  'BAD_VERSION',
  'NOT_EMPTY',
  'NO_CHILDREN_FOR_EPHEMERALS',
  'CONNECTION_LOSS',
  'ABORTED',
  'SESSION_EXPIRED',
  'CLOSED',
  'OVERLOADED',
  'THROTTLED_OP',
  'STORAGE_LOW',
  'SESSION_MOVED',
])

/** Calls that need no leader. */
export const READS: ReadonlySet<HostCall['kind']> = new Set([
  'get',
  'exists',
  'getChildren',
  'walk',
  'countDescendants',
  'getEphemerals',
  'getAcl',
  'whoAmI',
  'multiRead',
  'addAuth',
])

/** What the peers that serve a session know of it. */
export interface SessionFacts {
  readonly proved: Proved
  /** The application has sent wrong credentials, so its client must end. */
  lied: boolean
  /** A peer without a leader serves the session. */
  readOnly: boolean
  /** Sessions start as local ones. They are upgraded when they create an ephemeral, or never. */
  readonly local: 'upgraded' | 'never upgraded' | undefined
}

export function trustedFacts(): SessionFacts {
  return { proved: new Proved([{ scheme: 'super', id: '' }]), lied: false, readOnly: false, local: undefined }
}
