/**
 * Watches that stay until they are removed or their client leaves.
 * - `persistent` reports every event of its own path, childrenChanged included.
 * - `persistentRecursive` reports changes of its path and everything below, but never childrenChanged.
 * - Both, and standard watches, may exist on one path (W6; ZooKeeper 3.9, ZOOKEEPER-4466).
 * - A change is looked up from its path upwards, so recursive watches cost the depth of the path, not their number.
 */
import type { ClientId } from '../../model/ids.ts'
import type { AddWatchMode } from '../../model/messages/request.ts'
import { parentOf } from '../../model/tree/path.ts'
import { WatchTable } from './watch-table.ts'

export class PersistentWatches {
  readonly #exact = new WatchTable()
  readonly #recursive = new WatchTable()

  add(client: ClientId, path: string, mode: AddWatchMode): void {
    this.#tableOf(mode).add(client, path)
  }

  remove(client: ClientId, path: string, mode: AddWatchMode): boolean {
    return this.#tableOf(mode).remove(client, path)
  }

  has(client: ClientId, path: string, mode: AddWatchMode): boolean {
    return this.#tableOf(mode).has(client, path)
  }

  /** Adds to `found` the clients that watch the znode at `path` itself. */
  collectForNode(path: string, found: Set<ClientId>): void {
    this.#exact.collect(path, found)
    if (this.#recursive.size === 0) return
    for (let at = path; at !== '/'; at = parentOf(at)) this.#recursive.collect(at, found)
    this.#recursive.collect('/', found)
  }

  /** Adds to `found` the clients that watch the children of `path`. */
  collectForChildren(path: string, found: Set<ClientId>): void {
    this.#exact.collect(path, found)
  }

  *pathsOf(client: ClientId): Iterable<string> {
    yield* this.#exact.pathsOf(client)
    yield* this.#recursive.pathsOf(client)
  }

  pathsIn(client: ClientId, mode: AddWatchMode): Iterable<string> {
    return this.#tableOf(mode).pathsOf(client)
  }

  dropClient(client: ClientId): void {
    this.#exact.dropClient(client)
    this.#recursive.dropClient(client)
  }

  get size(): number {
    return this.#exact.size + this.#recursive.size
  }

  count(client: ClientId): number {
    return this.#exact.count(client) + this.#recursive.count(client)
  }

  #tableOf(mode: AddWatchMode): WatchTable {
    return mode === 'persistent' ? this.#exact : this.#recursive
  }
}
