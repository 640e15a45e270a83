/**
 * Sends each request to one member of a group.
 * - A request moves on to another member only if no connection came about, so it is sent at most once.
 * - A request tries each member at most once.
 * - The balancer ends with its client, so it never uses a list of members that cannot change any more.
 */
import type { Subscription } from 'rxjs'
import type { Dispatcher, Pool } from 'undici'
import type { ClientInternals } from '../../client/session/client-internals.js'
import { ZooKeeperError } from '../../model/errors.js'
import { queueMicrotask } from '../../platform/timers.js'
import { waitFor } from '../../platform/waits.js'
import type { Group } from '../../recipes/groups/group.js'
import { catchUnsent, fail, type Handler } from './handlers.js'
import type { MemberPools } from './member-pools.js'

export class Balancer {
  readonly #path: string
  readonly #pools: MemberPools
  readonly #clock: ClientInternals['clock']
  readonly #waitMs: number
  readonly #waiting = new Set<() => void>()
  readonly #subscription: Subscription | undefined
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
        if (pools.size > 0) this.#wake()
      },
      error: error => void this.close(error),
      complete: () => void this.close(this.#error('CLOSED', 'cannot be called: the client is closed')),
    })
  }

  send(given: Dispatcher.DispatchOptions, handler: Handler): void {
    const options = withLastingHeaders(given)
    if (this.#pools.size > 0 || this.#ended !== undefined) return this.#attempt(options, handler, new Set())
    const { signal } = options as { readonly signal?: unknown }
    this.#awaitMember(signal instanceof AbortSignal ? signal : undefined).then(
      () => this.#attempt(options, handler, new Set()),
      error => fail(handler, error),
    )
  }

  /** Requests that have no member yet fail with `reason`. Resolves when the others have ended. */
  close(reason: Error = this.#error('CLOSED', 'cannot be called: the dispatcher is closed')): Promise<void> {
    this.#ended ??= reason
    this.#subscription?.unsubscribe()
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
    const unsent = (error: Error): void =>
      queueMicrotask(() => {
        if (this.#pools.isConnectionError(error)) this.#attempt(options, handler, tried.add(pool), error)
        else fail(handler, error)
      })
    pool.dispatch(options, catchUnsent(handler, unsent))
  }

  /** Also resolves at the timeout. */
  #awaitMember(signal: AbortSignal | undefined): Promise<void> {
    const atLimit = (): void => signal?.throwIfAborted()
    return waitFor(this.#clock, { ms: this.#waitMs, signal, isAwaited: true }, atLimit, resolve => {
      this.#waiting.add(resolve)
      return () => void this.#waiting.delete(resolve)
    })
  }

  #wake(): void {
    for (const resolve of this.#waiting) resolve()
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

  #error(code: 'CLOSED' | 'NO_MEMBER', what: string, cause?: Error): ZooKeeperError {
    return new ZooKeeperError(code, `the group ${this.#path} ${what}`, { path: this.#path, cause })
  }
}

/** undici takes the headers also from an iterator, which the first attempt would use up. */
function withLastingHeaders(options: Dispatcher.DispatchOptions): Dispatcher.DispatchOptions {
  const headers = options.headers as Partial<IterableIterator<string[]>> | null | undefined
  if (typeof headers?.next !== 'function') return options
  return { ...options, headers: [...(headers as Iterable<string[]>)].flat() }
}
