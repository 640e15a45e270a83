/** The messages between the parent of a crash or fault test and its members. Structured clone lets bigints pass. */
import type { BasePlan } from '../harness/process-ensemble.ts'
import type { Mutant } from './mutants.ts'

/** The tick of every member. */
export const TICK_MS = 500
/** The writers are distributed over the members. */
export const WRITERS = 8

/** The load that the clients of a member make. */
export interface Pace {
  /** The pause between two bursts of a writer. */
  readonly burstPauseMs: number
  readonly sessionTimeoutMs: number
  /** Also runs the clients of observers.ts, which read behind a sync and watch. */
  readonly observe: boolean
}

export interface MemberConfig extends BasePlan {
  readonly seed: number
  readonly pace: Pace
  /** Counts the starts of this member, so that the tokens of its writers are unique. */
  readonly start: number
  readonly writers: readonly number[]
  readonly checkpointLogBytes: number
  readonly logBytesKept: number
  readonly mutant: Mutant | undefined
}

export type OperationKind = 'create' | 'sequential' | 'set' | 'cas' | 'multi' | 'failing multi' | 'ephemeral' | 'delete'

/**
 * How a write ended:
 * - `ok`: acknowledged.
 * - `refused`: the ensemble refused it.
 * - `not-applied`: the client reports that the write was never sent.
 * - `unknown`: the outcome is not known. The same holds for a write that was never reported.
 */
export interface Written {
  readonly kind: 'written'
  readonly writer: number
  /** Names this write. It is the data that was written or, for a delete, the path. */
  readonly token: string
  readonly operation: OperationKind
  readonly outcome: 'ok' | 'refused' | 'not-applied' | 'unknown'
  readonly code: string | undefined
  readonly session: bigint
  /** The znode that was created, set or deleted. For a sequential znode it is undefined until the name is known. */
  readonly path: string | undefined
  readonly version: number | undefined
  readonly zxid: bigint | undefined
  /** Nanoseconds of the machine's monotonic clock: comparable between processes. */
  readonly startedAt: bigint
  readonly endedAt: bigint
}

export interface MemberState {
  readonly zxid: bigint
  readonly digest: bigint
  readonly ephemerals: readonly { readonly path: string; readonly owner: bigint }[]
  /** Znodes for which a stream shows something other than the replica. */
  readonly unseen: readonly string[]
  /** Its own log has everything that it has applied. */
  readonly isLogged: boolean
}

/** A read behind a sync. It must not be older than any write that was acknowledged before it began. */
export interface ConfirmedRead {
  readonly kind: 'confirmed read'
  readonly member: number
  /** The replica's zxid when the sync was answered. */
  readonly zxid: bigint
  readonly path: string
  readonly version: number
  readonly startedAt: bigint
  readonly endedAt: bigint
}

export type FromMember =
  | {
      readonly kind: 'status'
      readonly role: string
      readonly epoch: number
      readonly serving: boolean
      /** For each member without a link, the reason. */
      readonly linkErrors: readonly string[]
      /** Of the machine's monotonic clock, as in Written. */
      readonly at: bigint
    }
  | Written
  | ConfirmedRead
  /** A stream of this member shows the last value that `beater` wrote. */
  | { readonly kind: 'seen'; readonly beater: number; readonly beat: number }
  | { readonly kind: 'session'; readonly writer: number; readonly session: bigint }
  | { readonly kind: 'deleting'; readonly path: string }
  | { readonly kind: 'expired'; readonly writer: number }
  | { readonly kind: 'compacting' }
  | { readonly kind: 'synchronized'; readonly by: 'snapshot' | 'truncation' }
  | { readonly kind: 'violation'; readonly what: string }
