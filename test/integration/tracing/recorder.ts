/** Subscribes to both tracing channels, as an application does, and records their messages. */
import { tracingChannel } from 'node:diagnostics_channel'
import { EventEmitter, once } from 'node:events'
import type { CallSpan, LeaderSpan } from '../../../lib/index.ts'

export const TRACEPARENT = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'
export const TRACESTATE = 'shop=7,other=a b'
const EVENTS = ['start', 'end', 'error', 'asyncStart', 'asyncEnd'] as const

export class Recorder implements Disposable {
  /** Both in the order of their ends. */
  readonly calls: CallSpan[] = []
  readonly leader: LeaderSpan[] = []
  readonly events = new Map<object, string[]>()
  /** What each call gets at its start. */
  context: Partial<CallSpan> = { traceparent: TRACEPARENT, tracestate: TRACESTATE }
  readonly #ends = new EventEmitter()
  readonly #stops: (() => void)[] = []

  constructor() {
    this.#listen('call', 'start', span => Object.assign(span, this.context))
    for (const name of ['call', 'leader'])
      for (const event of EVENTS)
        this.#listen(name, event, span => this.events.set(span, [...(this.events.get(span) ?? []), event]))
    this.#listen('call', 'asyncEnd', span => this.calls.push(span as CallSpan))
    this.#listen('leader', 'asyncEnd', span => this.#ends.emit('end', this.leader.push(span as LeaderSpan)))
  }

  /** Spans that have begun and not ended. */
  get open(): number {
    return this.events.size - this.calls.length - this.leader.length
  }

  /** A leader in another thread may report after the call has returned. */
  async leaderSpans(count: number): Promise<LeaderSpan[]> {
    while (this.leader.length < count) await once(this.#ends, 'end')
    return this.leader
  }

  [Symbol.dispose](): void {
    for (const stop of this.#stops) stop()
  }

  #listen(name: string, event: (typeof EVENTS)[number], listener: (span: object) => void): void {
    const channel = tracingChannel(`vivarium:${name}`)[event]
    const hear = (span: unknown): void => listener(span as object)
    channel.subscribe(hear)
    this.#stops.push(() => channel.unsubscribe(hear))
  }
}
