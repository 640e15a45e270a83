/**
 * Turns the spans of the tracing channels into spans of OpenTelemetry.
 * - A call is a child of the active span. The leader's span is a child of the call's, even in another process.
 * - Only a sampled call propagates its context to the leader.
 */
import {
  type Attributes,
  context,
  createTraceState,
  isSpanContextValid,
  ROOT_CONTEXT,
  type Span,
  type SpanContext,
  SpanKind,
  SpanStatusCode,
  TraceFlags,
  type Tracer,
  type TracerProvider,
  trace,
} from '@opentelemetry/api'
import { formatId } from '../../model/ids.ts'
import { checkOptions, must, trueOrFalse, withInherited } from '../../platform/option-checks.ts'
import { type CallSpan, callChannel, type LeaderSpan, leaderChannel } from '../../platform/tracing/spans.ts'

/** Options of `bridgeTracing`. */
export interface TracingBridgeOptions {
  /** @default the global one, even if it is registered later */
  readonly tracerProvider?: TracerProvider | undefined
  /** Traces only calls inside an active span, so the background calls of recipes start no traces. @default false */
  readonly requireParentSpan?: boolean | undefined
  /** False leaves the paths of znodes out of the spans. @default true */
  readonly paths?: boolean | undefined
}

const checks = {
  tracerProvider: must(
    value => typeof (value as TracerProvider | null)?.getTracer === 'function',
    'a TracerProvider of OpenTelemetry',
  ),
  requireParentSpan: trueOrFalse,
  paths: trueOrFalse,
}

/**
 * Reports the calls of all clients of this thread to OpenTelemetry, and the requests that its peers handle as leaders.
 * Call it once in each process. Returns a function that stops it. Spans in flight then still end.
 * Throws BAD_OPTIONS.
 *
 * @example
 * import { bridgeTracing } from 'vivarium/opentelemetry'
 * const stop = bridgeTracing({ requireParentSpan: true })
 */
export function bridgeTracing(options: TracingBridgeOptions = {}): () => void {
  checkOptions('bridgeTracing', withInherited(options, checks), checks)
  const { tracerProvider = trace.getTracerProvider(), requireParentSpan = false, paths = true } = options
  const tracer = tracerProvider.getTracer('vivarium')
  const stops = [
    follow<CallSpan>(callChannel, call =>
      requireParentSpan && trace.getActiveSpan() === undefined ? undefined : beginCall(tracer, call, paths),
    ),
    follow<LeaderSpan>(leaderChannel, request => beginAtLeader(tracer, request, paths)),
  ]
  return () => {
    for (const stop of stops) stop()
  }
}

function beginCall(tracer: Tracer, call: CallSpan, paths: boolean): Span {
  const options = { kind: SpanKind.CLIENT, attributes: attributesAtStart(call, paths) }
  const span = tracer.startSpan(`vivarium ${call.operation}`, options, context.active())
  const own = span.spanContext()
  if (isSpanContextValid(own) && own.traceFlags & TraceFlags.SAMPLED) {
    call.traceparent = `00-${own.traceId}-${own.spanId}-${own.traceFlags.toString(16).padStart(2, '0')}`
    call.tracestate = own.traceState?.serialize()
  }
  return span
}

/** Ignores the active context, which belongs to the unrelated work that woke the peer. */
function beginAtLeader(tracer: Tracer, request: LeaderSpan, paths: boolean): Span {
  const options = { kind: SpanKind.SERVER, startTime: new Date(request.startTime) }
  const attributes = attributesAtStart(request, paths)
  const parent = trace.setSpanContext(ROOT_CONTEXT, parentOf(request))
  return tracer.startSpan(`vivarium leader ${request.operation}`, { ...options, attributes }, parent)
}

function parentOf({ traceparent, tracestate }: LeaderSpan): SpanContext {
  const [, traceId, spanId, flags] = traceparent.split('-') as [string, string, string, string]
  const state = tracestate !== undefined && { traceState: createTraceState(tracestate) }
  return { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true, ...state }
}

/** Returns a function that stops new spans. The subscription to `asyncEnd` stays until the last open span ends. */
function follow<S extends CallSpan | LeaderSpan>(
  { start, asyncEnd }: typeof callChannel | typeof leaderChannel,
  begin: (message: S) => Span | undefined,
): () => void {
  const spans = new WeakMap<S, Span>()
  let open = 0
  let isStopped = false
  const began = (message: unknown): void => {
    const span = begin(message as S)
    if (span === undefined) return
    spans.set(message as S, span)
    open += 1
  }
  const ended = (message: unknown): void => {
    const span = spans.get(message as S)
    if (span === undefined) return
    if (--open === 0 && isStopped) asyncEnd.unsubscribe(ended)
    end(span, message as S)
  }
  start.subscribe(began)
  asyncEnd.subscribe(ended)
  return () => {
    isStopped = true
    start.unsubscribe(began)
    if (open === 0) asyncEnd.unsubscribe(ended)
  }
}

function end(span: Span, message: CallSpan | LeaderSpan): void {
  if (span.isRecording()) span.setAttributes(attributesAtEnd(message))
  if (message.error !== undefined) span.setStatus({ code: SpanStatusCode.ERROR, message: message.error.message })
  if (!('startTime' in message)) return span.end()
  // Pass seconds and nanoseconds, because an SDK may treat a plain number as a reading of `performance.now()`.
  const ns = (message.startTime % 1000) * 1e6 + Math.round(message.durationMs! * 1e6)
  span.end([Math.floor(message.startTime / 1000) + Math.floor(ns / 1e9), ns % 1e9])
}

/** `db.*` and `error.type` follow OpenTelemetry's semantic conventions for database spans. */
function attributesAtStart(span: CallSpan | LeaderSpan, paths: boolean): Attributes {
  const attributes: Attributes = {
    'db.system.name': 'vivarium',
    'db.operation.name': span.operation,
    'vivarium.session': formatId(span.session),
  }
  if (paths && span.path !== undefined) attributes['vivarium.path'] = span.path
  if ('leader' in span) {
    attributes['vivarium.leader'] = span.leader
    attributes['vivarium.from'] = span.from
  }
  return attributes
}

function attributesAtEnd({ outcome, zxid, error }: CallSpan | LeaderSpan): Attributes {
  const attributes: Attributes = { 'vivarium.outcome': outcome }
  if (zxid !== undefined) attributes['vivarium.zxid'] = formatId(zxid)
  if (error !== undefined) attributes['error.type'] = error.code ?? '_OTHER'
  return attributes
}
