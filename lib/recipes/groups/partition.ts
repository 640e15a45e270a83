/**
 * Splits work into shares and distributes them over the live members. When the members change, as few shares as
 * possible move.
 */

import { map, type Observable, of } from 'rxjs'
import { Callback } from '../../client/session/callback.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { badArguments } from '../../client/values/client-options.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { validatePath } from '../../model/tree/path.ts'
import { bindContext } from '../../platform/async-context.ts'
import { isWhole } from '../../platform/option-checks.ts'
import { refuseGenerator } from '../../platform/returned-work.ts'
import { onAbort } from '../../platform/waits.ts'
import type { Lease } from '../lease/lease.ts'
import { aclOption, checkedPath, checkNames, contenderName, type RecipeOptions } from '../lease/recipe-options.ts'
import { checkWait, unlessStale } from '../lease/scope.ts'
import { markStale } from '../lease/wait-queue-view.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { keepOpen } from '../work/keep-open.ts'
import { runWhileHeld } from '../work/work-result.ts'
import { PartitionRun } from './partition-run.ts'
import { inOrder, partitionView$ } from './partition-view.ts'

/**
 * A number creates the shares `0`, `1` and so on. A list gives their names. `childrenOf` follows a znode's children.
 * All members must give the same value.
 */
export type Shares = number | readonly string[] | { readonly childrenOf: string }

/** Options of `Partition.run`. */
export interface RunOptions {
  /** Ends the membership. */
  readonly signal?: AbortSignal | undefined
  /** Limits each wait to join, in ms. The call then rejects with OPERATION_TIMEOUT. @default no limit */
  readonly timeout?: number | undefined
  /**
   * Called with this member's shares after each change. The list is empty while the others hold all shares, as when
   * there are more members than shares.
   */
  readonly onShares?: ((shares: readonly string[]) => void) | undefined
}

/** A member of a `Partition`, as others see it. */
export interface PartitionMember {
  readonly name: string
  /** When it joined, by the leader's clock. */
  readonly since: Date
  /** The shares that it holds. */
  readonly shares: readonly string[]
  /** Present if the value comes from a stale state, as on a cut-off instance. Its shares may have moved since. */
  readonly stale?: true
}

const SHARES_MAX = 1000

/**
 * Splits work into shares, and distributes them over the live members.
 *
 * All members have equally many shares, or one more. A dead process keeps its shares until its session ends.
 *
 * @example
 * const partition = new Partition(zk, '/partitions/orders', 16)
 * await partition.run(async (lease, share) => {
 *   while (!lease.signal.aborted) await handleOrders(share, { signal: lease.signal, fence: lease.fence })
 * }, { signal })
 */
export class Partition {
  /** The znode of the partition. */
  readonly path: string
  /** @internal Runs before a share is given up, while its lease is still valid. It must not reject. */
  beforeRelease: ((share: string) => Promise<unknown>) | undefined
  readonly #zk: AnyClient
  readonly #name: string
  readonly #acl: Acl | undefined
  readonly #shares$: Observable<readonly string[]>

  /** @param path of the partition. It is created on demand, and deleted some time after its last use. */
  constructor(zk: AnyClient, path: string, shares: Shares, options: RecipeOptions = {}) {
    this.#name = contenderName(zk, 'Partition', path, options)
    this.#acl = aclOption('Partition', options)
    internalsOf(zk)
    this.#zk = zk
    this.path = path
    this.#shares$ = namesOf(zk, shares)
  }

  /**
   * Takes part until `signal` aborts. Runs `work` for each share that this member holds, with the share's lease.
   * - When a share moves to another member, `lease.signal` aborts. The next holder begins when `work` has ended.
   * - If `work` returns earlier, the share stays with this member, and `work` is not run again.
   * - If `work` rejects earlier, the member releases all its shares, and the call rejects with the error.
   * - A returned observable is subscribed to until the share moves, as in `lead$`. A returned subscription ends then.
   *
   * Resolves when `signal` has aborted and all functions have ended. Rejects with CLOSED or SESSION_EXPIRED when the
   * client has ended. With `onExpiry: 'renew'` the member joins again after an expiry.
   */
  async run(work: (lease: Lease, share: string) => unknown, options: RunOptions = {}): Promise<void> {
    checkNames('run', options, ['signal', 'timeout', 'onShares'])
    const { signal, timeout, onShares } = options
    if (typeof work !== 'function') throw badArguments('run: work must be a function', this.path)
    if (onShares !== undefined && typeof onShares !== 'function')
      throw badArguments('run: onShares must be a function', this.path)
    for (const each of [work, onShares]) refuseGenerator('run', each, this.path)
    checkWait(`taking part in ${this.path}`, signal, timeout)
    if (signal?.aborted) return
    const site = { what: 'onShares of a partition', path: this.path }
    const reporter = onShares && new Callback(internalsOf(this.#zk), site, onShares)
    // Until the signal aborts, a function may only be waiting for the end of its lease.
    const call = { what: 'the work on a share', path: this.path, signal, isIdle: () => !signal?.aborted }
    const hold = (lease: Lease, share: string) =>
      keepOpen(lease.internals, call, () => runWhileHeld(() => work(lease, share), lease))
    const context = {
      zk: this.#zk,
      path: this.path,
      name: this.#name,
      acl: this.#acl,
      shares$: this.#shares$,
      work: bindContext(hold),
      onShares: (shares: readonly string[]) => reporter?.start(shares),
      beforeRelease: this.beforeRelease,
      timeout,
    }
    const run = new PartitionRun(context)
    const unlisten = signal && onAbort(signal, () => run.stop())
    try {
      await run.run()
    } finally {
      unlisten?.()
    }
  }

  /**
   * All members and their shares, now and after every change.
   *
   * @example partition.members$.subscribe(members => console.table(members))
   */
  get members$(): Observable<readonly PartitionMember[]> {
    return partitionView$(this.#zk, this.path).pipe(
      map(({ members, holders, stale }) =>
        members.map(({ id, name, since }) => {
          const shares = [...holders].flatMap(([share, holder]) => (holder === id ? [share] : []))
          return markStale({ name, since, shares: inOrder(shares) }, stale)
        }),
      ),
    )
  }
}

function namesOf(zk: AnyClient, shares: Shares): Observable<readonly string[]> {
  if (typeof shares === 'number') {
    if (!isWhole(shares, 1, SHARES_MAX))
      throw badArguments(`Partition: the number of shares must be from 1 to ${SHARES_MAX}`)
    return of(Array.from({ length: shares }, (_, share) => `${share}`))
  }
  if (Array.isArray(shares)) {
    const wrong = shares.find(name => typeof name !== 'string' || !/^[^/]+$/.test(name) || validatePath(`/${name}`))
    if (wrong !== undefined) throw badArguments(`Partition: ${JSON.stringify(wrong)} cannot be the name of a share`)
    if (shares.length > SHARES_MAX || new Set(shares).size < shares.length)
      throw badArguments(`Partition: shares must list at most ${SHARES_MAX} distinct names`)
    return of([...shares])
  }
  const path = (shares as { readonly childrenOf: string } | null | undefined)?.childrenOf
  if (path === undefined)
    throw badArguments('Partition: shares must be a number, a list of names, or { childrenOf: path }')
  return zk.children$(checkedPath('Partition', path)).pipe(
    unlessStale,
    map(({ children }) => children),
  )
}
