/**
 * Turns the spans of the tracing channels into spans of OpenTelemetry.
 * - A call is a child of the active span. The leader's span is a child of the call's, also in another process.
 * - Only a sampled call takes its context to the leader.
 */
import {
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
import { ZooKeeperError } from '../../model/errors.js'
import { type CallSpan, callChannel, type LeaderSpan, leaderChannel } from '../../platform/tracing/spans.js'
import { attributesAtEnd, attributesAtStart } from './tracing-attributes.js'

/** Options of `bridgeTracing`. */
export interface TracingBridgeOptions {
  /** @default the global one, also if it is registered later */
  readonly tracerProvider?: TracerProvider | undefined
  /** Traces only calls inside an active span. So the background calls of recipes begin no traces. @default false */
  readonly requireParentSpan?: boolean | undefined
  /** False leaves the paths of znodes out of the spans. @default true */
  readonly paths?: boolean | undefined
}

/**
 * Reports the calls of all clients of this thread to OpenTelemetry, and the requests that its peers take as leaders.
 * Call it once in each process. Returns a function that stops it. Spans under way then still end.
 * Throws BAD_OPTIONS.
 *
 * @example
 * import { bridgeTracing } from 'vivarium/opentelemetry'
 * const stop = bridgeTracing({ requireParentSpan: true })
 */
export function bridgeTracing(options: TracingBridgeOptions = {}): () => void {
  checkOptions(options)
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

/** The active context is that of whatever woke the peer, so it is not used. */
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

/** Returns a function after which no span begins. The last span that ends then removes the last subscriber. */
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
  // Seconds and nanoseconds. An SDK may take a plain number for a reading of `performance.now()`.
  const ns = (message.startTime % 1000) * 1e6 + Math.round(message.durationMs! * 1e6)
  span.end([Math.floor(message.startTime / 1000) + Math.floor(ns / 1e9), ns % 1e9])
}

function checkOptions(options: TracingBridgeOptions): void {
  if (typeof options !== 'object' || options === null)
    throw new ZooKeeperError('BAD_OPTIONS', 'bridgeTracing: options must be an object')
  const { tracerProvider, requireParentSpan, paths, ...others } = options
  const complaints = Object.keys(others).map(name => `${name}: there is no such option`)
  if (tracerProvider !== undefined && typeof tracerProvider?.getTracer !== 'function')
    complaints.push('tracerProvider: must be a TracerProvider of OpenTelemetry')
  for (const [name, value] of Object.entries({ requireParentSpan, paths }))
    if (value !== undefined && typeof value !== 'boolean') complaints.push(`${name}: must be true or false`)
  if (complaints.length > 0) throw new ZooKeeperError('BAD_OPTIONS', `bridgeTracing: ${complaints.join('; ')}`)
}
