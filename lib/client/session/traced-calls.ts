/**
 * Gives a call its span, and its writes the trace context.
 * - A traced call settles as it does without a span, one microtask later. An unhandled rejection stays unhandled.
 * - The context never pushes a request over the size limit: near the limit it is omitted.
 */
import { type ClientRequest, isTraceable } from '../../model/messages/request.ts'
import { requestBytes } from '../../model/messages/request-check.ts'
import { TRACE_BYTES_MAX } from '../../model/messages/trace-context.ts'
import type { TracedCall } from '../../platform/tracing/call-spans.ts'

/** @param call must not throw. */
export function traced<R>(span: TracedCall, call: () => Promise<R>): Promise<R> {
  return span.begin(call).then(
    result => {
      span.succeeded()
      return result
    },
    (error: unknown) => {
      span.failed(error)
      throw error
    },
  )
}

/** The span lasts from the first `next()` until the iteration ends, fails or is left. */
export async function* tracedSteps<R>(span: TracedCall, steps: AsyncIterable<R>): AsyncGenerator<R, void, undefined> {
  let hasFailed = false
  span.begin(() => undefined)
  try {
    yield* steps
  } catch (error) {
    hasFailed = true
    span.failed(error)
    throw error
  } finally {
    if (!hasFailed) span.succeeded()
  }
}

export function withTraceContext(request: ClientRequest, { context }: TracedCall, bytesMax: number): ClientRequest {
  if (context === undefined || !isTraceable(request)) return request
  return requestBytes(request) + TRACE_BYTES_MAX > bytesMax ? request : { ...request, trace: context }
}
