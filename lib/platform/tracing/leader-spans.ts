/** Publishes the spans of a leader on `vivarium:leader`. A span that began without a subscriber is not kept. */

import type { ErrorCode } from '../../model/errors.ts'
import { sessionIdToBigint } from '../../model/ids.ts'
import { withJsonForm } from '../../model/json-form.ts'
import type { SpanBegan, SpanEnded, SpanOutcome } from '../../model/messages/span-events.ts'
import { zxidToBigint } from '../../model/zxid.ts'
import { finish, type LeaderSpan, leaderChannel, type Open } from './spans.ts'

export class LeaderSpans {
  readonly #open = new Map<number, { readonly span: Open<LeaderSpan>; readonly since: number }>()

  perform(effect: SpanBegan | SpanEnded): void {
    if (effect.kind === 'spanEnded') this.#end(effect)
    else if (leaderChannel.hasSubscribers) this.#begin(effect)
  }

  /** Ends all open spans, because the peer has stopped. @param at monotonic ms. */
  close(at: number): void {
    for (const span of this.#open.keys()) this.#end({ kind: 'spanEnded', span, at, outcome: 'unknown', code: 'CLOSED' })
  }

  #begin({ span: id, trace, operation, path, session, leader, from, now }: SpanBegan): void {
    const span: Open<LeaderSpan> = withJsonForm({
      operation,
      path,
      session: sessionIdToBigint(session),
      leader,
      from,
      traceparent: trace.traceparent,
      tracestate: trace.tracestate || undefined,
      startTime: now.wall,
      durationMs: undefined,
      zxid: undefined,
      outcome: undefined,
      error: undefined,
    })
    this.#open.set(id, { span, since: now.monotonic })
    announce(span)
  }

  #end({ span: id, at, outcome, code, zxid }: SpanEnded): void {
    const open = this.#open.get(id)
    if (open === undefined) return
    const { span, since } = open
    this.#open.delete(id)
    span.durationMs = at - since
    span.zxid = zxid && zxidToBigint(zxid)
    finish(leaderChannel, span, outcome, code)
  }
}

/** Publishes the first events of a span. */
function announce(span: LeaderSpan): void {
  leaderChannel.start.runStores(span, () => leaderChannel.end.publish(span))
}

/**
 * A span that the peer's thread relays to the application's by structured clone, since each thread has its own
 * channels. It is sent once, when it has ended. So a dropped message or a dead thread leaves no span open.
 */
export interface RelayedSpan extends Omit<LeaderSpan, 'error'> {
  readonly outcome: SpanOutcome
  readonly code: ErrorCode | undefined
}

/** For the peer's thread. It listens until the thread ends. */
export function onFinishedSpan(send: (span: RelayedSpan) => void): void {
  leaderChannel.asyncEnd.subscribe(message => {
    const { error, ...span } = message as LeaderSpan
    send({ ...span, outcome: span.outcome!, code: error?.code })
  })
}

/** For the application's thread. Publishes all events of the span at once. */
export function republish({ outcome, code, zxid, durationMs, ...begun }: RelayedSpan): void {
  if (!leaderChannel.hasSubscribers) return
  const span: Open<LeaderSpan> = withJsonForm({
    ...begun,
    durationMs: undefined,
    zxid: undefined,
    outcome: undefined,
    error: undefined,
  })
  announce(span)
  span.durationMs = durationMs
  span.zxid = zxid
  finish(leaderChannel, span, outcome, code)
}
