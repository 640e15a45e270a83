/**
 * Pairs of client and path, found from either side: by path when a change fires, by client when it leaves.
 * - Registering a pair twice is registering it once (W3).
 * - Both directions hold the same pairs. No empty set is kept, so removed watches take no memory (W9).
 */
import type { ClientId } from '../../model/ids.ts'

/** Most paths have one watcher. A set for it would take more memory than all the rest. */
type Watchers = ClientId | Set<ClientId>

export class WatchTable {
  readonly #clients = new Map<string, Watchers>()
  readonly #paths = new Map<ClientId, Set<string>>()
  #size = 0

  add(client: ClientId, path: string): void {
    if (this.has(client, path)) return
    const clients = this.#clients.get(path)
    if (typeof clients === 'object') clients.add(client)
    else this.#clients.set(path, clients === undefined ? client : new Set([clients, client]))
    const paths = this.#paths.get(client)
    if (paths === undefined) this.#paths.set(client, new Set([path]))
    else paths.add(path)
    this.#size += 1
  }

  has(client: ClientId, path: string): boolean {
    const clients = this.#clients.get(path)
    return typeof clients === 'object' ? clients.has(client) : clients === client
  }

  /** False if there was none. */
  remove(client: ClientId, path: string): boolean {
    if (!this.has(client, path)) return false
    const clients = this.#clients.get(path)
    if (typeof clients === 'object' && clients.size > 1) clients.delete(client)
    else this.#clients.delete(path)
    this.#forget(client, path)
    return true
  }

  /** Adds the watchers of `path` to `found`. */
  collect(path: string, found: Set<ClientId>): void {
    const clients = this.#clients.get(path)
    if (clients !== undefined) for (const client of each(clients)) found.add(client)
  }

  /** As `collect`, and removes every registration on `path`. */
  take(path: string, found: Set<ClientId>): void {
    const clients = this.#clients.get(path)
    if (clients === undefined) return
    this.#clients.delete(path)
    for (const client of each(clients)) {
      found.add(client)
      this.#forget(client, path)
    }
  }

  dropClient(client: ClientId): void {
    for (const path of this.#paths.get(client) ?? []) this.remove(client, path)
  }

  /** A live view, in order of registration. */
  pathsOf(client: ClientId): Iterable<string> {
    return this.#paths.get(client) ?? []
  }

  /** The number of pairs. */
  get size(): number {
    return this.#size
  }

  count(client: ClientId): number {
    return this.#paths.get(client)?.size ?? 0
  }

  #forget(client: ClientId, path: string): void {
    const paths = this.#paths.get(client)
    if (paths?.delete(path) && paths.size === 0) this.#paths.delete(client)
    this.#size -= 1
  }
}

function each(watchers: Watchers): Iterable<ClientId> {
  return typeof watchers === 'object' ? watchers : [watchers]
}

/**
 * Standard watches: each sends one event and is removed (W3). As in ZooKeeper there are two tables: getData and exists
 * register in `data`, getChildren in `child`. A client may have one of each on the same path.
 */
export class OneShotWatches {
  readonly data = new WatchTable()
  readonly child = new WatchTable()

  dropClient(client: ClientId): void {
    this.data.dropClient(client)
    this.child.dropClient(client)
  }

  get size(): number {
    return this.data.size + this.child.size
  }

  count(client: ClientId): number {
    return this.data.count(client) + this.child.count(client)
  }
}
