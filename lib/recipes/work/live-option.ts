/**
 * Follows an option of a recipe that may be an observable, such as a setting.
 * - An invalid value is logged, and the last valid one stays. So it does after an error or the end of the observable.
 * - An observable that ends without any valid value fails the call, which would otherwise wait for ever.
 */
import { map, type Observable } from 'rxjs'
import { callbackLog } from '../../client/session/callback.ts'
import type { ClientInternals } from '../../client/session/client-internals.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { isObservable } from '../../platform/returned-work.ts'
import { ownObservable } from './own-observable.ts'

/** Converts each value, for an integration that imports no RxJS itself. */
export function mapOption<T, R>(values$: Observable<T>, convert: (value: T) => R): Observable<R> {
  return ownObservable(values$).pipe(map(convert))
}

export interface LiveOption<T> {
  /** Names the option in the log, such as `the expression of a schedule`. */
  readonly what: string
  readonly path: string
  /** Returns the value to use. Throws BAD_ARGUMENTS for an invalid one. */
  readonly check: (value: unknown) => T
  /** Gets each valid value, possibly before `followOption` returns. */
  readonly next: (value: T) => void
  /** Called if the observable fails or completes before its first valid value. */
  readonly fail: (error: unknown) => void
}

/** Returns the function that unsubscribes. For a plain value, it calls `next` once, or throws as `check` does. */
export function followOption<T>(
  internals: ClientInternals,
  given: unknown,
  { what, path, check, next, fail }: LiveOption<T>,
): () => void {
  if (!isObservable(given)) {
    next(check(given))
    return () => undefined
  }
  let hasValue = false
  const report = (error: unknown): void => {
    const consequence = hasValue ? 'the last valid value stays' : 'nothing runs until a valid value comes'
    callbackLog(internals).failed({ what: `following ${what}`, path }, error, { consequence })
  }
  const subscription = ownObservable(given).subscribe({
    next: value => {
      let checked: T
      try {
        checked = check(value)
      } catch (error) {
        return report(error)
      }
      hasValue = true
      next(checked)
    },
    error: error => (hasValue ? report(error) : fail(error)),
    complete: () => hasValue || fail(badArguments(`${what} has completed without a valid value`, path)),
  })
  return () => subscription.unsubscribe()
}
