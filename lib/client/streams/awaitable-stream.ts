/**
 * An observable with which `firstValueFrom` rejects with a meaningful error.
 *
 * - `close()` completes a stream. A promise that still waits for a value would then reject with RxJS's EmptyError.
 * - With this stream, and any stream piped from it, the promise rejects with the session's error instead: CLOSED.
 * - If an operator completes the stream while the session lives, the promise gets its `defaultValue`, as usual.
 * - All other subscribers see an ordinary observable.
 */
import type { Observable, Subscriber, Subscription } from 'rxjs'
import type { ZooKeeperError } from '../../model/errors.ts'
import { rxjs } from './rxjs.ts'

type End = () => ZooKeeperError | undefined
type StreamClass = new <T>(source: Observable<T>, end: End) => Observable<T>

let Stream: StreamClass | undefined

/** @param end returns why the session has ended, or undefined while it lives. */
export function awaitable<T>(source: Observable<T>, end: End): Observable<T> {
  Stream ??= defineStream()
  return new Stream(source, end)
}

function defineStream(): StreamClass {
  const { Observable, tap } = rxjs()
  return class AwaitableStream<T> extends Observable<T> {
    readonly #source: Observable<T>
    readonly #end: End

    constructor(source: Observable<T>, end: End) {
      super(subscriber => source.subscribe(subscriber))
      this.#source = source
      this.#end = end
    }

    /** Operators get the plain source, because `share` subscribes in the same way as `firstValueFrom`. */
    override pipe(...operators: readonly unknown[]): never {
      const piped = (this.#source.pipe as (...operators: readonly unknown[]) => unknown)(...operators)
      const isPlain = piped instanceof Observable && Object.getPrototypeOf(piped) === Observable.prototype
      return (isPlain ? new AwaitableStream(piped, this.#end) : piped) as never
    }

    override subscribe(...observer: readonly unknown[]): Subscription {
      if (!isPromise(observer[0]))
        return (super.subscribe as (...observer: readonly unknown[]) => Subscription)(...observer)
      let isEmpty = true
      const failIfEnded = tap<T>({
        next: () => {
          isEmpty = false
        },
        complete: () => {
          const error = isEmpty ? this.#end() : undefined
          if (error !== undefined) throw error
        },
      })
      return this.#source.pipe(failIfEnded).subscribe(observer[0])
    }

    /** Resolves when the stream completes, with or without a value. */
    override forEach(next: (value: T) => void): Promise<void> {
      return this.#source.forEach(next)
    }
  }
}

/**
 * True for the subscriber of `firstValueFrom`, which handles errors itself.
 * Applications pass functions or an observer. Operators pass a subscriber that leads to another one.
 * RxJS has no public way to distinguish them. If its fields change, promises reject with EmptyError again.
 */
function isPromise(observer: unknown): observer is Subscriber<unknown> {
  if (!(observer instanceof rxjs().Subscriber)) return false
  const { destination } = observer as unknown as { destination?: { partialObserver?: { error?: unknown } } }
  return typeof destination?.partialObserver?.error === 'function'
}
