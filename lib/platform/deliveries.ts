/**
 * The ordered queue of answers and events for one client.
 *
 * - Between two deliveries all microtasks run, so an awaited answer is seen before a later event (W1). Two answers need
 *   no such gap, since their promises keep the order.
 * - Delivery is never synchronous with `push`.
 */
import { nextTick, queueMicrotask } from './timers.ts'

export class Deliveries<Item extends { readonly kind: string }> {
  readonly #deliver: (item: Item) => void
  readonly #failed: (error: unknown) => void
  #items: Item[] = []
  #head = 0
  #scheduled = false
  #ended = false

  /** @param failed receives the errors that `deliver` throws. */
  constructor(deliver: (item: Item) => void, failed: (error: unknown) => void) {
    this.#deliver = deliver
    this.#failed = failed
  }

  get ended(): boolean {
    return this.#ended
  }

  /** Everything was delivered. */
  get idle(): boolean {
    return !this.#ended && this.#head === this.#items.length
  }

  push(item: Item): void {
    if (this.#ended) return
    this.#items.push(item)
    if (this.#scheduled) return
    this.#scheduled = true
    nextTick(this.#next)
  }

  /** Drops the undelivered items, and all that are pushed later. */
  end(): void {
    this.#ended = true
    this.#items = []
    this.#head = 0
  }

  /** Node.js empties the microtask queue between two ticks. That separates two deliveries. */
  readonly #next = (): void => {
    try {
      let item = this.#items[this.#head]
      while (item !== undefined) {
        this.#head++
        this.#deliver(item)
        const isAnswer = item.kind === 'reply'
        item = this.#items[this.#head]
        if (item !== undefined && !(isAnswer && item.kind === 'reply')) break
      }
    } catch (error) {
      this.#failed(error)
    }
    if (this.#head === this.#items.length) {
      this.#items = []
      this.#head = 0
      this.#scheduled = false
    } else {
      // Schedule from a microtask: a tick that a tick schedules would run before the pending microtasks.
      queueMicrotask(this.#again)
    }
  }

  readonly #again = (): void => nextTick(this.#next)
}
