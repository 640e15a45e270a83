/**
 * The W3C trace context that a write or a sync carries to the leader. It never enters a transaction or the disk.
 * Source: W3C Trace Context, level 1, sections 3.2 and 3.3.
 */

export interface TraceContext {
  /** Always of version 00. */
  readonly traceparent: string
  /** Empty for none. */
  readonly tracestate: string
}

/** The length that W3C requires every system to propagate. */
const TRACESTATE_LENGTH_MAX = 512
/** An upper bound of the bytes that a context adds to a request. */
export const TRACE_BYTES_MAX = 55 + TRACESTATE_LENGTH_MAX + 12

/** A later version may have more fields after a dash. */
const TRACEPARENT = /^(?!ff)[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}(?:-|$)/
const TRACEPARENT_LENGTH = 55
const PRINTABLE = /^[\t\x20-\x7e]*$/

/**
 * Parses the two headers. Undefined without a valid `traceparent`. A `tracestate` that is not printable ASCII is
 * dropped. One that is too long loses whole entries at its end.
 */
export function traceContextOf(traceparent: unknown, tracestate: unknown): TraceContext | undefined {
  if (typeof traceparent !== 'string' || !TRACEPARENT.test(traceparent)) return undefined
  if (traceparent.startsWith('00') && traceparent.length > TRACEPARENT_LENGTH) return undefined
  return { traceparent: `00${traceparent.slice(2, TRACEPARENT_LENGTH)}`, tracestate: stateOf(tracestate) }
}

/** True for a context that `traceContextOf` would leave unchanged. */
export function isTraceContext(value: unknown): value is TraceContext {
  const { traceparent, tracestate } = (value ?? {}) as Partial<TraceContext>
  const read = traceContextOf(traceparent, tracestate)
  return read !== undefined && read.traceparent === traceparent && read.tracestate === tracestate
}

function stateOf(given: unknown): string {
  if (typeof given !== 'string') return ''
  const isLong = given.length > TRACESTATE_LENGTH_MAX
  const state = isLong ? given.slice(0, Math.max(0, given.lastIndexOf(',', TRACESTATE_LENGTH_MAX))) : given
  return PRINTABLE.test(state) ? state : ''
}
