/**
 * Publishes the span of one call of a client on `vivarium:call`.
 * - The client creates no span without a subscriber.
 * - Node's `tracePromise` is not used, because it would publish the result and the error, and so the data.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import { withJsonForm } from '../../model/json-form.ts'
import { type TraceContext, traceContextOf } from '../../model/messages/trace-context.ts'
import { sameZxid, ZERO, type Zxid, zxidToBigint } from '../../model/zxid.ts'
import { type CallOperation, type CallSpan, callChannel, finish, type Open } from './spans.ts'

export class TracedCall {
  /** The trace context that the subscribers of `start` have set, if it is valid. */
  context: TraceContext | undefined
  readonly #span: Open<CallSpan>
  #zxid: Zxid | undefined

  /** @param path may be any value, since the call has not checked it yet. */
  constructor(operation: CallOperation, path: unknown, session: bigint) {
    this.#span = withJsonForm({
      operation,
      path: typeof path === 'string' ? path : undefined,
      session,
      zxid: undefined,
      outcome: undefined,
      error: undefined,
      traceparent: undefined,
      tracestate: undefined,
    })
  }

  /** Runs the synchronous part of the call between `start` and `end`, in the stores that are bound to `start`. */
  begin<R>(act: () => R): R {
    const span = this.#span
    let result: R
    callChannel.start.runStores(span, () => {
      this.context = traceContextOf(span.traceparent, span.tracestate)
      try {
        result = act()
      } finally {
        callChannel.end.publish(span)
      }
    })
    return result!
  }

  /** Records the zxid of an answer. Zero means that the answer has none. */
  answered(zxid: Zxid): void {
    if (!sameZxid(zxid, ZERO)) this.#zxid = zxid
  }

  succeeded(): void {
    this.#span.zxid = this.#zxid && zxidToBigint(this.#zxid)
    finish(callChannel, this.#span, 'ok', undefined)
  }

  /** Any other error comes from the application's function, before the write. So it is `not-applied`. */
  failed(error: unknown): void {
    const known = error instanceof ZooKeeperError ? error : undefined
    this.#span.zxid = this.#zxid && zxidToBigint(this.#zxid)
    finish(callChannel, this.#span, known?.outcome ?? 'not-applied', known?.code)
  }
}
