/**
 * An ephemeral znode that exists while its process lives.
 * - It is recreated after an expiry, if the client renews its sessions, and after a deletion by another client.
 * - One loop does all writes: it reads the znode, takes one step towards the wanted state, and reads again. So a lost
 *   answer needs no special handling.
 * - A znode of another session is never modified. The loop waits until that znode is deleted.
 */
import { BehaviorSubject, distinctUntilChanged, type Observable, Subscription } from 'rxjs'
import type { Client } from '../../client/client.ts'
import { type ClientInternals, type HeldSession, internalsOf } from '../../client/session/client-internals.ts'
import { inSubscriberContext } from '../../client/streams/rxjs.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { parentOf } from '../../model/tree/path.ts'
import { rethrowWithCallers } from '../../platform/caller.ts'
import { limitsIn } from '../../platform/ignored-options.ts'
import { onAbort, waitFor } from '../../platform/waits.ts'
import { awaitWithin } from '../lease/once.ts'
import { aclFor } from '../lease/protection.ts'
import { checkedPath, checkNames } from '../lease/recipe-options.ts'
import { answered, Retry, unlessAborted, untilEnd, type WaitOptions, withLimits } from '../lease/scope.ts'
import { inContainers } from '../lease/znodes.ts'

/** Options of a `PersistentNode`. */
export interface PersistentNodeOptions {
  /**
   * The ACL of the znode itself. Missing ancestors get the default.
   * @default the client's option `acl`, or else the ACL of the nearest existing ancestor
   */
  readonly acl?: Acl | undefined
}

export const OF_GROUP = Symbol('the group of a member')

interface GroupContext {
  readonly ancestorsAcl: Acl | undefined
  /** Called once for each other session that keeps the znode beyond a session timeout. */
  readonly taken: (owner: bigint) => void
}

/** Only a `Group` gives these. */
export interface MemberNodeOptions extends PersistentNodeOptions {
  readonly [OF_GROUP]?: GroupContext
}

/** The session of a crashed predecessor outlives its timeout by up to a tick, or by an election. */
const TAKEN_AFTER_TIMEOUTS = 1.5

/** A value that is not written yet. */
interface Change<T> {
  value: T | undefined
  /** How many calls of `set` were merged into this change. */
  calls: number
  readonly done: PromiseWithResolvers<void>
}

/**
 * An ephemeral znode that is created again after an expiry or a deletion, as long as its process lives.
 *
 * @example
 * await using online = new PersistentNode(zk, '/online/web-1', { since: Date.now() })
 * await online.present({ timeout: 5_000 })
 */
