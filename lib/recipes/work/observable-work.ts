/**
 * Subscribes to work that is an observable, for as long as its lease allows (K19).
 * - A lost lease, `runTimeoutMs` and the end of the client unsubscribe at once. No value passes after a loss.
 * - A graceful stop releases the lease before the work has ended. The work is still unsubscribed if the ensemble could
 *   pass the grant on. It goes on if the holder has given the grant back, as with `item.done()`.
 */
import { Observable, type Subscriber, Subscription } from 'rxjs'
import { callbackLog } from '../../client/session/callback.ts'
import { hasCode, type ZooKeeperError } from '../../model/errors.ts'
import { parentOf } from '../../model/tree/path.ts'
import { onAbort, onSettled } from '../../platform/waits.ts'
import { type Lease, lossOf } from '../lease/lease.ts'
import { ownObservable } from './own-observable.ts'
import { runTimeoutOf } from './run-timeout.ts'

/** One subscription. Create it, add further reasons to cancel it, and then call `subscribe`. */
export class ObservableWork {
  readonly #lease: Lease
  readonly #timeout: AbortSignal
  readonly #watches = new Subscription()
  #subscriber: Subscriber<never> | undefined
  #reject: ((error: unknown) => void) | undefined
  #cancelled: { readonly reason: unknown } | undefined
  #isGivenBack = false

  constructor(lease: Lease) {
    this.#lease = lease
    this.#timeout = runTimeoutOf(lease)
    const ended = (): void => this.#watchUntilGivenBack()
    const sessionEnded = (error: ZooKeeperError): void => {
      if (this.#mayGoOn() && error.code === 'CLOSED') this.#cancel(error)
    }
    this.#watches.add(onSettled(lease.lost, ended, ended))
    this.#watches.add(lease.session.onEnd(sessionEnded))
    // First, so that a teardown finds `lease.signal` aborted.
    this.#watches.add(lease.abortWith(this.#timeout))
    this.cancelAt(this.#timeout)
  }

  /** Whether it was unsubscribed before its end. */
  get isCancelled(): boolean {
    return this.#cancelled !== undefined
  }

  /**
   * Unsubscribes when the signal aborts. With a signal that has already aborted, the work does not begin.
   *
   * @param graceMs how long the work may go on, asked at the abort
   * @param late called if it has not ended in that time
   */
  cancelAt(signal: AbortSignal, graceMs = (): number => 0, late?: () => void): void {
    const cancel = (): void => this.#cancel(signal.reason)
    const cancelLate = (): void => {
      late?.()
      cancel()
    }
    const stop = (): void => {
      const ms = graceMs()
      if (ms === 0) cancel()
      else this.#watches.add(this.#lease.internals.clock.schedule(ms, cancelLate))
    }
    if (signal.aborted) cancel()
    else this.#watches.add(onAbort(signal, stop))
  }

  /** Resolves with the last value at the completion. Rejects with the error, or with the reason of a cancellation. */
  subscribe<R>(work$: Observable<R>, next?: (value: R) => void): Promise<{ readonly last: R | undefined }> {
    return new Promise((resolve, reject) => {
      let last: R | undefined
      const observer = {
        next: (value: R): void => {
          if (!this.#mayGoOn()) return
          last = value
          next?.(value)
        },
        error: reject,
        // Work that ends at `lease.signal` also completes at a loss.
        complete: (): void => void (this.#mayGoOn() && resolve({ last })),
      }
      this.#reject = reject
      // With the subscriber in hand, a source that emits synchronously can be cancelled too.
      new Observable<R>(subscriber => {
        this.#subscriber = subscriber
        subscriber.add(this.#watches)
        if (!this.#mayGoOn()) return subscriber.error(this.#cancelled?.reason)
        return ownObservable(work$).subscribe(subscriber)
      }).subscribe(observer)
    })
  }

  /** A released lease stops watching its deadline, although its znode may stay until the work has ended. */
  #watchUntilGivenBack(): void {
    const { session } = this.#lease
    const { clock } = this.#lease.internals
    let cancelTimer: (() => void) | undefined
    const watchDeadline = (): void => {
      if (this.#mayGoOn()) cancelTimer = clock.schedule(Math.max(0, session.heldUntil - clock.now()), watchDeadline)
    }
    const givenBack = (): void => {
      this.#isGivenBack = true
      cancelTimer?.()
    }
    this.#watches.add(onSettled(this.#lease.release(), givenBack, givenBack))
    this.#watches.add(() => cancelTimer?.())
    watchDeadline()
  }

  /** Reads the clock, because after a stall the work's own timer may run before that of the lease. */
  #mayGoOn(): boolean {
    const { whyEnded, session, internals, path } = this.#lease
    if (this.#timeout.aborted) this.#cancel(this.#timeout.reason)
    else if (hasCode(whyEnded, 'LEASE_LOST')) this.#cancel(whyEnded)
    else if (whyEnded !== undefined && !this.#isGivenBack && session.heldUntil <= internals.clock.now())
      this.#cancel(lossOf(path, 'deadline'))
    return this.#cancelled === undefined
  }

  #cancel(reason: unknown): void {
    if (this.#cancelled !== undefined) return
    this.#cancelled = { reason }
    this.#reject?.(reason)
    try {
      this.#subscriber?.unsubscribe()
    } catch (error) {
      // The caller is a listener of the session or of a signal, which must not throw.
      const site = { what: 'unsubscribing from work', path: parentOf(this.#lease.path) }
      callbackLog(this.#lease.internals).failed(site, error)
    }
  }
}
