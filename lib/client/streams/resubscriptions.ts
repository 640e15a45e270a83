/**
 * Rate-limits subscriptions that `retry()` renews as soon as they fail.
 *
 * - Some errors are permanent: a value that does not decode, or a session that has ended. Without a pause, such a
 *   subscription would loop forever or overflow the stack.
 * - After `AT_ONCE_MAX` consecutive failures, a renewed subscription backs off, from 20 ms up to 2 s.
 * - If the session has ended, the subscription completes.
 */
import type { Observable } from 'rxjs'
import { bindContext } from '../../platform/async-context.ts'
import { queueMicrotask } from '../../platform/timers.ts'
import type { Session } from '../session/session.ts'
import { rxjs } from './rxjs.ts'

/** How many synchronous resubscriptions of one stream may fail in a row before the back-off begins. */
const AT_ONCE_MAX = 100

export class Resubscriptions {
  readonly #session: Session
  /** The consecutive failures of each stream. An entry lasts until the next microtask. */
  readonly #failures = new Map<string, number>()

  constructor(session: Session) {
    this.#session = session
  }

  /** @param stream the name of the stream. Failures of the same stream are counted together. */
  paced<T>(stream: string, source: Observable<T>): Observable<T> {
    const { concat, defer, EMPTY, tap } = rxjs()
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
    const { Observable } = rxjs()
    return new Observable(subscriber => {
      const over = bindContext(() => subscriber.complete())
      subscriber.add(this.#session.retryLater(attempt, over))
      subscriber.add(
        this.#session.state$.subscribe(state => {
          if (state === 'expired' || state === 'closed') over()
        }),
      )
    })
  }
}
