/**
 * The reads that a function of `transact` has begun in one run. It may return before they end, as with
 * `forEach(async …)`. The run lasts until they have, so that one commit also has the writes that follow them.
 *
 * - A read or a write is late if it ends after the function.
 * - Work that waits for anything but the view is not awaited. The view refuses it later.
 */
import { ZooKeeperError } from '../../model/errors.js'
import { isPromise } from '../../platform/async-context.js'
import type { ClientClock } from '../../platform/clock.js'
import { afterMicrotasks } from '../../platform/waits.js'
import { isTransient } from '../channel/retry.js'

/** Further ones wait for a timer. A repeated read needs no I/O, so an endless loop would block the event loop. */
const LATE_READS_AT_ONCE = 1000

export class ViewReads {
  hasLateWrites = false
  readonly #clock: ClientClock
  #hasFunctionEnded = false
  #inFlight = 0
  #ended = 0
  #begunLate = 0
  #lateFailure: { readonly error: unknown } | undefined
  #onIdle: (() => void) | undefined

  constructor(clock: ClientClock) {
    this.#clock = clock
  }

  /**
   * The error of a late read or write, if a retry may pass, or a late write shows that others may be missing.
   * Otherwise the function may not need that read, and may have caught its error. Released programs commit then.
   */
  get failure(): { readonly error: unknown } | undefined {
    const error = this.#lateFailure?.error
    const mayPass = error instanceof ZooKeeperError && isTransient(error.code)
    return this.hasLateWrites || mayPass ? this.#lateFailure : undefined
  }

  async track<R>(read: () => Promise<R>): Promise<R> {
    this.#inFlight++
    const waits = this.#hasFunctionEnded && ++this.#begunLate > LATE_READS_AT_ONCE
    try {
      return await read()
    } catch (error) {
      if (this.#hasFunctionEnded) this.#lateFailure ??= { error }
      throw error
    } finally {
      if (waits) await new Promise<void>(resolve => this.#clock.schedule(1, resolve))
      this.#ended++
      if (--this.#inFlight === 0) this.#onIdle?.()
    }
  }

  /** Runs a write of the view, which throws for a value that the codec refuses. */
  write<R>(act: () => R): R {
    if (!this.#hasFunctionEnded) return act()
    this.hasLateWrites = true
    try {
      return act()
    } catch (error) {
      this.#lateFailure ??= { error }
      throw error
    }
  }

  /** Call it when the function has ended. Undefined if that has not read. It never rejects. */
  finish(): Promise<void> | undefined {
    this.#hasFunctionEnded = true
    return this.#inFlight + this.#ended === 0 ? undefined : this.#untilIdle()
  }

  /**
   * Await it before `finish`. A function that returns promises while it still reads, as with `map(async …)`, has
   * returned its work. Resolves with the first error when all have ended. Undefined for any other result.
   */
  failureIn(result: unknown): Promise<{ readonly error: unknown } | undefined> | undefined {
    if (this.#inFlight === 0 || !Array.isArray(result) || !result.some(isPromise)) return undefined
    return Promise.allSettled(result.filter(isPromise)).then(all => {
      const failed = all.find(each => each.status === 'rejected')
      return failed && { error: failed.reason }
    })
  }

  /** Work beside late writes may have thrown. Node.js then ends the process, which must come before the commit. */
  afterUnhandledRejections(): Promise<void> {
    return new Promise(resolve => this.#clock.schedule(0, resolve))
  }

  async #untilIdle(): Promise<void> {
    for (let ended = -1; this.#inFlight > 0 || ended !== this.#ended; ) {
      if (this.#inFlight > 0) await new Promise<void>(resolve => (this.#onIdle = resolve))
      ended = this.#ended
      // An answer passes through any number of promises before it leads to a write, or to the next read.
      await afterMicrotasks()
    }
  }
}
