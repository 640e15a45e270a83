/**
 * One client's view of the watch registry: its operations register, remove and restore watches here.
 * It ends when the client leaves. Using it afterwards would leak entries, and fails an invariant (W9).
 */
import type { ClientId } from '../../model/ids.ts'
import { invariant } from '../../model/invariant.ts'
import type { AddWatchMode, RemoveWatchType, SetWatchesRequest } from '../../model/messages/request.ts'
import type { WatchEvent } from '../../model/messages/watch-event.ts'
import { isAfter, type Zxid } from '../../model/zxid.ts'
import type { PersistentWatches } from './persistent-watches.ts'
import type { OneShotWatches } from './watch-table.ts'

/** Looks up the zxids of a znode in the current replica. Undefined for a missing znode. */
export type Look = (path: string) => { readonly czxid: Zxid; readonly mzxid: Zxid; readonly pzxid: Zxid } | undefined

export class ClientWatches {
  readonly #client: ClientId
  readonly #oneShot: OneShotWatches
  readonly #persistent: PersistentWatches
  readonly #notify: (client: ClientId, event: WatchEvent) => void
  #withSiblings: Set<string> | undefined
  #ended = false

  constructor(
    client: ClientId,
    oneShot: OneShotWatches,
    persistent: PersistentWatches,
    notify: (client: ClientId, event: WatchEvent) => void,
  ) {
    this.#client = client
    this.#oneShot = oneShot
    this.#persistent = persistent
    this.#notify = notify
  }

  /** Set by a successful getData, and by exists of a present znode. */
  watchData(path: string): void {
    this.#assertLive()
    this.#oneShot.data.add(this.#client, path)
  }

  /** Set by exists of a missing znode. It shares the table of `watchData`: both together are one registration. */
  watchExist(path: string): void {
    this.watchData(path)
  }

  /** Set by a successful getChildren. */
  watchChild(path: string): void {
    this.#assertLive()
    this.#oneShot.child.add(this.#client, path)
  }

  addPersistent(path: string, mode: AddWatchMode): void {
    this.#assertLive()
    this.#persistent.add(this.#client, path, mode)
  }

  /** Holds until the persistent watch on this path is removed. */
  askForSiblings(path: string): void {
    this.#withSiblings ??= new Set()
    this.#withSiblings.add(path)
  }

  wantsSiblings(path: string): boolean {
    return this.#withSiblings?.has(path) === true
  }

  /**
   * Removes the watches of this type on exactly this path; other types stay (W8). False if there were none: NO_WATCHER.
   */
  remove(path: string, type: RemoveWatchType): boolean {
    const client = this.#client
    if (type === 'persistent' || type === 'any') this.#withSiblings?.delete(path)
    switch (type) {
      case 'data':
        return this.#oneShot.data.remove(client, path)
      case 'children':
        return this.#oneShot.child.remove(client, path)
      case 'persistent':
      case 'persistentRecursive':
        return this.#persistent.remove(client, path, type)
      case 'any': {
        const removed = [
          this.#oneShot.data.remove(client, path),
          this.#oneShot.child.remove(client, path),
          this.#persistent.remove(client, path, 'persistent'),
          this.#persistent.remove(client, path, 'persistentRecursive'),
        ]
        return removed.includes(true)
      }
    }
  }

  /** Whether `remove` would find something. */
  has(path: string, type: RemoveWatchType): boolean {
    const client = this.#client
    switch (type) {
      case 'data':
        return this.#oneShot.data.has(client, path)
      case 'children':
        return this.#oneShot.child.has(client, path)
      case 'persistent':
      case 'persistentRecursive':
        return this.#persistent.has(client, path, type)
      case 'any':
        return (['data', 'children', 'persistent', 'persistentRecursive'] as const).some(each => this.has(path, each))
    }
  }

  /**
   * Restores watches after a reconnect. A standard watch fires at once if its kind of change happened after the last
   * zxid that the client saw. Every other watch is registered again. As in ZooKeeper's DataTree.setWatches:
   * - An existence watch misses a znode that was created and deleted in the gap.
   * - A znode that was deleted and created again is one dataChanged.
   * - These events have no zxid, since no single txn caused them.
   * If `mayRead` forbids an event, its watch is removed without an event, as when it fires.
   */
  restore(request: SetWatchesRequest, look: Look, mayRead: (path: string) => boolean): void {
    const fire = (type: WatchEvent['type'], path: string) => {
      if (mayRead(path)) this.#notify(this.#client, { type, path, zxid: undefined })
    }
    for (const path of request.data) {
      const znode = look(path)
      if (znode === undefined) fire('deleted', path)
      else if (isAfter(znode.mzxid, request.since)) fire('dataChanged', path)
      else this.watchData(path)
    }
    for (const path of request.exist) {
      if (look(path) === undefined) this.watchExist(path)
      else fire('created', path)
    }
    for (const path of request.child) {
      const znode = look(path)
      if (znode === undefined) fire('deleted', path)
      else if (isAfter(znode.pzxid, request.since)) fire('childrenChanged', path)
      else this.watchChild(path)
    }
    for (const path of request.persistent) this.addPersistent(path, 'persistent')
    for (const path of request.persistentRecursive) this.addPersistent(path, 'persistentRecursive')
  }

  /** The client has left: removes its registrations. This view must not be used again. Idempotent. */
  end(): void {
    this.#ended = true
    this.#oneShot.dropClient(this.#client)
    this.#persistent.dropClient(this.#client)
  }

  #assertLive(): void {
    invariant(!this.#ended, 'a client that has left sets no watch')
  }
}
