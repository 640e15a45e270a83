/**
 * Paces subscriptions that `retry()` renews as soon as they fail.
 *
 * - Some errors stay: a value that does not decode, or a session that has ended. Without a pause, such a subscription
 *   would fail again for ever or until the stack is full.
 * - After `AT_ONCE_MAX` failures in a row, a renewed subscription waits, 20 ms at first and up to 2 s later.
 * - If the session has ended, the subscription completes.
 */
import { concat, defer, EMPTY, Observable, tap } from 'rxjs'
import type { Session } from '../session/session.js'

/**
 * How many subscriptions of one stream may fail in a row without a pause. Each begins in the turn in which the last
 * failed.
 */
const AT_ONCE_MAX = 100

export class Resubscriptions {
  readonly #session: Session
  /** The failures in a row of each stream. Kept for one turn. */
  readonly #failures = new Map<string, number>()

  constructor(session: Session) {
    this.#session = session
  }

  /** @param stream the name of the stream. Failures of the same stream are counted together. */
  paced<T>(stream: string, source: Observable<T>): Observable<T> {
    return defer(() => {
      let failures = this.#failures.get(stream) ?? 0
      const counted = source.pipe(
        tap({
          next: () => {
            failures = 0
          },
          error: () => this.#failed(stream, failures + 1),
        }),
      )
      if (failures < AT_ONCE_MAX) return counted
      if (this.#session.end !== undefined) {
        // The loop ends here. Its failures do not count against the next subscriber.
        this.#failures.delete(stream)
        return EMPTY
      }
      const afterwards = defer(() => (this.#session.end?.code === 'CLOSED' ? EMPTY : counted))
      return concat(this.#pause(failures - AT_ONCE_MAX), afterwards)
    })
  }

  #failed(stream: string, failures: number): void {
    this.#failures.set(stream, failures)
    queueMicrotask(() => this.#failures.delete(stream))
  }

  /** Completes after the back-off, or when the session ends. */
  #pause(attempt: number): Observable<never> {
    return new Observable(subscriber => {
      const over = (): void => subscriber.complete()
      subscriber.add(this.#session.retryLater(attempt, over))
      subscriber.add(
        this.#session.state$.subscribe(state => {
          if (state === 'expired' || state === 'closed') over()
        }),
      )
    })
  }
}
