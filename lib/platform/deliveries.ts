/**
 * The queue of what one client is told, in order.
 *
 * - Between two deliveries all microtasks run, so an awaited answer is seen before a later event (W1). Two answers need
 *   no such gap, since their promises keep the order.
 * - Nothing is delivered in the turn in which it was queued.
 */
export class Deliveries<Item extends { readonly kind: string }> {
  readonly #deliver: (item: Item) => void
  readonly #failed: (error: unknown) => void
  #items: Item[] = []
  #head = 0
  #scheduled = false
  #ended = false

  /** @param failed gets what `deliver` throws. */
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
    process.nextTick(this.#next)
  }

  /** Drops what was not delivered, and everything later. */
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
      // Only from a microtask: a tick scheduled by a tick would run before the microtasks in between.
      queueMicrotask(this.#again)
    }
  }

  readonly #again = (): void => process.nextTick(this.#next)
}
