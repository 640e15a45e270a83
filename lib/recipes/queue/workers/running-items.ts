/**
 * The items of one queue that the workers of one client hold. It decides when a suspect may run (delivery-record.ts).
 * - A suspect begins when the other items of its queue have ended, and none of them begins beside it.
 * - Nor do a suspect and an item with losses of another queue run together, since that one may be the cause.
 * - No item waits for a handler that has run for ALONE_MS, because one that hangs must not stop the worker.
 *   Nor does an item wait longer than that for other queues.
 * - The exception is two items that were both lost as suspects. Another crash could make both dead letters.
 */
import { Subject } from 'rxjs'
import type { ClientInternals } from '../../../client/session/client-internals.ts'
import { runsAlone, type Suspicion } from '../delivery-record.ts'

const ALONE_MS = 60_000

interface RunningItem {
  readonly queue: RunningItems
  readonly suspicion: Suspicion
  readonly since: number
}

interface OfClient {
  readonly suspects: Set<RunningItem>
  /** The suspects, and the other items with lost deliveries. */
  readonly withLosses: Set<RunningItem>
  readonly ends: Subject<undefined>
}

const clients = new WeakMap<ClientInternals, OfClient>()

export class RunningItems {
  /** Until when free slots have waited because of a suspect, on the client's clock. Infinite during that wait. */
  heldBackUntil = Number.NEGATIVE_INFINITY
  /** When the next delay of the queue ends, on the client's clock. */
  nextDueAt = Number.POSITIVE_INFINITY
  readonly #internals: ClientInternals
  readonly #client: OfClient
  /** In the order of their claims. */
  readonly #items = new Set<RunningItem>()

  constructor(internals: ClientInternals) {
    this.#internals = internals
    this.#client = clients.getOrInsertComputed(internals, () => ({
      suspects: new Set(),
      withLosses: new Set(),
      ends: new Subject(),
    }))
  }

  get count(): number {
    return this.#items.size
  }

  /** Emits when an item of the client with losses has ended, or the last item of one of its queues. */
  get ends(): Subject<undefined> {
    return this.#client.ends
  }

  /** How long such an item must wait at most for the items of its queue. Not above 0 if it may begin. */
  waitMs(isSuspect: boolean): number {
    const others = isSuspect ? [...this.#items] : [...this.#client.suspects].filter(({ queue }) => queue === this)
    return this.#aloneMs(others.at(-1)?.since)
  }

  /**
   * How long such an item is left to other processes at most, while its queue goes on. Not above 0 if it may begin.
   * @param since when that wait began
   */
  skipMs(suspicion: Suspicion, since = Number.POSITIVE_INFINITY): number {
    if (suspicion === 'none') return 0
    const others = [...(runsAlone(suspicion) ? this.#client.withLosses : this.#client.suspects)]
    if (suspicion === 'lostAlone' && others.some(other => other.suspicion === suspicion))
      return Number.POSITIVE_INFINITY
    return Math.min(this.#aloneMs(others.findLast(({ queue }) => queue !== this)?.since), this.#aloneMs(since))
  }

  /** Counts an item from its claim until the returned function is first called. */
  add(suspicion: Suspicion): () => void {
    const { suspects, withLosses } = this.#client
    const item = { queue: this, suspicion, since: this.#internals.clock.now() }
    this.#items.add(item)
    if (suspicion !== 'none') withLosses.add(item)
    if (runsAlone(suspicion)) suspects.add(item)
    return () => {
      if (!this.#items.delete(item)) return
      suspects.delete(item)
      if (withLosses.delete(item) || this.#items.size === 0) this.ends.next(undefined)
    }
  }

  #aloneMs(since: number | undefined): number {
    return since === undefined ? 0 : Math.floor(since + ALONE_MS - this.#internals.clock.now())
  }
}
