/** Lets the recipes subscribe to an application's observable, whichever library has made it. */
import { Observable, type Observer, type Unsubscribable } from 'rxjs'
import { interopKeyOf, isPlatformObservable } from '../../platform/returned-work.ts'

interface Foreign<T> {
  subscribe(observer: Observer<T>, options?: { readonly signal: AbortSignal }): Unsubscribable | undefined
}

/** Returns an observable of RxJS 7, which adds its teardown to a subscriber. @param source one that `isObservable` */
export function ownObservable<T>(source: Observable<T>): Observable<T> {
  // RxJS 8 has no `lift`, and only RxJS 6 has `_isScalar`.
  if ('lift' in source && !('_isScalar' in source)) return source
  return new Observable<T>(subscriber => {
    const observer: Observer<T> = {
      next: value => subscriber.next(value),
      error: error => subscriber.error(error),
      complete: () => subscriber.complete(),
    }
    const key = interopKeyOf(source)
    const foreign: Foreign<T> = key === undefined ? source : Reflect.get(source, key).call(source)
    if (!isPlatformObservable(foreign)) return foreign.subscribe(observer)
    const unsubscribed = new AbortController()
    subscriber.add(() => unsubscribed.abort())
    return foreign.subscribe(observer, { signal: unsubscribed.signal })
  })
}
