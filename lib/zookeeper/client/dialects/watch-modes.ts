/**
 * Lets a path have a persistent and a recursive watch at once, on Apache ZooKeeper. Before 3.9 it keeps only the mode
 * that was added last (ZOOKEEPER-4466), and it removes no single mode (ZOOKEEPER-4472).
 *
 * - The server has the recursive watch of such a path. `childrenChanged` is derived from the events of the children.
 * - The path always has a watch during a switch of modes. The client ignores events that it has no watch for.
 */

import type { AddWatchMode, ClientRequest } from '../../../model/messages/request.ts'
import type { WatchEvent } from '../../../model/messages/watch-event.ts'
import { parentOf } from '../../../model/tree/path.ts'
import type { Answered } from '../wire-connection.ts'
import type { Send } from './dialect.ts'

export class WatchModes {
  readonly #send: Send
  readonly #emit: (event: WatchEvent) => void
  readonly #wanted: Record<AddWatchMode, Set<string>> = { persistent: new Set(), persistentRecursive: new Set() }
  /** The paths for which the server may have only the recursive watch, as of its last response. */
  readonly #recursive = new Set<string>()
  /** The path of the last event, if it was derived. ZooKeeper 3.9 may send the same event next. */
  #derived: string | undefined

  constructor(send: Send, emit: (event: WatchEvent) => void) {
    this.#send = send
    this.#emit = emit
  }

  send(request: ClientRequest, answered: Answered): void {
    if (request.kind === 'addWatch') {
      this.#wanted[request.mode].add(request.path)
      this.#register(request.path, answered)
    } else if (request.kind === 'removeWatches') {
      this.#wanted[request.type as AddWatchMode].delete(request.path)
      this.#register(request.path, answered)
    } else {
      if (request.kind === 'setWatches') this.#restored(request)
      this.#send(request, answered)
    }
  }

  event(event: WatchEvent): void {
    const { type, path, zxid } = event
    const isRepeated = type === 'childrenChanged' && path === this.#derived
    this.#derived = undefined
    if (!isRepeated) this.#emit(event)
    if ((type !== 'created' && type !== 'deleted') || path === '/') return
    const parent = parentOf(path)
    if (!this.#recursive.has(parent) || !this.#wanted.persistent.has(parent)) return
    this.#derived = parent
    this.#emit({ type: 'childrenChanged', path: parent, zxid })
  }

  /** The client sends its recursive watches last, and the server adds them last. */
  #restored(watches: Readonly<Record<AddWatchMode, readonly string[]>>): void {
    for (const path of watches.persistent) this.#wanted.persistent.add(path)
    for (const path of watches.persistentRecursive) {
      this.#wanted.persistentRecursive.add(path)
      this.#recursive.add(path)
    }
  }

  #register(path: string, answered: Answered): void {
    const mode = (['persistentRecursive', 'persistent'] as const).find(each => this.#wanted[each].has(path))
    this.#send(
      mode ? { kind: 'addWatch', path, mode } : { kind: 'removeWatches', path, type: 'any' },
      (answer, zxid) => {
        this.#derived = undefined
        if (mode === 'persistentRecursive') this.#recursive.add(path)
        else if (answer.kind === 'done') this.#recursive.delete(path)
        answered(answer, zxid)
      },
    )
  }
}
