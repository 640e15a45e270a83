/** Publishes the spans of a leader on `vivarium:leader`. A span that began without a subscriber is not kept. */
import { sessionIdToBigint } from '../../model/ids.js'
import type { SpanBegan, SpanEnded } from '../../model/messages/span-events.js'
import { zxidToBigint } from '../../model/zxid.js'
import { finish, type LeaderSpan, leaderChannel, type Open } from './spans.js'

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
    const span: Open<LeaderSpan> = {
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
    }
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
export function announce(span: LeaderSpan): void {
  leaderChannel.start.runStores(span, () => leaderChannel.end.publish(span))
}
