/** Appends the request's trace context to its body. Only vivarium servers receive it. */
import { type ClientRequest, traceOf } from '../../../model/messages/request.js'
import { traceTrailer } from '../../jute/extensions.js'
import { Level, type Partner } from '../dialects/server-capabilities.js'
import type { WireCall } from './wire-call.js'

export function withTrace(call: WireCall, request: ClientRequest, { level }: Partner): WireCall {
  const trace = traceOf(request)
  if (trace === undefined || level !== Level.vivarium) return call
  return {
    ...call,
    write(writer) {
      call.write(writer)
      traceTrailer.write(writer, trace)
    },
  }
}
