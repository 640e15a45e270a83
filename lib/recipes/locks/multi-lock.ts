/**
 * A lock on several paths at once (K14). It is an ordinary contender of the `Lock` at each path.
 * - One transaction joins all wait queues. A contender waits only for earlier ones, so no wait is circular.
 * - Its znodes share one zxid. So one fence is in order with those of all other holders, at each path.
 */
import { op } from '../../client/calls/transaction.js'
import { type HeldSession, internalsOf } from '../../client/session/client-internals.js'
import { badArguments } from '../../client/values/client-options.js'
import { text } from '../../client/values/codec.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import type { Acl } from '../../model/tree/acl.js'
import { joinPath, nameOf } from '../../model/tree/path.js'
import type { OwnContender } from '../lease/contender.js'
import { holding, Lease } from '../lease/lease.js'
import { aclFor } from '../lease/protection.js'
import { aclOption, checkedPath, contenderName, type RecipeOptions } from '../lease/recipe-options.js'
import { answered, isUnknown, Retry, unlessAborted, untilEnd, type WaitOptions, withLimits } from '../lease/scope.js'
import { admits, isFirst, reachFront, type WaitQueue } from '../lease/wait-queue.js'
import { type AnyClient, inContainers, ownPaths, uuid } from '../lease/znodes.js'
import { KAZOO_LOCK, LOCK } from './lock.js'

const PATHS_MAX = 100

/** Resolves with whether the contender has the grant of its queue. */
type Wait = (zk: AnyClient, queue: WaitQueue, contender: OwnContender, signal: AbortSignal) => Promise<boolean>

/**
 * Holds up to 100 locks with one lease. It excludes each `Lock` and `MultiLock` that shares a path with it. Their order
 * does not matter, and no deadlock arises among callers that take all their locks in one call.
 *
 * Its one fence is in order with those of all other holders, at each path. Deleting any of its znodes ends the lease.
 *
 * @example
 * await using lease = await new MultiLock(zk, ['/locks/accounts/ada', '/locks/accounts/bob']).acquire()
 * await transfer({ signal: lease.signal, fence: lease.fence })
 */
export class MultiLock {
  /** The paths of its locks, sorted and without duplicates. */
  readonly paths: readonly string[]
  /** The first of `paths`. The znode `lease.path` is below it. */
  readonly path: string
  readonly #zk: AnyClient
  readonly #name: string
  readonly #queues: readonly WaitQueue[]

  /** @param paths of the locks. Each is created on demand, and deleted some time after its last use. */
  constructor(zk: AnyClient, paths: readonly string[], options: RecipeOptions = {}) {
    if (!Array.isArray(paths)) throw badArguments('MultiLock: paths must be a list')
    this.paths = Object.freeze([...new Set(paths)].map(path => checkedPath('MultiLock', path)).sort())
    if (this.paths.length < 1 || this.paths.length > PATHS_MAX)
      throw badArguments(`MultiLock: takes from 1 to ${PATHS_MAX} paths, not ${this.paths.length}`)
    this.path = this.paths[0]!
    this.#name = contenderName('MultiLock', this.path, options)
    const acl = aclOption('MultiLock', options)
    internalsOf(zk)
    this.#zk = zk
    this.#queues = this.paths.map(path => ({ path, label: LOCK, labels: [LOCK, KAZOO_LOCK], acl }))
  }

  /**
   * Waits for all locks. Meanwhile later contenders wait behind it, at each path. Rejects with OPERATION_TIMEOUT after
   * `timeout` ms, with ABORTED by its signal, and with SESSION_EXPIRED or CLOSED when the client has ended.
   *
   * @example const lease = await locks.acquire({ signal, timeout: 5_000 })
   */
  acquire(options: WaitOptions = {}): Promise<Lease> {
    const internals = internalsOf(this.#zk)
    return withLimits(internals, `waiting for ${this.paths.join(', ')}`, options, async signal => {
      for (const retry = new Retry(internals, signal); ; ) {
        const lease = await this.#inSession(signal, session => this.#contend(session, reachFront, signal))
        if (lease !== undefined) return lease
        await retry.after(new ZooKeeperError('NO_NODE', `${this.path}: a znode of this contender was deleted`))
      }
    })
  }

  /**
   * Waits for all locks, runs `work` with the lease, and releases them. Settles as `work` does, or rejects as `acquire`
   * does. If the lease is lost meanwhile or `signal` aborts, `lease.signal` aborts, and `work` must end.
   *
   * @example await locks.run(lease => transfer({ signal: lease.signal }), { timeout: 5_000 })
   */
  async run<R>(work: (lease: Lease) => R | Promise<R>, options: WaitOptions = {}): Promise<R> {
    if (typeof work !== 'function') throw badArguments('run: work must be a function', this.path)
    return holding(await this.acquire(options), work, options.signal)
  }

  /**
   * Takes all locks if that needs no waiting. Otherwise it takes none, and resolves with undefined.
   *
   * @example await using lease = await locks.tryAcquire(); if (lease === undefined) return
   */
  tryAcquire(options: WaitOptions = {}): Promise<Lease | undefined> {
    const zk = this.#zk
    return withLimits(internalsOf(zk), `trying ${this.paths.join(', ')}`, options, signal =>
      this.#inSession(signal, async session => {
        const free = await Promise.all(this.#queues.map(queue => admits(zk, session, queue, signal)))
        return free.every(Boolean) ? this.#contend(session, isFirst, signal) : undefined
      }),
    )
  }

