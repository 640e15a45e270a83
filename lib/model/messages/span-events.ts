/**
 * What a leader reports about a traced request: when it received the request, and the outcome.
 * Both are effects of the core. They contain no znode data and no client identity.
 */
import type { ErrorCode, Outcome } from '../errors.ts'
import type { PeerId, SessionId } from '../ids.ts'
import type { Zxid } from '../zxid.ts'
import type { TraceableRequest } from './request.ts'
import type { TraceContext } from './trace-context.ts'

/** `ok`, or the outcome of a failure. */
export type SpanOutcome = 'ok' | Outcome

export interface SpanBegan {
  readonly kind: 'spanBegan'
  /** Unique among the open spans of this peer. */
  readonly span: number
  readonly trace: TraceContext
  readonly operation: TraceableRequest['kind']
  readonly path: string | undefined
  readonly session: SessionId
  readonly leader: PeerId
  readonly from: PeerId
  /** Both in ms. */
  readonly now: { readonly monotonic: number; readonly wall: number }
}

export interface SpanResult {
  readonly outcome: SpanOutcome
  readonly code?: ErrorCode | undefined
  readonly zxid?: Zxid | undefined
}

export interface SpanEnded extends SpanResult {
  readonly kind: 'spanEnded'
  readonly span: number
  /** Monotonic ms. */
  readonly at: number
}
