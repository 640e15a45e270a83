/**
 * Shares one source of states among all its subscribers. The source runs while it has subscribers.
 *
 * - A subscriber's first state is at least as new as what its session had seen when it subscribed (C4, C5).
 * - If the last state is new enough, the subscriber gets it at once. Otherwise it gets the next one read.
 * - A subscriber causes no read of its own.
 */
import type { Observable, Subscriber } from 'rxjs'
import type { ZooKeeperError } from '../../model/errors.ts'
import { rxjs } from './rxjs.ts'

/** Receives the states that a source reads. A subscriber is "waiting" until it has its first state. */
export interface StateSink<V> {
  /** Counts all subscriptions so far. A read that covers `n` is new enough for the first `n` of them. */
  readonly subscriptions: number
  readonly hasWaiting: boolean
  /** Emits a new state to all subscribers, except waiting ones that it does not cover. */
  next(state: V, covered: number): void
  /** The last state was read again. Emits it only to the waiting subscribers that it covers. */
  confirm(state: V, covered: number): void
  /** Emits the last state with a changed `stale`. Waiting subscribers do not get it, since a newer state may exist. */
  mark(state: V): void
  /** Ends only the waiting subscribers. */
  refuseWaiting(error: ZooKeeperError): void
  error(error: ZooKeeperError): void
  /** The client was closed. */
  complete(): void
}

export interface StateSource<V> {
  /** The last state if it is as new as what the session has seen. Otherwise undefined, and another read follows. */
  current(): V | undefined
  stop(): void
}

/** @param ended is called when the source has ended. The next subscriber needs a new one. */
export function sharedState<V>(start: (sink: StateSink<V>) => StateSource<V>, ended: () => void): Observable<V> {
  const shared = new SharedState(start, ended)
  const { Observable } = rxjs()
  return new Observable(subscriber => shared.join(subscriber))
}

class SharedState<V> implements StateSink<V> {
  readonly #start: (sink: StateSink<V>) => StateSource<V>
  readonly #ended: () => void
  /** Subscribers that have the last state. */
  readonly #active = new Set<Subscriber<V>>()
  /** Waiting subscribers, by subscription number. */
  readonly #waiting = new Map<number, Subscriber<V>>()
  #source: StateSource<V> | undefined
  #over = false
  subscriptions = 0

  constructor(start: (sink: StateSink<V>) => StateSource<V>, ended: () => void) {
    this.#start = start
    this.#ended = ended
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0
  }

  join(subscriber: Subscriber<V>): () => void {
    const number = ++this.subscriptions
    const state = this.#source?.current()
    if (state !== undefined) this.#emitFirst(subscriber, state)
    else this.#waiting.set(number, subscriber)
    this.#source ??= this.#start(this)
    if (this.#over) this.#source.stop()
    return () => {
      this.#waiting.delete(number)
      this.#active.delete(subscriber)
      if (this.#active.size === 0 && this.#waiting.size === 0) this.#end()
    }
  }

  next(state: V, covered: number): void {
    this.mark(state)
    this.confirm(state, covered)
  }

  confirm(state: V, covered: number): void {
    for (const [number, subscriber] of this.#waiting) {
      if (number > covered) return
      this.#waiting.delete(number)
      this.#emitFirst(subscriber, state)
    }
  }

  mark(state: V): void {
    for (const subscriber of [...this.#active]) subscriber.next(state)
  }

  refuseWaiting(error: ZooKeeperError): void {
    for (const subscriber of [...this.#waiting.values()]) subscriber.error(error)
  }

  error(error: ZooKeeperError): void {
    this.#end()
    for (const subscriber of [...this.#active, ...this.#waiting.values()]) subscriber.error(error)
  }

  complete(): void {
    this.#end()
    for (const subscriber of [...this.#active, ...this.#waiting.values()]) subscriber.complete()
  }

  #emitFirst(subscriber: Subscriber<V>, state: V): void {
    // Before `next`, which may close the client.
    this.#active.add(subscriber)
    subscriber.next(state)
  }

  #end(): void {
    if (this.#over) return
    this.#over = true
    this.#ended()
    this.#source?.stop()
  }
}
