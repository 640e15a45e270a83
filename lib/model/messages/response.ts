/** The answers to requests. An error is an answer too: a failed write has a zxid like any other. */

import type { ReplyCode } from '../errors.ts'
import type { Acl } from '../tree/acl.ts'
import type { Stat } from '../tree/znode.ts'
import type { Zxid } from '../zxid.ts'

export interface CreatedResponse {
  readonly kind: 'created'
  /** The final path, the number of a sequential znode included. */
  readonly path: string
  readonly stat: Stat
}
export interface StatResponse {
  readonly kind: 'stat'
  readonly stat: Stat
}
export interface DataResponse {
  readonly kind: 'data'
  readonly data: Uint8Array | null
  readonly stat: Stat
}
export interface ChildrenResponse {
  readonly kind: 'children'
  readonly children: readonly string[]
  readonly stat: Stat
}
/** An identity of a client: its scheme, and the name that the scheme shows. */
export interface ClientIdentity {
  readonly scheme: string
  readonly user: string
}
/**
 * One result per step, in order. In a failed multi, the steps before the failed one have OK.
 * The failed step has its code, and those after it have RUNTIME_INCONSISTENCY.
 */
export interface MultiResponse {
  readonly kind: 'multi'
  readonly failed: boolean
  readonly results: readonly StepResponse[]
}
export interface DoneResponse {
  readonly kind: 'done'
}
export interface ErrorResponse {
  readonly kind: 'error'
  readonly code: ReplyCode
}

/** The answer to a write, for a client that waits for the store by itself. The core never gives it. */
export interface UnstoredResponse {
  readonly kind: 'unstored'
  /** The answer holds once the store has this txn. */
  readonly needs: Zxid
  readonly response: Response
}

export type ReadStepResponse = DataResponse | ChildrenResponse | ErrorResponse
export type StepResponse = CreatedResponse | StatResponse | DoneResponse | ErrorResponse
export type Response =
  | CreatedResponse
  | StatResponse
  | DataResponse
  | ChildrenResponse
  | MultiResponse
  | DoneResponse
  | ErrorResponse
  | UnstoredResponse
  | { readonly kind: 'acl'; readonly acl: Acl; readonly stat: Stat }
  | { readonly kind: 'paths'; readonly paths: readonly string[] }
  | { readonly kind: 'count'; readonly count: number }
  | { readonly kind: 'identities'; readonly identities: readonly ClientIdentity[] }
  /** One result per step, in order. A failed step does not affect the others. */
  | { readonly kind: 'multiRead'; readonly results: readonly ReadStepResponse[] }

/** An answer, with the last zxid that the replica had applied. */
export interface ResponseAt {
  readonly zxid: Zxid
  readonly response: Response
  /** See `UnstoredResponse`. */
  readonly needs?: Zxid
}

export const DONE: DoneResponse = Object.freeze({ kind: 'done' })

/** A request needs the store, which is late. It has no effect. The client port knows this answer by its identity. */
export const STORE_REFUSAL: ErrorResponse = Object.freeze({ kind: 'error', code: 'THROTTLED_OP' })

export function errorResponse(code: ReplyCode): ErrorResponse {
  return { kind: 'error', code }
}
