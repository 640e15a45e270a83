/**
 * The watches of one session: one persistent watch per path and mode, shared by all its observers.
 *
 * - The first observer of a path registers the watch. The last one removes it, and retries if refused (W9, W10).
 * - A watch is registered once per attachment, before its znode is read. So no change is missed.
 * - A new attachment gets all watches before any call. Then every observer reads again, because a persistent watch does
 *   not report changes that happened while detached.
 * - A subscriber that throws does not affect the others.
 * ZooKeeper: watches; ZOOKEEPER-1416 (persistent watches).
 */

import type { ErrorCode, ZooKeeperError } from '../../model/errors.ts'
import { QUESTION_PATHS } from '../../model/messages/peer-paths.ts'
import type { AddWatchMode, Request, SetWatchesRequest } from '../../model/messages/request.ts'
import type { WatchEvent } from '../../model/messages/watch-event.ts'
import { parentOf } from '../../model/tree/path.ts'
import { isTicketPath } from '../../model/tree/ticket-paths.ts'
import type { Zxid } from '../../model/zxid.ts'
import { isTransient } from '../channel/retry.ts'
import { replyError } from '../session/reply-error.ts'
import type { Session } from '../session/session.ts'
import { RetryTimer } from '../session/session-timers.ts'
import type { SessionListener } from '../session/session-types.ts'

/** The methods must not throw. */
export interface WatchObserver {
  /** See `AddWatchRequest`. It counts for the first observer of a path, and until the attachment ends. */
  readonly wantsSiblings?: boolean
  event(event: WatchEvent): void
  /** The watch is registered, or the replica is current again. The observer must read. */
  resumed(): void
  /** No events until `resumed`. `lost`: the peer does not have the watch, so events will be missing. */
  suspended(lost: boolean): void
  /** The watch has ended, with a typed error, or with undefined if the client was closed. */
  ended(error: ZooKeeperError | undefined): void
}

interface Watch {
  readonly path: string
  readonly mode: AddWatchMode
  readonly observers: Set<WatchObserver>
  readonly retry: RetryTimer
  /** Its `addWatch` is unanswered. A peer without a quorum keeps that request until it has caught up. */
  isPending: boolean
}

/** ZooKeeper's limit for the paths in one setWatches request, in UTF-16 units. */
const BATCH_PATHS_MAX = 128 * 1024

