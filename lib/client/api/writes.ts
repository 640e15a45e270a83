/** The writes of a `Client`, with their options. */
import type { Acl } from '../../model/tree/acl.ts'
import type { Transaction, TransactOptions } from '../calls/transact.ts'
import type { CreateStepOptions, MultiOp, MultiResults, VersionOption } from '../calls/transaction.ts'
import type { CallOptions } from '../values/client-options.ts'
import type { Stat } from '../values/stat.ts'

/** Options of `create`. */
export interface CreateOptions extends CallOptions, CreateStepOptions {
  /** Creates missing ancestors, without data and with the same ACL. @default false */
  readonly parents?: boolean | undefined
  /** Succeeds if the znode exists, whatever its data. @default false */
  readonly ifMissing?: boolean | undefined
}
/** Options of a write that can depend on a version. */
export interface VersionOptions extends CallOptions, VersionOption {}
/** Options of `set`. */
export interface SetOptions extends VersionOptions {
  /** Creates a missing znode. Excludes `version`. @default false */
  readonly upsert?: boolean | undefined
  /** With `upsert`, also creates missing ancestors, without data. @default false */
  readonly parents?: boolean | undefined
}
/** Options of an `update` that may create its znode. */
export interface UpsertOptions extends CallOptions {
  /** Creates a missing znode. `change` then gets undefined as value and as Stat. */
  readonly upsert: boolean | undefined
  /** With `upsert`, also creates missing ancestors, without data. @default false */
  readonly parents?: boolean | undefined
}
/** Options of `delete`. */
export interface DeleteOptions extends VersionOptions {
  /** Deletes the descendants first. Not atomic. @default false */
  readonly recursive?: boolean | undefined
  /** Succeeds if the znode is missing. @default false */
  readonly ifExists?: boolean | undefined
}

/**
 * The writes of a `Client`.
 *
 * Calls of one client take effect, and are answered, in the order in which they were made. A call with `parents`,
 * `upsert` or `recursive`, and an `update`, need several requests. Their later steps come after the calls made
 * meanwhile, and never continue in the next session. If a step fails, `error.outcome` describes that step, and the
 * writes of the earlier steps stay.
 */
export interface ClientWrites<T> {
  /**
   * Creates a znode and resolves with its final path.
   * Rejects with NODE_EXISTS, NO_NODE (no parent), NO_CHILDREN_FOR_EPHEMERALS, INVALID_ACL, DATA_TOO_LARGE,
   * CODEC_ERROR. With `ttl`, also with UNIMPLEMENTED if TTL znodes are disabled.
   *
   * - A container can disappear right before the `create` of a child. `parents: true` creates it again.
   * - Each `set` renews a TTL, even with the same value. Restarts add about five minutes in all. A step of a running
   *   member's clock deletes nothing early.
   *
   * @example
   * await zk.create('/a/b', { size: 1 }, { parents: true })
   * const path = await zk.create('/queue/n-', job, { sequential: true, ephemeral: true })   // '/queue/n-0000000000'
   * await zk.create('/rooms/red', undefined, { container: true })
   * await zk.create('/seen/me', 'here', { ttl: 3_600_000 })
   */
  create(path: string, value?: T, options?: CreateOptions): Promise<string>

  /**
   * Sets a znode's value and resolves with its new Stat.
   * Rejects with NO_NODE, BAD_VERSION, DATA_TOO_LARGE, CODEC_ERROR.
   *
   * @example await zk.set('/config', { dark: false }, { version: stat.version })
   * @example await zk.set('/config', { dark: false }, { upsert: true })
   * @example await zk.set('/apps/shop/config', { dark: false }, { upsert: true, parents: true })
   */
  set(path: string, value: T | undefined, options?: SetOptions): Promise<Stat>

  /**
   * An `update` that creates the znode if it is missing. If another client creates it first, `change` runs again with
   * that value. Rejects with NO_NODE only for a missing parent, and never with `parents`.
   *
   * @example await zk.update('/visits/today', count => (count ?? 0) + 1, { upsert: true, parents: true })
   */
  update(
    path: string,
    change: (value: T | undefined, stat: Stat | undefined) => T | undefined | Promise<T | undefined>,
    options: UpsertOptions,
  ): Promise<{ readonly value: T | undefined; readonly stat: Stat }>

