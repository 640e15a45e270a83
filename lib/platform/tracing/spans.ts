/**
 * The two tracing channels, and their messages. All events of one span get the same object.
 * - A span has no data of a znode, no identity, no secret and no text of an error that could quote them.
 * - The events are those of Node's `tracePromise`: start, end, then error if it failed, asyncStart, asyncEnd.
 */
import { type TracingChannel, tracingChannel } from 'node:diagnostics_channel'
import type { ErrorCode } from '../../model/errors.ts'
import type { SpanOutcome } from '../../model/messages/span-events.ts'

/** The methods of `Client` that have a span. */
export type CallOperation =
  | ('create' | 'set' | 'update' | 'delete' | 'multi' | 'transact' | 'setAcl' | 'restoreAt' | 'reconfigure')
  | ('get' | 'exists' | 'getChildren' | 'getEphemerals' | 'countDescendants' | 'multiRead' | 'getAcl' | 'walk')
  | ('sync' | 'reach' | 'mirror' | 'memberList' | 'history' | 'getAt' | 'diff' | 'whoAmI' | 'addAuth')

/** The error of a failed span. The original may quote a value, so only its code is kept. */
export interface SpanError extends Error {
  /** Undefined if the application's own function threw, as in `update`. */
  readonly code: ErrorCode | undefined
}

/** What the spans of a call and of a leader have in common. */
export interface CommonSpan {
  /** As in `stat.ephemeralOwner`. */
  readonly session: bigint
  /** Set when the span ends: `ok`, or the `outcome` of the error. */
  readonly outcome: SpanOutcome | undefined
  /** Set when the span has failed. */
  readonly error: SpanError | undefined
}

/**
 * One call of a client, on the tracing channel `vivarium:call`.
 *
 * - Every method that returns a promise has a span, except `close()`. `walk` has one for the whole iteration, and a
 *   mirror until it is loaded. Without a subscriber, no span is made and no byte is added to a request.
 * - The events are `start` and `end`, and later `error`, `asyncStart` and `asyncEnd`, all with the same object. A store
 *   that is bound to `start` holds inside the call. A subscriber that throws causes an uncaught exception.
 * - A span has no `result`, and its `error` has only the code, because a message may quote a value.
 * - A call goes on without its context if `traceparent` is invalid, or the request is within 579 bytes of the limit for
 *   data. `tracestate` keeps up to 512 characters. Baggage is not carried, and no context is written to disk.
 *
 * @example
 * tracingChannel('vivarium:call').asyncEnd.subscribe(message => {
 *   const { operation, path, zxid, outcome } = message as CallSpan
 * })
 */
export interface CallSpan extends CommonSpan {
  readonly operation: CallOperation
  /** As the application gave it, without the chroot. Undefined for calls such as `multi`. */
  readonly path: string | undefined
  /**
   * The zxid of the last answer: for a write its transaction, for a read the state that it saw.
   * Undefined without an answer.
   */
  readonly zxid: bigint | undefined
  /** A subscriber of `start` sets this W3C header. The call's writes and syncs then carry it to the leader. */
  traceparent: string | undefined
  /** Goes with `traceparent`, up to 512 characters. */
  tracestate: string | undefined
}

/**
 * One request at the leader, from its arrival to its commit, on the tracing channel `vivarium:leader`.
 * Only a request whose call has a `traceparent` has one.
 *
 * - A call with several writes has one for each, and a read only for the `sync` of `fresh` or `atLeast`.
 * - If a leadership ends, its open spans end as `unknown`. A repeated request gets a span at the next leader.
 * - From a peer's thread, a span arrives with all its events when it is over, so use `startTime` and `durationMs`. Past
 *   10,000 unread spans more are dropped, and the log says so.
 *
 * @example
 * tracingChannel('vivarium:leader').asyncEnd.subscribe(message => {
 *   const { traceparent, zxid, durationMs } = message as LeaderSpan
 * })
 */
export interface LeaderSpan extends CommonSpan {
  /** The request, by ZooKeeper's name. */
  readonly operation: 'create' | 'delete' | 'setData' | 'setAcl' | 'multi' | 'sync' | 'reconfig'
  /** With the chroot. Undefined for `multi` and `reconfig`. */
  readonly path: string | undefined
  /** The id of this leader. */
  readonly leader: number
  /** The id of the peer that the client is attached to. */
  readonly from: number
  /** The call's header, which names the parent of this span. */
  readonly traceparent: string
  readonly tracestate: string | undefined
  /** When the leader received the request, in ms since 1970. */
  readonly startTime: number
  /** Set when the span ends. */
  readonly durationMs: number | undefined
  /** The transaction of a write, or the last one before a sync. Undefined if the leader has not committed it. */
  readonly zxid: bigint | undefined
}

/** A span as its publisher sees it. */
export type Open<S> = { -readonly [K in keyof S]: S[K] }

export const callChannel = tracingChannel<CallSpan>('vivarium:call')
export const leaderChannel = tracingChannel<LeaderSpan>('vivarium:leader')

/** Sets the result of a span, and publishes its last events. */
export function finish<S extends CallSpan | LeaderSpan>(
  channel: TracingChannel<S>,
  span: Open<S>,
  outcome: SpanOutcome,
  code: ErrorCode | undefined,
): void {
  span.outcome = outcome
  if (outcome !== 'ok') {
    span.error = Object.assign(new Error(`${span.operation}: ${code ?? "the application's function threw"}`), { code })
    channel.error.publish(span)
  }
  channel.asyncStart.publish(span)
  channel.asyncEnd.publish(span)
}
