/**
 * Relays the spans of a leader from the peer's thread to the application's, since each thread has its own channels.
 * A span is sent once, when it has ended. So a dropped message or a dead thread leaves no span open.
 */
import type { ErrorCode } from '../../model/errors.js'
import type { SpanOutcome } from '../../model/messages/span-events.js'
import { announce } from './leader-spans.js'
import { finish, type LeaderSpan, leaderChannel, type Open } from './spans.js'

/** Survives a structured clone. */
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
  const span: Open<LeaderSpan> = {
    ...begun,
    durationMs: undefined,
    zxid: undefined,
    outcome: undefined,
    error: undefined,
  }
  announce(span)
  span.durationMs = durationMs
  span.zxid = zxid
  finish(leaderChannel, span, outcome, code)
}
