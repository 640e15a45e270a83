/**
 * An ephemeral znode that exists while its process lives.
 * - It is recreated after an expiry, if the client renews its sessions, and after a deletion by another client.
 * - One loop does all writes: it reads the znode, takes one step towards the wanted state, and reads again. So a lost
 *   answer needs no special handling.
 * - A znode of another session is never modified. The loop waits until that znode is deleted.
 */
import { BehaviorSubject, distinctUntilChanged, type Observable, Subscription } from 'rxjs'
import type { Client } from '../../client/client.js'
import { type ClientInternals, type HeldSession, internalsOf } from '../../client/session/client-internals.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import type { Acl } from '../../model/tree/acl.js'
import { onAbort, waitFor } from '../../platform/waits.js'
import { checkedPath, checkNames } from '../lease/recipe-options.js'
import { answered, untilEnd, type WaitOptions, within } from '../lease/scope.js'
import { createContainers } from '../lease/znodes.js'

export interface PersistentNodeOptions {
  /** @default every client has all permissions */
  readonly acl?: Acl | undefined
}

/** A value that is not written yet. */
interface Change<T> {
  value: T | undefined
  /** How many calls of `set` were merged into this change. */
  calls: number
  readonly done: Promise<void>
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

/**
 * @example
 * await using online = new PersistentNode(zk, '/online/web-1', { since: Date.now() })
 * await online.present({ timeout: 5_000 })
 */
export class PersistentNode<T> implements AsyncDisposable {
  readonly path: string
  readonly #zk: Client<T>
  readonly #internals: ClientInternals
  readonly #acl: Acl | undefined
  readonly #present = new BehaviorSubject(false)
  readonly #closing = new AbortController()
  readonly #kept: Promise<void>
  #value: T | undefined
  #change: Change<T> | undefined
  #end: unknown
  #wake: () => void = () => undefined
  #closed: Promise<void> | undefined

  /**
   * Starts at once, even without a session. Missing ancestors become containers.
   * Throws BAD_ARGUMENTS for an invalid path.
   *
   * @param value must not be changed afterwards, because the znode may be created again. Use `set`.
   */
  constructor(zk: Client<T>, path: string, value?: T, options: PersistentNodeOptions = {}) {
    this.path = checkedPath('PersistentNode', path)
    checkNames(`PersistentNode ${path}`, options, ['acl'])
    this.#zk = zk
    this.#internals = internalsOf(zk)
    this.#acl = options.acl
    this.#value = value
    this.#kept = this.#keep().catch((error: unknown) => this.#finish(error))
  }

  /**
   * Whether the znode exists. False while the client is disconnected, because the ensemble may have deleted it.
   * It completes when the node or the client is closed, and fails with any other permanent error.
   *
   * @example online.present$.subscribe(present => metrics.set('online', present ? 1 : 0))
   */
  get present$(): Observable<boolean> {
    return this.#present.pipe(distinctUntilChanged())
  }

  /**
   * Resolves when the znode exists. If another session owns it, the call waits for that session to end.
   * Rejects with OPERATION_TIMEOUT or ABORTED at its limits, and with CLOSED after `close()`. A permanent error ends
   * the retries: the end of the client (SESSION_EXPIRED, CLOSED), or a refusal such as NO_AUTH.
   *
   * @example await online.present({ timeout: 5_000 })
   */
  present(options: WaitOptions = {}): Promise<void> {
    return within(this.#internals, `waiting for ${this.path}`, options, signal =>
      waitFor<void>(
        this.#internals.clock,
        { signal },
        () => signal.throwIfAborted(),
        (resolve, reject) => {
          const watch = this.#present.subscribe({
            next: present => present && resolve(),
            error: reject,
            complete: () => reject(this.#end),
          })
          return () => watch.unsubscribe()
        },
      ),
    )
  }