export class PersistentNode<T> implements AsyncDisposable {
  readonly path: string
  readonly #zk: Client<T>
  readonly #internals: ClientInternals
  readonly #acl: Acl | undefined
  readonly #group: GroupContext | undefined
  readonly #present = new BehaviorSubject(false)
  readonly #closing = new AbortController()
  readonly #kept: Promise<void>
  #value: T | undefined
  #change: Change<T> | undefined
  #end: unknown
  /** A write was begun, so `close()` must look for the znode. */
  #hasWritten = false
  /** The last session that the group was told of. */
  #reported: bigint | undefined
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
    this.#group = (options as MemberNodeOptions)[OF_GROUP]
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
    return this.#present.pipe(distinctUntilChanged(), inSubscriberContext)
  }

  /**
   * Resolves when the znode exists. If another session owns it, the call waits for that session to end.
   * Rejects with OPERATION_TIMEOUT or ABORTED at its limits, and with CLOSED after `close()`. A permanent error ends
   * the retries: the end of the client (SESSION_EXPIRED, CLOSED), or a refusal such as NO_AUTH.
   *
   * @example await online.present({ timeout: 5_000 })
   */
  present(options: WaitOptions = {}): Promise<void> {
    return withLimits(this.#internals, `waiting for ${this.path}`, options, signal =>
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
   * At its limits it rejects with OPERATION_TIMEOUT or ABORTED. If `error.outcome` is `unknown`, the value is still
   * written when that is possible.
   *
   * @example await online.set({ since, busy: true }, { timeout: 1_000 })
   */
  set(value: T | undefined, options?: WaitOptions): Promise<void> {
    if (this.#end !== undefined) return Promise.reject(this.#end)
    if (this.#closed !== undefined) return Promise.reject(this.#closedError())
    const write = (): Promise<void> => {
      this.#change ??= { value, calls: 0, done: Promise.withResolvers<void>() }
      this.#change.value = value
      this.#change.calls += 1
      this.#wake()
      return this.#change.done.promise
    }
    const limits = limitsIn('PersistentNode.set', options)
    if (limits === undefined) return write().catch(rethrowWithCallers)
    return awaitWithin(this.#internals, `setting ${this.path}`, limits, write)
  }

  /**
   * Deletes the znode. Resolves when it is gone, at the latest when its session has ended.
   * Rejects with NO_AUTH if the client may not delete it. At a limit it rejects with OPERATION_TIMEOUT or ABORTED, and
   * the deletion continues.
   *
   * @example await online.close({ timeout: 1_000 })
   */
  close(options?: WaitOptions): Promise<void> {
    this.#closed ??= this.#leave()
    const closed = this.#closed
    const limits = limitsIn('PersistentNode.close', options)
    if (limits === undefined) return closed
    // The call may end at a limit first. If the delete then fails, the znode goes with the session.
    closed.catch(() => undefined)
    return withLimits(this.#internals, `closing ${this.path}`, limits, signal => unlessAborted(signal, closed))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #leave(): Promise<void> {
    this.#closing.abort(this.#closedError())
    await this.#kept
    const { session } = this.#internals
    if (session === undefined || !this.#hasWritten) return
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
    this.#change?.done.reject(this.#end)
    this.#change = undefined
    if (hasCode(this.#end, 'CLOSED')) this.#present.complete()
    else this.#present.error(error)
  }

  /** Resolves with the znode's owner: this session, once the wanted value is written, or another session. */
  async #settle(session: HeldSession): Promise<bigint> {
    const { signal } = this.#closing
    const retry = new Retry(this.#internals, signal)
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
        change.done.reject(error)
        continue
      }
      if (!written) await retry.after(new ZooKeeperError('NODE_EXISTS', `${this.path}: changed since it was read`))
      if (!written || change === undefined) continue
      this.#value = value
      if (change.calls !== calls) continue
      this.#change = undefined
      change.done.resolve()
    }
  }

  /** Returns false if the znode changed since it was read. */
  async #write(value: T | undefined, exists: boolean): Promise<boolean> {
    const { signal } = this.#closing
    this.#hasWritten = true
    try {
      if (exists) await this.#zk.set(this.path, value, { signal })
      else await this.#create(value, signal)
      return true
    } catch (error) {
      if (hasCode(error, exists ? 'NO_NODE' : 'NODE_EXISTS')) return false
      throw error
    }
  }

  async #create(value: T | undefined, signal: AbortSignal): Promise<void> {
    const zk = this.#zk
    const inherited = await aclFor(zk, parentOf(this.path), signal, this.#group?.ancestorsAcl)
    const create = () => zk.create(this.path, value, { ephemeral: true, acl: this.#acl ?? inherited, signal })
    await inContainers(zk, this.path, signal, create, inherited)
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
      let cancelReport: (() => void) | undefined
      watch.add(() => cancelReport?.())
      watch.add(
        this.#zk.exists$(this.path).subscribe({
          next: ({ stat, stale }) => {
            if (!stale && stat?.ephemeralOwner !== owner) return gone()
            // No session expires during an outage, so that time does not count.
            if (stale) cancelReport?.()
            cancelReport = stale || mine ? undefined : (cancelReport ?? this.#reportLater(session, owner))
            this.#present.next(mine && !stale)
          },
          error: reject,
          complete: over,
        }),
      )
    })
  }

  #reportLater({ timeoutMs }: HeldSession, owner: bigint): (() => void) | undefined {
    if (this.#group === undefined || owner === this.#reported) return undefined
    return this.#internals.clock.schedule(TAKEN_AFTER_TIMEOUTS * timeoutMs, () => {
      this.#reported = owner
      this.#group?.taken(owner)
    })
  }
}
