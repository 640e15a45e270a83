/**
 * A barrier: processes wait while its znode exists. The layout is that of Curator's DistributedBarrier and of kazoo's
 * Barrier. The znode outlives the process that set it.
 */

import { map, type Observable } from 'rxjs'
import { sameChildren } from '../../client/calls/recipe-calls.ts'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import type { ExistsState } from '../../client/streams/streams.ts'
import { hasCode } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { refuseUnknown } from '../../platform/ignored-options.ts'
import { aclFor } from '../lease/protection.ts'
import { type AclOptions, aclOption, checkedPath } from '../lease/recipe-options.ts'
import { stateWhere, untilDone, type WaitOptions, withClientTimeout, withLimits } from '../lease/scope.ts'
import { type AnyClient, inContainers } from '../lease/znodes.ts'

const OPTIONS = { names: ['acl'], related: { call: 'Barrier.wait', names: ['signal', 'timeout'] } }

/**
 * A barrier that one process sets and removes, while the others wait for the removal.
 *
 * @example
 * const migration = new Barrier(zk, '/barriers/migration')
 * await migration.set()      // in the process that migrates; later migration.remove()
 * await migration.wait()     // in all others
 */
export class Barrier {
  readonly path: string
  readonly #zk: AnyClient
  readonly #internals: ClientInternals
  readonly #acl: Acl | undefined

  /** @param path of the barrier's znode. Missing ancestors become containers. */
  constructor(zk: AnyClient, path: string, options: AclOptions = {}) {
    this.path = checkedPath('Barrier', path)
    this.#acl = aclOption(`Barrier ${path}`, options ?? {})
    this.#zk = zk
    this.#internals = internalsOf(zk)
    refuseUnknown('Barrier', options, OPTIONS)
  }

  /** Sets the barrier, unless it is already set. @example await barrier.set({ timeout: 5_000 }) */
  set(options: WaitOptions = {}): Promise<void> {
    return withClientTimeout(this.#internals, `setting ${this.path}`, options, async signal => {
      await untilDone(this.#internals, signal, async () => {
        const acl = await aclFor(this.#zk, this.path, signal, this.#acl)
        const create = () => this.#zk.create(this.path, undefined, { ifMissing: true, acl, signal })
        await inContainers(this.#zk, this.path, signal, create, acl)
      })
    })
  }

  /** Removes the barrier, if it is set, and so releases all waiters. @example await barrier.remove() */
  remove(options: WaitOptions = {}): Promise<void> {
    return withClientTimeout(this.#internals, `removing ${this.path}`, options, signal =>
      untilDone(this.#internals, signal, () => this.#zk.delete(this.path, { ifExists: true, signal })),
    )
  }

  /**
   * Resolves when the barrier is removed, or at once if it is not set. A removal counts even if the barrier is set
   * again just afterwards. With a store, it waits until that has the removal.
   * Rejects with OPERATION_TIMEOUT after `timeout` ms, with ABORTED by its signal, and with
   * SESSION_EXPIRED or CLOSED when the client has ended.
   *
   * @example await barrier.wait({ signal, timeout: 60_000 })
   */
  wait(options: WaitOptions = {}): Promise<void> {
    return withLimits(this.#internals, `waiting at ${this.path}`, options, async signal => {
      await untilDone(this.#internals, signal, async () => {
        // The sync makes an earlier `set()` visible, even one at another peer.
        await this.#zk.sync(this.path, { signal })
        let set: bigint | undefined
        const removed = (state: ExistsState): boolean => {
          if (!state.exists) return true
          set ??= state.stat.czxid
          return state.stat.czxid !== set
        }
        await stateWhere(this.#zk.exists$(this.path), removed, signal)
        await this.#removalStored(signal)
      })
    })
  }

  /** A crash must not set the barrier again. Unlike a read, a check of its absence waits for the store. */
  async #removalStored(signal: AbortSignal): Promise<void> {
    const { durability } = this.#internals
    if ((await durability.ofEpoch(signal)).keptIn !== 'store') return
    try {
      await this.#zk.multi([sameChildren(this.path, undefined)], { signal })
    } catch (error) {
      // It has been set again since.
      if (!hasCode(error, 'BAD_VERSION')) throw error
      await durability.stored(undefined, signal)
    }
  }

  /** Whether the barrier is set, now and after every change. @example barrier.isSet$.subscribe(console.log) */
  get isSet$(): Observable<boolean> {
    return this.#zk.exists$(this.path).pipe(map(({ exists }) => exists))
  }
}
