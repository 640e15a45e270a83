/** RxJS has over 200 files, so it loads with the first observable. */
import type * as Rxjs from 'rxjs'
import { requirePackage } from '../../model/require-package.ts'
import { currentContext } from '../../platform/async-context.ts'

let loaded: typeof Rxjs | undefined

export function rxjs(): typeof Rxjs {
  loaded ??= requirePackage('rxjs')
  return loaded
}

/**
 * An operator that notifies each subscriber in the AsyncLocalStorage context in which it subscribed. Every public
 * observable needs it, after the last step that subscribers share.
 */
export function inSubscriberContext<T>(source: Rxjs.Observable<T>): Rxjs.Observable<T> {
  const { Observable } = rxjs()
  return new Observable(subscriber => {
    const inContext = currentContext()
    return source.subscribe({
      next: value => inContext(() => subscriber.next(value)),
      error: error => inContext(() => subscriber.error(error)),
      complete: () => inContext(() => subscriber.complete()),
    })
  })
}

/** A BehaviorSubject that is created only when it is observed. */
export class ObservedValue<T> {
  #value: T
  #isComplete = false
  #subject: Rxjs.BehaviorSubject<T> | undefined

  constructor(value: T) {
    this.#value = value
  }

  get value(): T {
    return this.#value
  }

  get value$(): Rxjs.Observable<T> {
    if (this.#subject === undefined) {
      const { BehaviorSubject } = rxjs()
      this.#subject = new BehaviorSubject(this.#value)
      if (this.#isComplete) this.#subject.complete()
    }
    return inSubscriberContext(this.#subject)
  }

  next(value: T): void {
    this.#value = value
    this.#subject?.next(value)
  }

  complete(): void {
    this.#isComplete = true
    this.#subject?.complete()
  }
}
