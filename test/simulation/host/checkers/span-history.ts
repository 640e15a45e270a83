/**
 * O5: listens to both tracing channels, and compares the spans with the calls and with the chain.
 * - Each call has one span. It has ended once when the call settles, with the call's outcome and error code.
 * - The zxid of a write's span is its transaction. That of a read's span is the state that it returned.
 * - Each call sends a trace context. The leader's span names that call, and ends once, also if its leader steps down.
 */
import { type TracingChannel, tracingChannel } from 'node:diagnostics_channel'
import type { ZooKeeperError } from '../../../../lib/model/errors.ts'
import type { CallSpan, LeaderSpan } from '../../../../lib/platform/tracing/spans.ts'
import { Violation } from '../../checkers/violation.ts'
import type { HostCall } from '../host-call.ts'
import type { Chain } from './chain.ts'
import type { Verdict } from './verdict.ts'

type Span = CallSpan | LeaderSpan
type Settled = { readonly result: unknown } | { readonly error: Partial<ZooKeeperError> }

const EVENTS = ['start', 'end', 'error', 'asyncStart', 'asyncEnd'] as const
const OK = 'start end asyncStart asyncEnd'
const FAILED = 'start end error asyncStart asyncEnd'

export class SpanHistory {
  readonly #chain: Chain
  readonly #verdict: Verdict
  /** The events of each span of this run so far. */
  readonly #events = new WeakMap<Span, string>()
  /** By the trace context that it has sent. Undefined for calls that the workload does not record, as `mirror`. */
  readonly #calls = new Map<string, HostCall | undefined>()
  readonly #openAtLeaders = new Set<LeaderSpan>()
  #begun: CallSpan[] = []

  constructor(chain: Chain, verdict: Verdict) {
    this.#chain = chain
    this.#verdict = verdict
  }

  /** Returns a function that stops it. */
  listen(): () => void {
    const stops = [
      this.#subscribe<CallSpan>('vivarium:call', { start: span => this.#callBegan(span) }),
      this.#subscribe<LeaderSpan>('vivarium:leader', {
        start: span => this.#openAtLeaders.add(span),
        asyncEnd: span => this.#leaderEnded(span),
      }),
    ]
    return () => {
      for (const stop of stops) stop()
    }
  }

  /** Describes a leader's span that has not ended. */
  get open(): string | undefined {
    const [span] = this.#openAtLeaders
    return span && `the span of ${span.operation} ${span.path} at leader ${span.leader}`
  }

  /** An application is about to make calls. */
  calling(): void {
    this.#begun = []
  }

  /** The application has just made this call. Returns the check for the moment when it settles. */
  called(call: HostCall): (settled: Settled) => void {
    const spans = this.#begun.splice(0)
    const what = `${call.kind} ${call.path}`
    if (spans.length !== 1) throw new Violation('O5', `${what} has ${spans.length} spans`)
    const span = spans[0]!
    this.#calls.set(span.traceparent!, call)
    return settled => {
      const wrong = this.#wrongEnd(span, settled) ?? this.#wrongZxid(span, call, settled)
      if (wrong !== undefined) throw new Violation('O5', `the span of ${what} ${wrong}`)
    }
  }

  #wrongEnd(span: CallSpan, settled: Settled): string | undefined {
    const { outcome = 'not-applied', code } = 'error' in settled ? settled.error : { outcome: 'ok', code: undefined }
    if (!this.#events.get(span)!.endsWith('asyncEnd')) return 'has not ended, and its call has settled'
    if (span.outcome === outcome && span.error?.code === code) return undefined
    return `says ${span.outcome} ${span.error?.code}, and its call ${outcome} ${code}`
  }

  #wrongZxid({ zxid = 0n }: CallSpan, call: HostCall, settled: Settled): string | undefined {
    if (zxid > (this.#chain.entries.at(-1)?.zxid ?? 0n)) return `has zxid ${zxid}, which is not committed`
    if ('error' in settled) return undefined
    const { result } = settled
    const read = call.kind === 'get' ? (result as { zxid: bigint }).zxid : call.kind === 'sync' ? result : undefined
    const wanted = read ?? this.#writtenAt(call)
    return wanted === undefined || wanted === zxid ? undefined : `has zxid ${zxid}, not ${wanted}`
  }

  /** The transaction of a call that is one write of a value. Undefined for other calls, or before its commit. */
  #writtenAt({ kind, composite, tokens: [token] }: HostCall): bigint | undefined {
    const isOneWrite = !composite && (kind === 'create' || kind === 'set' || kind === 'multi')
    return isOneWrite ? this.#chain.tokens.get(token!) : undefined
  }

  #callBegan(span: CallSpan): void {
    span.traceparent = `00-${'1'.repeat(32)}-${(this.#calls.size + 1).toString(16).padStart(16, '0')}-01`
    this.#calls.set(span.traceparent, undefined)
    this.#begun.push(span)
  }

  #leaderEnded(span: LeaderSpan): void {
    this.#openAtLeaders.delete(span)
    const { operation, path, leader, traceparent, outcome, zxid, session } = span
    const wrong = (why: string) => new Violation('O5', `the span of ${operation} ${path} at leader ${leader} ${why}`)
    if (!this.#calls.has(traceparent)) throw wrong(`has the context ${traceparent}, which no call has sent`)
    if (operation === 'sync' || (zxid === undefined && outcome !== 'ok')) return
    const entry = this.#chain.at(zxid ?? 0n)
    if (entry?.session !== session) throw wrong(`has zxid ${zxid}, which is no committed write of its session`)
    const call = this.#calls.get(traceparent)
    if (call === undefined || call.composite || call.tokens.length === 0) return
    const tookEffect = this.#chain.tokens.get(call.tokens[0]!) === zxid
    if (tookEffect !== (outcome === 'ok')) throw wrong(`says ${outcome} at ${zxid}, and the chain does not`)
  }

  /** Checks the order of the events of each span, then calls `on`. */
  #subscribe<S extends Span>(name: string, on: Partial<Record<(typeof EVENTS)[number], (span: S) => void>>) {
    const hear = (event: (typeof EVENTS)[number]) => (span: S) =>
      this.#verdict.guard(() => {
        const before = this.#events.get(span)
        // A span of an earlier run in this process.
        if (before === undefined && event !== 'start') return
        const events = before === undefined ? event : `${before} ${event}`
        this.#events.set(span, events)
        const whole = event === 'asyncEnd' ? [span.outcome === 'ok' ? OK : FAILED] : [OK, FAILED]
        if (!whole.some(each => each.startsWith(events)))
          throw new Violation('O5', `the span of ${span.operation} ${span.path} (${span.outcome}) has: ${events}`)
        on[event]?.(span)
      })
    const channel = tracingChannel(name) as TracingChannel<S>
    const subscribers = Object.fromEntries(EVENTS.map(event => [event, hear(event)])) as never
    channel.subscribe(subscribers)
    return () => channel.unsubscribe(subscribers)
  }
}
