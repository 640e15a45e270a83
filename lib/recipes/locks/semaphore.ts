/**
 * A distributed semaphore, granted in FIFO order. The layout is that of Curator's InterProcessSemaphoreV2 (permits.ts).
 * A contender waits until the free permits suffice for it and for all before it (permit-queue.ts). It takes all that it
 * needs in one transaction, so two contenders never deadlock on each other's permits.
 */
import { map, type Observable, type ObservedValueOf } from 'rxjs'
import { withoutStoreWait } from '../../client/calls/recipe-calls.ts'
import { type HeldSession, internalsOf } from '../../client/session/client-internals.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { joinPath, nameOf } from '../../model/tree/path.ts'
import { isWhole } from '../../platform/option-checks.ts'
import { FastPath } from '../lease/fast-path.ts'
import { admitsFreshly } from '../lease/fresh-refusal.ts'
import type { Lease } from '../lease/lease.ts'
import { PerPath } from '../lease/per-path.ts'
import { aclOption, contenderName, type RecipeOptions } from '../lease/recipe-options.ts'
import { beforeWaiting, untilDone, type WaitOptions, withClientTimeout, withLimits } from '../lease/scope.ts'
import { contend, contendOnce, type WaitQueue } from '../lease/wait-queue.ts'
import { members$ } from '../lease/wait-queue-view.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { KAZOO_LOCK, LOCK } from './lock.ts'
import { labelOf, wantedBy } from './permit-queue.ts'
import { PermitWaiters } from './permit-waiters.ts'
import { type PermitMember, Permits } from './permits.ts'
import { type LockRunOptions, runWithLease, runWithLease$ } from './run.ts'

/** Options of a `Semaphore`. */
export interface SemaphoreOptions extends RecipeOptions {
  /** The total number of permits, from 1 to 10,000. All users of one semaphore must give the same number. */
  readonly permits: number
}

/** Options of the calls of a `Semaphore`. */
export interface PermitOptions extends WaitOptions {
  /** How many permits to take at once, at most 1000. @default 1 */
  readonly permits?: number | undefined
}

const PERMITS_MAX = 10_000
/** This many fit into one transaction, even with long paths. */
const PERMITS_AT_ONCE_MAX = 1000

const fastPaths = new PerPath<FastPath>()
const permitWaiters = new PerPath<PermitWaiters>()

/**
 * A number of permits that processes share, granted in the order of the requests.
 *
 * Other waiters take the permits that a dead waiter does not ask for. If it leaves its own untaken, they evict all
 * waiters of its session within 1 to 2 s. A process that was only stalled waits again, last in line. Waiters of Curator
 * and kazoo are passed, but never evicted.
 *
 * @example
 * const downloads = new Semaphore(zk, '/limits/downloads', { permits: 10 })
 * await using lease = await downloads.acquire({ timeout: 5_000 })
 * await fetch(url, { signal: lease.signal })
 */
export class Semaphore {
  /** The znode of the semaphore. */
  readonly path: string
  readonly #zk: AnyClient
  readonly #queue: WaitQueue
  readonly #name: string
  readonly #total: number
  readonly #permits: Permits
  readonly #fastPath: FastPath

  /** @param path of the semaphore. It is created on demand, and deleted some time after its last use. */
  constructor(zk: AnyClient, path: string, options: SemaphoreOptions) {
    this.#name = contenderName(zk, 'Semaphore', path, options, ['permits'])
    this.#total = checkedPermits(path, options.permits, PERMITS_MAX)
    this.path = path
    this.#zk = zk
    const acl = aclOption('Semaphore', options)
    this.#queue = { path: joinPath(path, 'locks'), label: LOCK, labels: [LOCK, KAZOO_LOCK], acl }
    // The number of permits is in a container, which the next caller makes again after a crash.
    this.#permits = new Permits(withoutStoreWait(zk), path, this.#total, acl)
    this.#fastPath = new FastPath(internalsOf(zk))
  }

