/**
 * Sends each request to one member of a group.
 * - A request moves on to another member only if no connection came about, so it is sent at most once.
 * - A request without a key tries each member at most once. One with a key goes only to the owner of that key.
 * - The balancer ends with its client, so it never uses a list of members that cannot change any more.
 */
import type { Observable, Subscription } from 'rxjs'
import type { Dispatcher, Pool } from 'undici'
import type { ClientInternals } from '../../client/session/client-internals.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { queueMicrotask } from '../../platform/timers.ts'
import { waitFor } from '../../platform/waits.ts'
import { type Owner, shareOf } from '../../recipes/bus/owners.ts'
import type { Group } from '../../recipes/groups/group.ts'
import { catchUnsent, fail, type Handler } from './handlers.ts'
import type { MemberPools } from './member-pools.ts'

/** The pause after an owner has refused a connection. */
const REDIAL_MS = 100

export class Balancer {
  readonly #path: string
  readonly #pools: MemberPools
  readonly #clock: ClientInternals['clock']
  readonly #waitMs: number
  readonly #waiting = new Set<() => void>()
  readonly #subscription: Subscription | undefined
  #ownersSubscription: Subscription | undefined
  #owners: readonly (Owner | undefined)[] = []
  #isListed = false
  #ended: Error | undefined

  constructor(group: Group, pools: MemberPools, clock: ClientInternals['clock'], waitMs: number) {
    this.#path = group.path
    this.#pools = pools
    this.#clock = clock
    this.#waitMs = waitMs
    this.#subscription = group.members$.subscribe({
      next: members => {
        this.#isListed = true
        pools.update(members)
        this.#wake()
      },
      error: error => void this.close(error),
      complete: () => void this.close(this.#error('CLOSED', 'cannot be called: the client is closed')),
    })
  }

  /** Call it once, before the first request with a key. */
  follow(owners$: Observable<readonly (Owner | undefined)[]>): void {
    this.#ownersSubscription = owners$.subscribe({
      next: owners => {
        this.#owners = owners
        this.#wake()
      },
      error: error => void this.close(error),
    })
  }

  /** Each attempt reads the headers, so they must not be an iterator. */
  send(options: Dispatcher.DispatchOptions, handler: Handler, key?: string): void {
    if (key !== undefined) return this.#attemptOwner(options, handler, shareOf(key), this.#clock.now() + this.#waitMs)
    if (this.#pools.size > 0 || this.#ended !== undefined) return this.#attempt(options, handler, new Set())
    this.#awaitChange(options, this.#waitMs, () => this.#pools.size > 0).then(
      () => this.#attempt(options, handler, new Set()),
      error => fail(handler, error),
    )
  }

  /** Requests that have no member yet fail with `reason`. Resolves when the others have ended. */
  close(reason: Error = this.#error('CLOSED', 'cannot be called: the dispatcher is closed')): Promise<void> {
    this.#ended ??= reason
    this.#subscription?.unsubscribe()
    this.#ownersSubscription?.unsubscribe()
    this.#wake()
    return this.#pools.close()
  }

  destroy(reason?: Error): Promise<void> {
    void this.close(reason)
    return this.#pools.destroy(reason ?? this.#ended!)
  }

  #attempt(options: Dispatcher.DispatchOptions, handler: Handler, tried: Set<Pool>, cause?: Error): void {
    const pool = this.#pools.next(tried)
    if (pool === undefined) return fail(handler, this.#ended ?? this.#noMember(cause))
    this.#dispatch(pool, options, handler, error => this.#attempt(options, handler, tried.add(pool), error))
  }

  /** @param cause why the last attempt got no connection */
  #attemptOwner(
    options: Dispatcher.DispatchOptions,
    handler: Handler,
    share: number,
    until: number,
    cause?: Error,
  ): void {
    const poolOfOwner = () => this.#pools.of(this.#owners[share]?.name ?? '')
    const pool = poolOfOwner()
    const again = (afterMs: number, error?: Error): void => {
      const leftMs = until - this.#clock.now()
      if (this.#ended !== undefined || leftMs <= 0) return fail(handler, this.#ended ?? this.#noOwner(error))
      this.#awaitChange(options, Math.min(afterMs, leftMs), () => poolOfOwner() !== pool).then(
        () => this.#attemptOwner(options, handler, share, until, error),
        aborted => fail(handler, aborted),
      )
    }
    if (pool === undefined) again(this.#waitMs, cause)
    else this.#dispatch(pool, options, handler, error => again(REDIAL_MS, error))
  }

  #dispatch(
    pool: Pool,
    options: Dispatcher.DispatchOptions,
    handler: Handler,
    unconnected: (error: Error) => void,
  ): void {
    const unsent = (error: Error): void =>
      queueMicrotask(() => (this.#pools.isConnectionError(error) ? unconnected(error) : fail(handler, error)))
    pool.dispatch(options, catchUnsent(handler, unsent))
  }

  /** Resolves when the condition holds, at the timeout, or at the end. Rejects if the request's signal aborts. */
  #awaitChange(options: Dispatcher.DispatchOptions, ms: number, holds: () => boolean): Promise<void> {
    const given = (options as { readonly signal?: unknown }).signal
    const signal = given instanceof AbortSignal ? given : undefined
    const atLimit = (): void => signal?.throwIfAborted()
    return waitFor(this.#clock, { ms, signal, isAwaited: true }, atLimit, resolve => {
      const check = (): void => {
        if (this.#ended !== undefined || holds()) resolve()
      }
      this.#waiting.add(check)
      return () => void this.#waiting.delete(check)
    })
  }

  #wake(): void {
    for (const check of this.#waiting) check()
  }

  #noMember(cause: Error | undefined): ZooKeeperError {
    if (cause !== undefined) {
      // The AggregateError of a name with several addresses has no message.
      const reason = cause.message || (cause as NodeJS.ErrnoException).code
      return this.#error('NO_MEMBER', `has no member that accepts a connection; the last one: ${reason}`, cause)
    }
    const what = this.#isListed ? 'has no healthy member with an address' : 'cannot be read from the ensemble'
    return this.#error('NO_MEMBER', `${what} after ${this.#waitMs} ms (waitForMemberMs)`)
  }

  #noOwner(cause: Error | undefined): ZooKeeperError {
    const what =
      cause === undefined ? "has no healthy member with the name of the key's owner" : "cannot reach the key's owner"
    return this.#error('NO_MEMBER', `${what} after ${this.#waitMs} ms (waitForMemberMs)`, cause)
  }

  #error(code: 'CLOSED' | 'NO_MEMBER', what: string, cause?: Error): ZooKeeperError {
    return new ZooKeeperError(code, `the group ${this.#path} ${what}`, { path: this.#path, cause })
  }
}