  /**
   * Changes the value. Resolves when this value or a later one is written; without a session, it waits for the next.
   * Rejects with any error of the write, such as DATA_TOO_LARGE. The previous value then stays.
   *
   * @example await online.set({ since, busy: true })
   */
  set(value: T | undefined): Promise<void> {
    if (this.#end !== undefined) return Promise.reject(this.#end)
    if (this.#closed !== undefined) return Promise.reject(this.#closedError())
    this.#change ??= newChange()
    this.#change.value = value
    this.#change.calls += 1
    this.#wake()
    return this.#change.done
  }

  /**
   * Deletes the znode. Resolves when it is gone, at the latest when its session has ended.
   * Rejects with NO_AUTH if the client may not delete it.
   */
  close(): Promise<void> {
    this.#closed ??= this.#leave()
    return this.#closed
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #leave(): Promise<void> {
    this.#closing.abort(this.#closedError())
    await this.#kept
    const { session } = this.#internals
    if (session === undefined) return
    await untilEnd(session, async signal => {
      // An unanswered create may still be in flight through another server.
      const stat = await answered(this.#internals, signal, () => this.#zk.exists(this.path, { signal, fresh: true }))
      if (stat?.ephemeralOwner !== session.id) return
      await answered(this.#internals, signal, () => this.#zk.delete(this.path, { ifExists: true, signal }))
    })
  }

  #closedError(): ZooKeeperError {
    return new ZooKeeperError('CLOSED', `${this.path}: closed by the application`, { path: this.path })
  }

  /** Ends only with an error: that of `close()`, or a permanent one. */
  async #keep(): Promise<never> {
    const { signal } = this.#closing
    for (;;) {
      const session = await this.#internals.nextSession({ signal })
      try {
        // No watch is set during the write, so the connection state has to report a disconnect.
        const states = this.#zk.state$.subscribe(state => state === 'connected' || this.#present.next(false))
        const owner = await this.#settle(session).finally(() => states.unsubscribe())
        await this.#nextChange(session, owner)
      } catch (error) {
        if (signal.aborted || this.#internals.session === session) throw error
      }
    }
  }

  #finish(error: unknown): void {
    const { aborted, reason } = this.#closing.signal
    this.#end = aborted ? reason : error
    this.#change?.reject(this.#end)
    this.#change = undefined
    if (hasCode(this.#end, 'CLOSED')) this.#present.complete()
    else this.#present.error(error)
  }

  /** Resolves with the znode's owner: this session, once the wanted value is written, or another session. */
  async #settle(session: HeldSession): Promise<bigint> {
    const { signal } = this.#closing
    let written = false
    for (;;) {
      const stat = await answered(this.#internals, signal, () => this.#zk.exists(this.path, { signal }))
      if (stat?.ephemeralOwner !== session.id) this.#present.next(false)
      const change = this.#change
      if (stat !== undefined && stat.ephemeralOwner !== session.id) return stat.ephemeralOwner
      if (stat !== undefined && written && change === undefined) return session.id
      const { value, calls } = change ?? { value: this.#value, calls: 0 }
      try {
        written = await answered(this.#internals, signal, () => this.#write(value, stat !== undefined))
      } catch (error) {
        if (change === undefined || signal.aborted || this.#internals.session !== session) throw error
        this.#change = undefined
        change.reject(error)
        continue
      }
      if (!written || change === undefined) continue
      this.#value = value
      if (change.calls !== calls) continue
      this.#change = undefined
      change.resolve()
    }
  }

  /** Returns false if the znode changed since it was read. */
  async #write(value: T | undefined, exists: boolean): Promise<boolean> {
    const { signal } = this.#closing
    try {
      if (exists) await this.#zk.set(this.path, value, { signal })
      else await this.#zk.create(this.path, value, { ephemeral: true, acl: this.#acl, signal })
      return true
    } catch (error) {
      if (hasCode(error, 'NODE_EXISTS')) return false
      if (!hasCode(error, 'NO_NODE')) throw error
      const parent = this.path.slice(0, this.path.lastIndexOf('/'))
      if (!exists && parent !== '') await createContainers(this.#zk, parent, signal)
      return false
    }
  }

  /** Resolves when the znode is deleted or changes owner, when the session ends, or at `set`. */
  #nextChange(session: HeldSession, owner: bigint): Promise<void> {
    return new Promise((resolve, reject) => {
      const { signal } = this.#closing
      const watch = new Subscription()
      const over = (): void => {
        watch.unsubscribe()
        resolve()
      }
      const gone = (): void => {
        this.#present.next(false)
        over()
      }
      const mine = owner === session.id
      this.#wake = over
      watch.add(session.onEnd(gone))
      watch.add(onAbort(signal, over))
      if (signal.aborted || (mine && this.#change !== undefined)) return over()
      watch.add(
        this.#zk.exists$(this.path).subscribe({
          next: ({ stat, stale }) => (stat?.ephemeralOwner === owner ? this.#present.next(mine && !stale) : gone()),
          error: reject,
          complete: over,
        }),
      )
    })
  }
}

function newChange<T>(): Change<T> {
  let resolve = (): void => undefined
  let reject = (_: unknown): void => undefined
  const done = new Promise<void>((resolved, rejected) => {
    resolve = resolved
    reject = rejected
  })
  return { value: undefined, calls: 0, done, resolve, reject }
}