  /**
   * Waits for permits. All of them belong to one lease.
   * Rejects with OPERATION_TIMEOUT after `timeout` ms, with ABORTED by its signal, with BAD_ARGUMENTS if other users of
   * this semaphore have agreed on another number of permits or a lock has its path, and with SESSION_EXPIRED or CLOSED
   * when the client has ended.
   *
   * @example await using lease = await semaphore.acquire({ permits: 2, signal })
   */
  acquire(options: PermitOptions = {}): Promise<Lease> {
    return this.#withLimits(withLimits, 'waiting for', options, async (wanted, signal) => {
      const lease = options.timeout === 0 ? await this.#try(wanted, signal) : undefined
      if (lease !== undefined) return lease
      beforeWaiting(signal)
      return this.#take(wanted, signal)
    })
  }

  /**
   * Waits for permits, runs `work` with the lease, and releases it. Settles as `work` does, or rejects as `acquire`
   * does. If the lease is lost meanwhile, `lease.signal` aborts, and `work` must end.
   * `signal` aborts `lease.signal` too. The permits are held until `work` has ended. `timeout` limits only the wait,
   * and `runTimeoutMs` limits the work.
   *
   * @example await semaphore.run(lease => fetch(url, { signal: lease.signal }), { timeout: 5_000 })
   */
  run<R>(work: (lease: Lease) => R | Promise<R>, options: PermitOptions & LockRunOptions = {}): Promise<R> {
    return runWithLease(this, work, options)
  }

  /**
   * As `run`, for work that is an observable. Each subscription waits for permits, passes on the values of the work,
   * and releases the lease at its end. Unsubscribing ends the work at once, and releases the lease too.
   *
   * It fails as `run` does, and whenever the work is cut short: with LEASE_LOST, also when the client is closed, and
   * with OPERATION_TIMEOUT at `runTimeoutMs`. After `signal` has aborted, the work gets 5 s to complete, and the
   * stream then fails with ABORTED. Work that has read `lease.signal` counts as cut short by that abort, even if it
   * completes. Throws BAD_ARGUMENTS.
   *
   * @example from(urls).pipe(mergeMap(url => semaphore.run$(() => download$(url))))
   */
  run$<Work extends Observable<unknown>>(
    work: (lease: Lease) => Work | Promise<Work>,
    options: PermitOptions & LockRunOptions = {},
  ): Observable<ObservedValueOf<Work>> {
    return runWithLease$(this.#zk, this, work, options, ['permits'])
  }

  /**
   * Takes permits if there are enough for this call and all waiters. Otherwise resolves with undefined, without
   * waiting for a permit. It may also resolve with undefined while a Curator or kazoo client is acquiring.
   * If a waiter leaves the permits untaken, the call waits for 1 s and then evicts it.
   * Rejects with OPERATION_TIMEOUT after `timeout` ms, which is the client's `timeout` by default.
   *
   * @example await using lease = await semaphore.tryAcquire(); if (lease === undefined) return
   */
  tryAcquire(options: PermitOptions = {}): Promise<Lease | undefined> {
    return this.#withLimits(withClientTimeout, 'trying', options, (wanted, signal) => this.#try(wanted, signal))
  }

  /** The holders, oldest first. @example semaphore.holders$.subscribe(holders => console.log(holders.length)) */
  get holders$(): Observable<readonly PermitMember[]> {
    return this.#permits.holders$
  }

  /** The waiters, the next holder first. @example semaphore.waiters$.subscribe(([next]) => console.log(next?.name)) */
  get waiters$(): Observable<readonly PermitMember[]> {
    return members$(this.#zk, this.#queue).pipe(
      map(({ holders, waiters }) =>
        [...holders, ...waiters].map(member => ({ ...member, permits: wantedBy(nameOf(member.path)) })),
      ),
    )
  }

  #withLimits<R>(
    limited: typeof withClientTimeout,
    what: string,
    options: PermitOptions,
    work: (wanted: number, signal: AbortSignal) => Promise<R>,
  ): Promise<R | Lease> {
    const internals = internalsOf(this.#zk)
    return limited(
      internals,
      `${what} ${this.path}`,
      options,
      signal => {
        const most = Math.min(this.#total, PERMITS_AT_ONCE_MAX)
        const wanted = checkedPermits(this.path, options.permits ?? 1, most)
        return this.#fastOr(wanted, signal, () => untilDone(internals, signal, () => work(wanted, signal)))
      },
      ['permits'],
    )
  }

  #fastOr<R>(wanted: number, signal: AbortSignal, queued: () => Promise<R>): Promise<R | Lease> {
    const internals = internalsOf(this.#zk)
    const run = (fastPath: FastPath): Promise<R | Lease> => {
      const take = () => this.#permits.takeUncontended(this.#queue.path, { wanted, name: this.#name }, fastPath, signal)
      return fastPath.run<R | Lease>(signal, () => untilDone(internals, signal, take), queued)
    }
    // Concurrent calls of several objects share the state of the first, to keep their order.
    return fastPaths.use({ zk: this.#zk, owner: internals, path: this.path }, () => this.#fastPath, run)
  }

  async #take(wanted: number, signal: AbortSignal): Promise<Lease> {
    await this.#permits.agreement(signal)
    return contend(this.#zk, { ...this.#queue, label: labelOf(wanted) }, this.#name, signal, contender =>
      this.#withWaiters(contender.session, async waiters => {
        const reached = await waiters.wait(contender, signal)
        if (reached === 'lost') return undefined
        return this.#permits.take({ contender, wanted, name: this.#name, isServed: reached === 'served' }, signal)
      }),
    )
  }

  async #try(wanted: number, signal: AbortSignal): Promise<Lease | undefined> {
    const session = await internalsOf(this.#zk).nextSession({ signal })
    await this.#permits.agreement(signal)
    const admits = (owner: object) => this.#withWaiters(session, waiters => waiters.admits(wanted, signal), owner)
    if (!(await admitsFreshly(this.#zk, [this.#queue.path, this.#permits.leases], session, signal, admits)))
      return undefined
    return contendOnce(this.#zk, { ...this.#queue, label: labelOf(wanted) }, this.#name, signal, async contender => {
      if (!(await this.#withWaiters(contender.session, waiters => waiters.serves(contender, signal)))) return undefined
      return this.#permits.take({ contender, wanted, name: this.#name, isServed: true }, signal)
    })
  }

  #withWaiters<R>(
    session: HeldSession,
    work: (waiters: PermitWaiters) => Promise<R>,
    owner: object = session,
  ): Promise<R> {
    const zk = this.#zk
    const layout = { queue: this.#queue, leases: this.#permits.leases, total: this.#total }
    // Objects that disagree on the total must not share their counts.
    const path = `${this.path}\0${this.#total}`
    return permitWaiters.use({ zk, owner, path }, unused => new PermitWaiters(zk, session, layout, unused), work)
  }
}

function checkedPermits(path: string, permits: unknown, most: number): number {
  if (isWhole(permits, 1, most)) return permits
  throw badArguments(`Semaphore ${path}: permits must be a whole number from 1 to ${most}`, path)
}
