/**
 * A distributed semaphore, granted in FIFO order. The layout is that of Curator's InterProcessSemaphoreV2 (permits.ts).
 * One contender at a time waits for free permits, and takes all that it needs in one transaction. So two contenders
 * never deadlock on each other's permits.
 */
import { map, type Observable } from 'rxjs'
import { internalsOf } from '../../client/session/client-internals.js'
import { badArguments } from '../../client/values/client-options.js'
import { hasCode } from '../../model/errors.js'
import { joinPath } from '../../model/tree/path.js'
import { isWhole } from '../../platform/option-checks.js'
import { createContender } from '../lease/contender.js'
import { holding, type Lease } from '../lease/lease.js'
import { contenderName, type RecipeOptions } from '../lease/recipe-options.js'
import { unlessAborted, untilDone, type WaitOptions, within } from '../lease/scope.js'
import { contendersIn, reachFront, type WaitQueue } from '../lease/wait-queue.js'
import { membersBelow } from '../lease/wait-queue-view.js'
import type { AnyClient } from '../lease/znodes.js'
import { KAZOO_LOCK, LOCK } from './lock.js'
import { type PermitMember, Permits } from './permits.js'

export interface SemaphoreOptions extends RecipeOptions {
  /** The total number of permits, from 1 to 10,000. All users of one semaphore must give the same number. */
  readonly permits: number
}

export interface PermitOptions extends WaitOptions {
  /** How many permits to take at once, at most 1000. @default 1 */
  readonly permits?: number | undefined
}

const PERMITS_MAX = 10_000
/** This many fit into one transaction, even with long paths. */
const PERMITS_AT_ONCE_MAX = 1000

/**
 * @example
 * const downloads = new Semaphore(zk, '/limits/downloads', { permits: 10 })
 * await using lease = await downloads.acquire({ timeout: 5_000 })
 * await fetch(url, { signal: lease.signal })
 */
export class Semaphore {
  readonly #zk: AnyClient
  readonly #queue: WaitQueue
  readonly #name: string
  readonly #total: number
  readonly #permits: Permits

  /** @param path of the semaphore. It is created on demand, and deleted some time after its last use. */
  constructor(zk: AnyClient, path: string, options: SemaphoreOptions) {
    this.#name = contenderName('Semaphore', path, options, ['permits'])
    this.#total = checkedPermits(path, options.permits, PERMITS_MAX)
    this.#zk = zk
    const labels = [LOCK, KAZOO_LOCK]
    this.#queue = { path: joinPath(path, 'locks'), label: LOCK, labels, blocker: earlier => earlier.at(-1) }
    this.#permits = new Permits(zk, path, this.#total)
  }

  /**
   * Waits for permits. All of them belong to one lease.
   * Rejects with OPERATION_TIMEOUT after `timeout` ms, with ABORTED by its signal, with BAD_ARGUMENTS if other users of
   * this semaphore have agreed on another number of permits, and with SESSION_EXPIRED or CLOSED when the client has
   * ended.
   *
   * @example await using lease = await semaphore.acquire({ permits: 2, signal })
   */
  async acquire(options: PermitOptions = {}): Promise<Lease> {
    const lease = await this.#within('waiting for', options, (wanted, signal) => this.#take(wanted, signal, true))
    return lease!
  }

