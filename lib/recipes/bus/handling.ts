/**
 * One call of a handler. It is in the handler's async context, so `request` knows whether a handler is the caller.
 * Such a request is nested, and the outermost request of the chain is its root.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import type { ClientClock } from '../../platform/clock.ts'

/** Shared by all buses, because a handler of one may call another. */
export const handlingContext = new AsyncLocalStorage<Handling>()

export class Handling {
  readonly #end = Promise.withResolvers<void>()
  readonly ended = this.#end.promise
  isRunning = true
  /** The signal of the lease, once the handler has read it. */
  signal: AbortSignal | undefined
  readonly #clock: ClientClock
  readonly #rootBeganAt: number

  constructor(clock: ClientClock, rootAgeMs: number) {
    this.#clock = clock
    this.#rootBeganAt = clock.now() - rootAgeMs
  }

  /** The time since the handler of the root began. */
  get rootAgeMs(): number {
    return this.#clock.now() - this.#rootBeganAt
  }

  run<R>(handler: () => R): R {
    return handlingContext.run(this, handler)
  }

  end(): void {
    this.isRunning = false
    this.#end.resolve()
  }
}

/** Undefined outside a handler, and in work that has outlived its handler. */
export function currentHandling(): Handling | undefined {
  const handling = handlingContext.getStore()
  return handling?.isRunning ? handling : undefined
}
