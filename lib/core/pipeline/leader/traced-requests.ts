/**
 * The spans of one leadership: one for each request that came with a trace context.
 * - A request without a context causes no effect.
 * - Each span that begins also ends: at its commit, its answer or the end of the leadership.
 */
import type { ReplyCode } from '../../../model/errors.ts'
import type { PeerId } from '../../../model/ids.ts'
import type { ForwardedRequest } from '../../../model/messages/messages.ts'
import { isTraceable } from '../../../model/messages/request.ts'
import type { SpanBegan, SpanEnded, SpanResult } from '../../../model/messages/span-events.ts'
import type { Proposal, Txn } from '../../../model/messages/txn.ts'
import type { Zxid } from '../../../model/zxid.ts'
import type { Now } from '../../input.ts'

interface SpanDependencies {
  readonly self: PeerId
  readonly put: (effect: SpanBegan | SpanEnded) => void
  /** The time of the current step. */
  readonly now: () => Now
}

export class TracedRequests {
  readonly #deps: SpanDependencies
  readonly #open = new Set<number>()
  /** The spans of writes, by the counter of their zxid. A leadership has one epoch. */
  readonly #proposed = new Map<number, number>()
  #last = 0

  constructor(deps: SpanDependencies) {
    this.#deps = deps
  }

  /** Returns the number of the span. Undefined for a request without a trace context. */
  begin(from: PeerId, { session, request }: ForwardedRequest): number | undefined {
    if (!isTraceable(request) || request.trace === undefined) return undefined
    const { self, put, now } = this.#deps
    const span = ++this.#last
    const { kind: operation, trace } = request
    const path = 'path' in request ? request.path : undefined
    this.#open.add(span)
    put({ kind: 'spanBegan', span, trace, operation, path, session, leader: self, from, now: now() })
    return span
  }

  proposed(span: number, zxid: Zxid): void {
    this.#proposed.set(zxid.counter, span)
  }

  applied({ zxid, txn }: Proposal): void {
    const span = this.#proposed.get(zxid.counter)
    if (span === undefined) return
    this.#proposed.delete(zxid.counter)
    const code = failureOf(txn)
    this.end(span, { outcome: code === undefined ? 'ok' : 'not-applied', code, zxid })
  }

  end(span: number | undefined, result: SpanResult): void {
    if (span === undefined || !this.#open.delete(span)) return
    this.#deps.put({ kind: 'spanEnded', span, at: this.#deps.now().monotonic, ...result })
  }

  /** The leadership has ended. The next leader may commit what this one has proposed. */
  abandon(): void {
    for (const span of this.#open) this.end(span, { outcome: 'unknown', code: 'CONNECTION_LOSS' })
    this.#proposed.clear()
  }
}

function failureOf(txn: Txn): ReplyCode | undefined {
  if (txn.kind === 'error') return txn.code
  if (txn.kind !== 'multi') return undefined
  return txn.steps.map(failureOf).find(code => code !== undefined && code !== 'OK')
}