  /**
   * Waits for permits, runs `work` with the lease, and releases it. Settles as `work` does, or rejects as `acquire`
   * does. If the lease is lost meanwhile, `lease.signal` aborts, and `work` must end.
   *
   * @example await semaphore.run(lease => fetch(url, { signal: lease.signal }), { timeout: 5_000 })
   */
  async run<R>(work: (lease: Lease) => R | Promise<R>, options: PermitOptions = {}): Promise<R> {
    if (typeof work !== 'function') throw badArguments('run: work must be a function', this.#permits.path)
    return holding(await this.acquire(options), work)
  }

  /**
   * Takes permits if there are enough for this call and all waiters. Otherwise resolves with undefined, without
   * waiting for a permit. It may also resolve with undefined while a Curator or kazoo client is acquiring.
   *
   * @example await using lease = await semaphore.tryAcquire(); if (lease === undefined) return
   */
  tryAcquire(options: PermitOptions = {}): Promise<Lease | undefined> {
    return this.#within('trying', options, async (wanted, signal) => {
      if (!(await this.#suffices(wanted, signal))) return undefined
      return this.#take(wanted, signal, false)
    })
  }

  /** The holders, oldest first. @example semaphore.holders$.subscribe(holders => console.log(holders.length)) */
  get holders$(): Observable<readonly PermitMember[]> {
    return this.#permits.holders$
  }

  /** The waiters, the next holder first. @example semaphore.waiters$.subscribe(([next]) => console.log(next?.name)) */
  get waiters$(): Observable<readonly PermitMember[]> {
    const { path, labels } = this.#queue
    return membersBelow(this.#zk, path).pipe(
      map(members =>
        contendersIn([...members.keys()], labels).map(({ name }) => ({
          ...members.get(name)!,
          permits: wantedBy(name),
        })),
      ),
    )
  }

  #within<R>(
    what: string,
    options: PermitOptions,
    work: (wanted: number, signal: AbortSignal) => Promise<R>,
  ): Promise<R> {
    const internals = internalsOf(this.#zk)
    return within(
      internals,
      `${what} ${this.#permits.path}`,
      options,
      signal => {
        const most = Math.min(this.#total, PERMITS_AT_ONCE_MAX)
        const wanted = checkedPermits(this.#permits.path, options.permits ?? 1, most)
        return untilDone(internals, signal, () => work(wanted, signal))
      },
      ['permits'],
    )
  }

  /** @param waits if false, resolves with undefined when there are not enough permits */
  async #take(wanted: number, signal: AbortSignal, waits: boolean): Promise<Lease | undefined> {
    for (;;) {
      await this.#permits.agreement(signal)
      const contender = await createContender(this.#zk, this.#queue.path, labelOf(wanted), this.#name, signal)
      try {
        if (!waits && !(await this.#suffices(wanted, signal, contender.name))) {
          await unlessAborted(signal, contender.leave())
          return undefined
        }
        const first = await reachFront(this.#zk, this.#queue, contender, signal)
        const lease = first ? await this.#permits.take(contender, wanted, this.#name, signal) : undefined
        if (lease !== undefined) return lease
        await unlessAborted(signal, contender.leave())
      } catch (error) {
        contender.leave().catch(() => undefined)
        if (!hasCode(error, 'SESSION_EXPIRED')) throw error
      }
    }
  }

  /** Whether the permits suffice for this call and all contenders before its znode, or all if it has none yet. */
  async #suffices(wanted: number, signal: AbortSignal, contender?: string): Promise<boolean> {
    const { taken, locks } = await this.#permits.usage(this.#queue.path, signal)
    const contenders = contendersIn(locks, this.#queue.labels)
    const index = contenders.findIndex(({ name }) => name === contender)
    const earlier = index < 0 ? contenders : contenders.slice(0, index)
    return earlier.reduce((sum, { name }) => sum + wantedBy(name), taken + wanted) <= this.#total
  }
}

/** `x` is not a hexadecimal digit, so the number cannot be mistaken for the end of the UUID. */
function labelOf(wanted: number): string {
  return wanted === 1 ? LOCK : `-x${wanted}${LOCK}`
}

/** How many permits this contender wants. Clients of Curator and kazoo take one at a time. */
function wantedBy(name: string): number {
  return Number(/-x(\d{1,4})-lock-\d{10}$/.exec(name)?.[1] ?? 1)
}

function checkedPermits(path: string, permits: unknown, most: number): number {
  if (isWhole(permits, 1, most)) return permits
  throw badArguments(`Semaphore ${path}: permits must be a whole number from 1 to ${most}`, path)
}
