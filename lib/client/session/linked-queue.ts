/**
 * An intrusive doubly linked queue. An item is in at most one queue, and can be removed from any position.
 *
 * A Set or Map that is repeatedly filled and emptied allocates new tables in V8's old generation. With large replies,
 * that triggers a full garbage collection every few megabytes. This queue allocates nothing.
 */
export interface Linked<Item extends Linked<Item>> {
  queue: LinkedQueue<Item> | undefined
  previous: Item | undefined
  next: Item | undefined
}

export class LinkedQueue<Item extends Linked<Item>> {
  first: Item | undefined
  last: Item | undefined
  size = 0

  /** Appends an item, and removes it from its previous queue. */
  push(item: Item): void {
    item.queue?.remove(item)
    item.queue = this
    item.previous = this.last
    if (this.last === undefined) this.first = item
    else this.last.next = item
    this.last = item
    this.size += 1
  }

  /** A no-op for an item that is not in this queue. */
  remove(item: Item): void {
    if (item.queue !== this) return
    const { previous, next } = item
    if (previous === undefined) this.first = next
    else previous.next = next
    if (next === undefined) this.last = previous
    else next.previous = previous
    item.queue = item.previous = item.next = undefined
    this.size -= 1
  }

  /** A copy, so the queue may change while the caller walks it. */
  items(): Item[] {
    const items: Item[] = []
    for (let item = this.first; item !== undefined; item = item.next) items.push(item)
    return items
  }
}