  /** Runs `work` again if its session expires and the client opens another. */
  async #inSession<R>(signal: AbortSignal, work: (session: HeldSession) => Promise<R>): Promise<R> {
    for (;;) {
      const session = await internalsOf(this.#zk).nextSession({ signal })
      try {
        return await work(session)
      } catch (error) {
        // The reason has the outcome `not-applied`, because nothing stays.
        signal.throwIfAborted()
        if (!hasCode(error, 'SESSION_EXPIRED')) throw error
      }
    }
  }

  /** Joins the wait queues, and leaves them again unless it resolves with a lease. */
  async #contend(session: HeldSession, wait: Wait, signal: AbortSignal): Promise<Lease | undefined> {
    const zk = this.#zk
    const internals = internalsOf(zk)
    const prefix = `_c_${uuid(internals.random)}${LOCK}`
    let paths: readonly string[] | undefined
    let owner = session
    const leave = (): Promise<void> =>
      untilEnd(owner, async over => this.#delete(paths ?? (await this.#settled(prefix, over)), over))
    try {
      const own = await this.#join(prefix, signal)
      paths = own
      const stat = await answered(internals, signal, () => zk.exists(own[0]!, { signal }))
      // The next session may have created the znodes.
      owner = internals.session ?? session
      if (
        stat?.ephemeralOwner === owner.id &&
        (await this.#reachFronts(own, { stat, session: owner, leave }, wait, signal))
      )
        return new Lease({ zk, path: own[0]!, others: own.slice(1), stat, session: owner, leave })
    } catch (error) {
      owner = internals.session ?? owner
      leave().catch(() => undefined)
      throw error
    }
    await unlessAborted(signal, leave())
    return undefined
  }

  async #reachFronts(
    paths: readonly string[],
    shared: Omit<OwnContender, 'name' | 'path'>,
    wait: Wait,
    signal: AbortSignal,
  ): Promise<boolean> {
    const zk = this.#zk
    for (const [index, path] of paths.entries())
      if (!(await wait(zk, this.#queues[index]!, { ...shared, name: nameOf(path), path }, signal))) return false
    // An operator may have deleted one of them during a later wait.
    const exists = (path: string) => answered(internalsOf(zk), signal, () => zk.exists(path, { signal }))
    return !(await Promise.all(paths.slice(0, -1).map(exists))).includes(undefined)
  }

  /** Creates a znode in each queue, or finds those that an unanswered attempt created. */
  async #join(prefix: string, signal: AbortSignal): Promise<string[]> {
    const zk = this.#zk.withCodec(text)
    const internals = internalsOf(zk)
    const acls = await Promise.all(this.#queues.map(({ path, acl }) => aclFor(zk, path, signal, acl)))
    const steps = this.paths.map((path, index) =>
      op.create(joinPath(path, prefix), this.#name, { ephemeral: true, sequential: true, acl: acls[index] }),
    )
    const retry = new Retry(internals, signal)
    return answered(internals, signal, async () => {
      for (;;) {
        try {
          return (await zk.multi(steps, { signal })).map(({ path }) => path)
        } catch (error) {
          if (isUnknown(error)) {
            const found = await this.#settled(prefix, signal)
            if (found.length === steps.length) return found
            await this.#delete(found, signal)
          }
          if (!hasCode(error, 'NO_NODE')) throw error
          await retry.after(error)
          await Promise.all(this.paths.map((path, index) => this.#createParent(path, acls[index]!, signal)))
        }
      }
    })
  }

  async #createParent(path: string, acl: Acl, signal: AbortSignal): Promise<void> {
    const zk = this.#zk
    if ((await zk.exists(path, { signal })) !== undefined) return
    const create = () => zk.create(path, undefined, { container: true, ifMissing: true, acl, signal })
    await inContainers(zk, path, signal, create, acl)
  }

  /** The znodes with this prefix. After a sync, an unanswered create has taken effect, or never will. */
  async #settled(prefix: string, signal: AbortSignal): Promise<string[]> {
    const zk = this.#zk
    await answered(internalsOf(zk), signal, () => zk.sync(this.path, { signal }))
    return (await Promise.all(this.paths.map(path => ownPaths(zk, path, prefix, signal)))).flat()
  }

  /** Deletes in one transaction, so that `lease.check()` fails as soon as any of the locks is free. */
  async #delete(paths: readonly string[], signal: AbortSignal): Promise<void> {
    const zk = this.#zk
    const steps = paths.map(path => op.delete(path))
    if (steps.length === 0) return
    await answered(internalsOf(zk), signal, () =>
      zk.multi(steps, { signal }).catch(error => {
        if (!hasCode(error, 'NO_NODE')) throw error
        return Promise.all(paths.map(path => zk.delete(path, { ifExists: true, signal })))
      }),
    )
  }
}
