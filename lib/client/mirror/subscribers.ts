/**
 * Notifies any number of subscribers of one state without blocking the event loop.
 *
 * - A round through all subscribers yields after `SLICE_MS`, so that heartbeats and other work can run.
 * - A subscriber that a round has not reached yet gets only the newest state. No subscriber gets an older state.
 * - A new subscriber gets the current state at once. The same value is never emitted twice in a row.
 */
import type { Subscriber } from 'rxjs'
import type { ZooKeeperError } from '../../model/errors.ts'
import type { ClientClock } from '../../platform/clock.ts'

const SLICE_MS = 5
/** How many subscribers are notified between two clock reads. */
const EMITS_PER_CLOCK_READ = 16

interface Present<V> {
  readonly value: V
}

export class Subscribers<V> {
  readonly #clock: ClientClock
  readonly #read: () => Present<V> | undefined
  /** Each subscriber, with the number of the last state that it got. */
  readonly #subscribers = new Map<Subscriber<V>, number>()
  #present: Present<V> | undefined
  #number = 0
  /** The rest of a round, and the number of the state with which it began. */
  #round: { readonly rest: Iterator<[Subscriber<V>, number]>; readonly began: number } | undefined
  #cancel = (): void => undefined

  /** @param read returns the current state, or undefined while there is none. */
  constructor(clock: ClientClock, read: () => Present<V> | undefined) {
    this.#clock = clock
    this.#read = read
  }

  get size(): number {
    return this.#subscribers.size
  }

  join(subscriber: Subscriber<V>): () => void {
    this.changed()
    this.#subscribers.set(subscriber, this.#number)
    if (this.#present !== undefined) subscriber.next(this.#present.value)
    return () => {
      this.#subscribers.delete(subscriber)
    }
  }

  /** Emits the current state if it has changed. */
  changed(): void {
    const now = this.#read()
    if (now === undefined || (this.#present !== undefined && Object.is(now.value, this.#present.value))) return
    this.#present = now
    this.#number++
    // A round in progress emits this state to its remaining subscribers. The next round covers the earlier ones.
    if (this.#round === undefined) this.#emitSlice()
  }

  end(error: ZooKeeperError | undefined): void {
    this.#cancel()
    const subscribers = [...this.#subscribers.keys()]
    this.#subscribers.clear()
    for (const subscriber of subscribers) {
      if (error === undefined) subscriber.complete()
      else subscriber.error(error)
    }
  }

  #emitSlice(): void {
    let until: number | undefined
    let count = 0
    for (;;) {
      this.#round ??= { rest: this.#subscribers.entries(), began: this.#number }
      const { rest, began } = this.#round
      for (let next = rest.next(); next.done !== true; next = rest.next()) {
        const [subscriber, seen] = next.value
        if (seen === this.#number) continue
        this.#subscribers.set(subscriber, this.#number)
        until ??= this.#clock.now() + SLICE_MS
        subscriber.next(this.#present!.value)
        if (++count % EMITS_PER_CLOCK_READ !== 0 || this.#clock.now() < until) continue
        this.#cancel = this.#clock.schedule(0, () => this.#emitSlice())
        return
      }
      this.#round = undefined
      if (began === this.#number) return
    }
  }
}
