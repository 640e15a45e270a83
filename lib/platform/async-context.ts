/**
 * Keeps the AsyncLocalStorage of one caller out of the callbacks of another. Callers share batches, timers and reads,
 * and each of those has the context of the caller that began it.
 */
import { AsyncResource } from 'node:async_hooks'

/** Calls a function in a context that was captured earlier. */
export type InContext = <Args extends unknown[], R>(callback: (...args: Args) => R, ...args: Args) => R

/** Captures the current context. */
export function currentContext(): InContext {
  const captured = new AsyncResource('vivarium.callback')
  return (callback, ...args) => captured.runInAsyncScope(callback, undefined, ...args)
}

/** Returns a function that calls `callback` in the current context, and starts its lazy result there. */
export function bindContext<Args extends unknown[], R>(callback: (...args: Args) => R): (...args: Args) => R {
  const inContext = currentContext()
  const call = (args: Args): R => started(callback(...args))
  return (...args) => inContext(call, args)
}

/** False for other thenables: a query builder runs its query at each `then`. Jest has promises of another realm. */
export function isPromise(value: unknown): value is Promise<unknown> {
  return value instanceof Promise || Object.prototype.toString.call(value) === '[object Promise]'
}

/** A promise or a lazy query. It asks with `in`, because a proxy may throw for unknown keys. */
export function hasThen(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && 'then' in value && typeof value.then === 'function'
}

/**
 * Starts a lazy query, as of Drizzle, Knex or Prisma, and returns its promise. Any other value is returned as it is.
 * Such a query runs at each `then`, in the context of that call. So call this in the context of the query's callback.
 */
export function started<R>(result: R): R {
  if (!hasThen(result) || isPromise(result)) return result
  return new Promise((resolve, reject) => void result.then(resolve, reject)) as R
}

/** For the result of a callback that is not awaited. If it is `async`, its rejection would end the process. */
export function onRejection(result: unknown, failed: (error: unknown) => void): void {
  if (isPromise(result)) result.catch(failed)
}