  /**
   * Reads a value, calls `change`, and writes the result if the znode is still the same. Otherwise it tries again,
   * until its timeout. Resolves with the written value.
   * `change` may run several times and may be asynchronous. If it throws, the call rejects with that error.
   * The clients of one peer serialize their updates of a znode, so any number may be called at once.
   * Rejects with NO_NODE, DATA_TOO_LARGE, CODEC_ERROR, INVALID_DATA.
   *
   * - A znode that was deleted and created again counts as changed. Apache ZooKeeper compares only the version.
   * - It rejects with BAD_ARGUMENTS if `change` returns nothing for an existing value, or changes its argument and
   *   returns a number or a part of it. It may then return `null`, unless it has assigned or removed a `null`.
   * - An update that changes nothing writes nothing.
   * - NO_NODE and an error of `change` cost a `sync`. If the read was outdated, the update runs again.
   * - An asynchronous `change` keeps its turn for 100 ms. Then the next update begins, and the slow one may run again.
   * - Updates at different peers compete. After two losses they queue, and a slow one keeps its turn for 400 ms.
   *   If that was too short, its next turn lasts up to 2 s. On Apache ZooKeeper, the loser waits a random time instead.
   * - 1,000 updates at once take as long as 1,000 writes in a row. For higher rates, give each writer its own znode.
   *
   * @example await zk.update('/counter', count => (count ?? 0) + 1)
   */
  update(
    path: string,
    change: (value: T | undefined, stat: Stat) => T | undefined | Promise<T | undefined>,
    options?: CallOptions,
  ): Promise<{ readonly value: T | undefined; readonly stat: Stat }>

  /**
   * Deletes a znode. Rejects with NO_NODE, BAD_VERSION, NOT_EMPTY.
   *
   * @example await zk.delete('/jobs', { recursive: true, ifExists: true })
   */
  delete(path: string, options?: DeleteOptions): Promise<void>

  /**
   * Replaces a znode's ACL and resolves with its Stat. `version` is compared with `aversion`.
   * Rejects with NO_NODE, BAD_VERSION, INVALID_ACL.
   *
   * @example await zk.setAcl('/config', [{ perms: Permission.READ, scheme: 'world', id: 'anyone' }])
   */
  setAcl(path: string, acl: Acl, options?: VersionOptions): Promise<Stat>

  /**
   * Applies all steps atomically, in one transaction. Resolves with one result for each step.
   * Rejects with the code and path of the failed step, and its position in `error.index`.
   *
   * @example
   * const [created, stat] = await zk.multi([op.create('/a', 1), op.set('/b', 2, { version: 3 }), op.check('/c')])
   */
  multi<const Ops extends readonly MultiOp<T>[]>(ops: Ops, options?: CallOptions): Promise<MultiResults<Ops>>

  /**
   * Runs a function as one optimistic transaction. The function reads and writes through its view, and all writes are
   * committed atomically at the end. If anything that it read has changed by then, nothing is written and the function
   * runs again. Resolves with the function's result, and rejects with what it throws.
   * Rejects with BAD_VERSION after `attemptsMax` runs (100), and with the codes of `multi`.
   *
   * - A znode that was deleted and created again counts as changed. Changes of ACLs and TTLs do not count.
   * - If the function returns while other code still uses its view, a transaction with writes rejects with
   *   `BAD_ARGUMENTS`. A read that nothing waits for does not count.
   * - Calls that compete for a znode take turns, as those of `update` do. Waiting uses up no attempt.
   * - `set` and `delete` take a `version`. If the znode has another one, `transact` rejects with `BAD_VERSION`.
   * - If the function throws, its reads are checked too. "Sold out" is never the answer of a replica that lags behind.
   * - If a write fails, `transact` rejects with its code, such as `NODE_EXISTS`. The function does not run again.
   * - If the answer is lost, `transact` rejects with `CONNECTION_LOSS` and `outcome: 'unknown'`. It repeats no write.
   * - The leader checks the reads, so a transaction that only reads takes as long as a write. `multiRead` is faster.
   * - Apache ZooKeeper checks only versions. It misses a znode that is created again with the same version.
   *
   * On Apache ZooKeeper, the client compares zxids right before the commit, so such a miss needs a change within that
   * round trip. A transaction that writes checks a missing znode there by creating and deleting it, and a list of
   * children with a child `.transact-…`. That needs both permissions, and watches report it. After 2³¹ children of one
   * znode, the check of its list may reject with BAD_VERSION, or miss a child from that round trip.
   *
   * @example
   * await zk.transact(async view => {
   *   const stock = (await view.get('/stock')) ?? 0
   *   if (stock === 0) throw new Error('sold out')
   *   view.set('/stock', stock - 1)
   *   view.create(`/orders/${id}`, order)
   * })
   */
  transact<R>(decide: Transaction<T, R>, options?: TransactOptions): Promise<R>
}
