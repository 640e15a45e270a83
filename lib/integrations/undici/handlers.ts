/**
 * The handler of a request, in both of undici's interfaces. The version of the caller decides which one arrives.
 * - The older one has `onConnect` and `onError`. undici 7 takes those, and libraries with such a copy send them.
 * - The `fetch` of Node.js has `onRequestStart` and `onResponseError`. undici 7 and 8 take those.
 */
import type { Dispatcher } from 'undici'
import * as undici from 'undici'
import { currentContext } from '../../platform/async-context.ts'

export type Handler = Dispatcher.DispatchHandler & { onError?(error: Error): void }
type Dispatching = Pick<Dispatcher, 'dispatch'>

const { Dispatcher1Wrapper } = undici as unknown as {
  readonly Dispatcher1Wrapper?: new (inner: Dispatching) => Dispatching
}

/** Converts a handler of the older interface, if the installed undici needs that. */
export function withKnownHandlers(inner: Dispatching): Dispatching {
  if (Dispatcher1Wrapper === undefined) return inner
  const wrapped = new Dispatcher1Wrapper(inner)
  return { dispatch: (options, handler) => (handler.onRequestStart ? inner : wrapped).dispatch(options, handler) }
}

/** Fails a request that has not started. Such a request has no controller. */
export function fail(handler: Handler, error: Error): void {
  if (handler.onResponseError) handler.onResponseError(undefined as never, error)
  else handler.onError?.(error)
}

/**
 * A handler that forwards every call, except an error before the request has started: `unsent` gets that.
 * undici starts a request once it has a connection, and before it writes the first byte or reads the body.
 */
export function catchUnsent(handler: Handler, unsent: (error: Error) => void): Handler {
  // A connection keeps the context of the request that has opened it.
  const inContext = currentContext()
  let hasStarted = false
  return new Proxy(handler, {
    get(_, name) {
      const member: unknown = Reflect.get(handler, name)
      if (typeof member !== 'function') return member
      return (...args: unknown[]) => {
        hasStarted ||= name === 'onConnect' || name === 'onRequestStart'
        const isError = name === 'onError' || name === 'onResponseError'
        return inContext(() => (isError && !hasStarted ? unsent(args.at(-1) as Error) : member.apply(handler, args)))
      }
    },
  })
}