export class Watches implements SessionListener {
  /** Gets the events by which the peer announces a question. No observer gets those. */
  asked: ((path: string) => void) | undefined
  readonly #session: Session
  readonly #watches: Readonly<Record<AddWatchMode, Map<string, Watch>>> = {
    persistent: new Map(),
    persistentRecursive: new Map(),
  }

  /** Cancels the retry of each removal that was refused temporarily. */
  readonly #removals: Readonly<Record<AddWatchMode, Map<string, () => void>>> = {
    persistent: new Map(),
    persistentRecursive: new Map(),
  }

  constructor(session: Session) {
    this.#session = session
  }

  /** Calls `resumed` at once if the session is attached. Returns a function that stops observing. */
  observe(path: string, mode: AddWatchMode, observer: WatchObserver): () => void {
    const watches = this.#watches[mode]
    let watch = watches.get(path)
    if (watch === undefined) {
      watch = { path, mode, observers: new Set(), retry: new RetryTimer(this.#session), isPending: false }
      watches.set(path, watch)
      this.#register(watch, observer.wantsSiblings)
    }
    const observed = watch
    observed.observers.add(observer)
    if (this.#session.attached) observer.resumed()
    return () => {
      if (!observed.observers.delete(observer) || observed.observers.size > 0 || watches.get(path) !== observed) return
      watches.delete(path)
      observed.retry.cancel()
      this.#deregister(path, mode)
    }
  }

  restoreRequests(since: Zxid): readonly Request[] {
    const batches: SetWatchesRequest[] = []
    let persistent: string[] = []
    let persistentRecursive: string[] = []
    let size = 0
    const sizeMax = Math.min(BATCH_PATHS_MAX, this.#session.channel.watchPathsMax ?? BATCH_PATHS_MAX)
    const close = (): void => {
      if (size === 0) return
      batches.push({ kind: 'setWatches', since, data: [], exist: [], child: [], persistent, persistentRecursive })
      persistent = []
      persistentRecursive = []
      size = 0
    }
    for (const { path, mode, retry } of this.#all()) {
      retry.cancel()
      if (size + path.length > sizeMax) close()
      if (mode === 'persistent') persistent.push(path)
      else persistentRecursive.push(path)
      size += path.length
    }
    close()
    return batches
  }

  resumed(): void {
    for (const watch of this.#all()) for (const observer of [...watch.observers]) observer.resumed()
  }

  suspended(): void {
    for (const watch of this.#all()) this.#suspend(watch, !this.#session.attached || watch.isPending)
  }

  event(event: WatchEvent): void {
    if (event.path.startsWith(QUESTION_PATHS)) return this.asked?.(event.path)
    const watch = this.#watches.persistent.get(event.path)
    if (watch !== undefined) for (const observer of [...watch.observers]) observer.event(event)
    if (event.type === 'childrenChanged' || this.#watches.persistentRecursive.size === 0 || isTicketPath(event.path))
      return
    for (let { path } = event; ; path = parentOf(path)) {
      const recursive = this.#watches.persistentRecursive.get(path)
      if (recursive !== undefined) for (const observer of [...recursive.observers]) observer.event(event)
      if (path === '/') return
    }
  }

  ended(error: ZooKeeperError | undefined): void {
    for (const watch of this.#all()) this.#endWatch(watch, error)
  }

  #all(): Watch[] {
    return [...this.#watches.persistent.values(), ...this.#watches.persistentRecursive.values()]
  }

  #endWatch(watch: Watch, error: ZooKeeperError | undefined): void {
    this.#watches[watch.mode].delete(watch.path)
    watch.retry.cancel()
    const observers = [...watch.observers]
    watch.observers.clear()
    for (const observer of observers) observer.ended(error)
  }

  #suspend(watch: Watch, lost: boolean): void {
    for (const observer of [...watch.observers]) observer.suspended(lost)
  }

  /** Registers a watch. A no-op while detached: the next attachment restores all watches. */
  #register(watch: Watch, wantsSiblings = false): void {
    if (!this.#session.attached) return
    const { path, mode } = watch
    watch.isPending = true
    this.#session.sendInternal(
      wantsSiblings ? { kind: 'addWatch', path, mode, wantsSiblings } : { kind: 'addWatch', path, mode },
      ({ response }) => {
        watch.isPending = false
        watch.retry.succeeded()
        if (response.kind === 'error') this.#refused(watch, replyError(response, 'addWatch', watch.path))
      },
      error => this.#refused(watch, error),
    )
  }

  /**
   * Removes a watch. Retries until the peer has removed it, the attachment has ended, or the path is observed again.
   * The next attachment does not get the watch (W9).
   */
  #deregister(path: string, mode: AddWatchMode, attempt = 0): void {
    const retries = this.#removals[mode]
    const cancelRetry = (): void => {
      retries.get(path)?.()
      retries.delete(path)
    }
    cancelRetry()
    if (!this.#session.attached || this.#watches[mode].has(path)) return
    const refused = ({ code }: { readonly code: ErrorCode }): void => {
      if (!this.#session.attached || !isTransient(code)) return
      cancelRetry()
      const retry = (): void => this.#deregister(path, mode, attempt + 1)
      retries.set(path, this.#session.retryLater(attempt, retry))
    }
    this.#session.sendInternal(
      { kind: 'removeWatches', path, type: mode },
      ({ response }) => {
        if (response.kind === 'error') refused(response)
      },
      refused,
    )
  }

  #refused(watch: Watch, error: ZooKeeperError): void {
    watch.isPending = false
    if (!this.#session.attached || this.#watches[watch.mode].get(watch.path) !== watch) return
    if (!isTransient(error.code)) {
      this.#endWatch(watch, error)
      return
    }
    this.#suspend(watch, true)
    watch.retry.schedule(() => {
      // If detached, the next attachment restores the watch and resumes every observer.
      if (!this.#session.attached) return
      this.#register(watch)
      for (const observer of [...watch.observers]) observer.resumed()
    })
  }
}
