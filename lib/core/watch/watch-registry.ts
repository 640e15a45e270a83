/**
 * Every watch of the clients attached to this peer, and the events that a txn fires.
 * - A client gets at most one event per change and path.
 * - A standard watch that matched is removed, even if its client may not see the event (W3, W7).
 * - A client that has left has no entry (W9).
 */
import type { ClientId } from '../../model/ids.ts'
import type { WatchKind } from '../../model/messages/inspection.ts'
import type { TreeChange, WatchEvent, WatchEventType } from '../../model/messages/watch-event.ts'
import { parentOf } from '../../model/tree/path.ts'
import type { Zxid } from '../../model/zxid.ts'
import { ClientWatches } from './client-watches.ts'
import { PersistentWatches } from './persistent-watches.ts'
import { OneShotWatches } from './watch-table.ts'

/** Called synchronously, in order. It must not add or remove a watch. */
type Notify = (client: ClientId, event: WatchEvent) => void

/** Whether this client may see an event on `path` (the changed znode, or its parent), caused by `change`. */
export type MayRead = (client: ClientId, path: string, change: TreeChange) => boolean

/**
 * The events of each change, by the rules of ZooKeeper 3.9:
 *
 * | change      | znode's data watches | znode's child watches    | parent's child watches | recursive, at or above |
 * | ----------- | -------------------- | ------------------------ | ---------------------- | ---------------------- |
 * | created     | created              |                          | childrenChanged        | created                |
 * | deleted     | deleted              | deleted, if not yet sent | childrenChanged        | deleted                |
 * | dataChanged | dataChanged          |                          |                        | dataChanged            |
 *
 * A persistent watch gets the events of both the data and the child watches of its path.
 */
export class WatchRegistry {
  readonly #notify: Notify
  readonly #oneShot = new OneShotWatches()
  readonly #persistent = new PersistentWatches()
  readonly #clients = new Map<ClientId, ClientWatches>()

  constructor(notify: Notify) {
    this.#notify = notify
  }

  /** The same object until `dropClient`. */
  forClient(client: ClientId): ClientWatches {
    let watches = this.#clients.get(client)
    if (watches === undefined) {
      watches = new ClientWatches(client, this.#oneShot, this.#persistent, this.#notify)
      this.#clients.set(client, watches)
    }
    return watches
  }

  /** Sends the events of one txn. Without watches this costs nothing; with recursive ones, the depth of the paths. */
  fire(changes: readonly TreeChange[], zxid: Zxid, mayRead?: MayRead): void {
    for (const change of changes) {
      if (this.size === 0) return
      this.#fireOne(change, zxid, mayRead)
    }
  }

  dropClient(client: ClientId): void {
    this.#clients.get(client)?.end()
    this.#clients.delete(client)
  }

  /** Registrations: per client and path at most one of each kind (data, child, persistent, persistentRecursive). */
  get size(): number {
    return this.#oneShot.size + this.#persistent.size
  }

  count(client: ClientId): number {
    return this.#oneShot.count(client) + this.#persistent.count(client)
  }

  /** The paths whose znode the client watches, each once: ZooKeeper's data table. */
  nodePathsOf(client: ClientId): ReadonlySet<string> {
    return new Set([...this.#oneShot.data.pathsOf(client), ...this.#persistent.pathsOf(client)])
  }

  /** Each registration of the client. */
  *watchesOf(client: ClientId): Iterable<readonly [WatchKind, string]> {
    for (const path of this.#persistent.pathsIn(client, 'persistentRecursive')) yield ['recursive', path]
    for (const path of this.#persistent.pathsIn(client, 'persistent')) yield ['persistent', path]
    for (const path of this.#oneShot.child.pathsOf(client)) yield ['children', path]
    for (const path of this.#oneShot.data.pathsOf(client)) yield ['data', path]
  }

  #fireOne(change: TreeChange, zxid: Zxid, mayRead: MayRead | undefined): void {
    const { type, path } = change
    const notify = (clients: Iterable<ClientId>, event: WatchEventType, at: string) => {
      for (const client of clients) {
        if (mayRead === undefined || mayRead(client, at, change)) this.#notify(client, { type: event, path: at, zxid })
      }
    }

    const notified = new Set<ClientId>()
    this.#oneShot.data.take(path, notified)
    this.#persistent.collectForNode(path, notified)
    notify(notified, type, path)
    if (type === 'dataChanged') return

    if (type === 'deleted') {
      const late = new Set<ClientId>()
      this.#oneShot.child.take(path, late)
      for (const client of notified) late.delete(client)
      notify(late, 'deleted', path)
    }

    if (path === '/') return
    const parent = parentOf(path)
    const above = new Set<ClientId>()
    this.#oneShot.child.take(parent, above)
    this.#persistent.collectForChildren(parent, above)
    notify(above, 'childrenChanged', parent)
  }
}
