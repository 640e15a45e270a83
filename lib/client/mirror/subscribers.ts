/**
 * The subscribers of one state, in any number. Telling them does not hold up the process.
 *
 * - A round through all subscribers pauses after `SLICE_MS`, so that heartbeats and other work have their turn.
 * - A subscriber that a round has not reached gets only the newest state. No subscriber goes back.
 * - A new subscriber gets the present state at once. The same value is not told twice in a row.
 */
import type { Subscriber } from 'rxjs'
import type { ZooKeeperError } from '../../model/errors.js'
import type { ClientClock } from '../../platform/clock.js'

const SLICE_MS = 5
/** How many subscribers are told between two looks at the clock. */
const TOLD_PER_LOOK = 16

interface Present<V> {
  readonly value: V
}

export class Audience<V> {
  readonly #clock: ClientClock
  readonly #read: () => Present<V> | undefined
  /** Each subscriber with the number of the last state that it was told. */
  readonly #told = new Map<Subscriber<V>, number>()
  #present: Present<V> | undefined
  #number = 0
  /** The rest of a round, and the number of the state with which it began. */
  #round: { readonly rest: Iterator<[Subscriber<V>, number]>; readonly began: number } | undefined
  #cancel = (): void => undefined

  /** @param read returns the present state, or undefined while there is none. */
  constructor(clock: ClientClock, read: () => Present<V> | undefined) {
    this.#clock = clock
    this.#read = read
  }

  get size(): number {
    return this.#told.size
  }

  join(subscriber: Subscriber<V>): () => void {
    this.changed()
    this.#told.set(subscriber, this.#number)
    if (this.#present !== undefined) subscriber.next(this.#present.value)
    return () => {
      this.#told.delete(subscriber)
    }
  }

  /** Tells the present state, if it is another one. */
  changed(): void {
    const now = this.#read()
    if (now === undefined || (this.#present !== undefined && Object.is(now.value, this.#present.value))) return
    this.#present = now
    this.#number++
    // The rest of a round under way gets this state too, and the next round has those before it.
    if (this.#round === undefined) this.#tellSlice()
  }

  end(error: ZooKeeperError | undefined): void {
    this.#cancel()
    const subscribers = [...this.#told.keys()]
    this.#told.clear()
    for (const subscriber of subscribers) {
      if (error === undefined) subscriber.complete()
      else subscriber.error(error)
    }
  }

  #tellSlice(): void {
    let until: number | undefined
    let count = 0
    for (;;) {
      this.#round ??= { rest: this.#told.entries(), began: this.#number }
      const { rest, began } = this.#round
      for (let next = rest.next(); next.done !== true; next = rest.next()) {
        const [subscriber, told] = next.value
        if (told === this.#number) continue
        this.#told.set(subscriber, this.#number)
        until ??= this.#clock.now() + SLICE_MS
        subscriber.next(this.#present!.value)
        if (++count % TOLD_PER_LOOK !== 0 || this.#clock.now() < until) continue
        this.#cancel = this.#clock.schedule(0, () => this.#tellSlice())
        return
      }
      this.#round = undefined
      if (began === this.#number) return
    }
  }
}
