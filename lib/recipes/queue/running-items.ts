/**
 * The items of one queue that the workers of one client hold. It decides when a suspect may run (delivery-record.ts).
 * - A suspect begins when the other items have ended, and no item begins beside it.
 * - Neither waits for a handler that has run for ALONE_MS, because one that hangs must not stop the worker.
 * - A client never runs two suspects at once, even of different queues. So long items, too, are soon separated from an
 *   item that kills their process.
 */
import { Subject } from 'rxjs'
import type { ClientInternals } from '../../client/session/client-internals.js'

const ALONE_MS = 60_000

interface OfClient {
  /** The queue that runs a suspect. */
  withSuspect: RunningItems | undefined
  readonly ends: Subject<undefined>
}

const clients = new WeakMap<ClientInternals, OfClient>()

export class RunningItems {
  /** Until when free slots have waited because of a suspect, on the client's clock. Infinite during that wait. */
  heldBackUntil = Number.NEGATIVE_INFINITY
  readonly #internals: ClientInternals
  readonly #client: OfClient
  /** In the order of their claims. */
  readonly #items = new Set<{ readonly since: number }>()
  #suspectSince = 0

  constructor(internals: ClientInternals) {
    this.#internals = internals
    this.#client = clients.get(internals) ?? { withSuspect: undefined, ends: new Subject() }
    clients.set(internals, this.#client)
  }

  get count(): number {
    return this.#items.size
  }

  /** Emits when a suspect of the client has ended, or the last item of one of its queues. */
  get ends(): Subject<undefined> {
    return this.#client.ends
  }

  /** Whether the client runs a suspect of any queue. */
  get hasSuspect(): boolean {
    return this.#client.withSuspect !== undefined
  }

  /** How long such an item must wait at most. Not above 0 if it may begin. */
  waitMs(isSuspect: boolean): number {
    const ownSuspectSince = this.#client.withSuspect === this ? this.#suspectSince : undefined
    const since = isSuspect ? [...this.#items].at(-1)?.since : ownSuspectSince
    return since === undefined ? 0 : Math.floor(since + ALONE_MS - this.#internals.clock.now())
  }

  /** Counts an item from its claim until the returned function is first called. */
  add(isSuspect: boolean): () => void {
    const item = { since: this.#internals.clock.now() }
    this.#items.add(item)
    if (isSuspect) {
      this.#client.withSuspect = this
      this.#suspectSince = item.since
    }
    return () => {
      if (!this.#items.delete(item)) return
      if (isSuspect) this.#client.withSuspect = undefined
      if (isSuspect || this.#items.size === 0) this.ends.next(undefined)
    }
  }
}
