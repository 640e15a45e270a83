/** Creates the folders of a queue, and knows the ACL of its znodes. */

import { internalsOf } from '../../client/session/client-internals.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { aclFor } from '../lease/protection.ts'
import { answered, unlessAborted } from '../lease/scope.ts'
import { SharedWork, unlessCancelled } from '../lease/shared-work.ts'
import type { AnyClient } from '../lease/znodes.ts'
import type { QueueLayout } from './queue-layout.ts'

/** A changed ACL of the queue's path applies to new znodes after this time at the latest. */
const KEPT_MS = 10_000

export class QueueFolders {
  readonly #zk: AnyClient
  readonly #layout: QueueLayout
  readonly aclOption: Acl | undefined
  readonly #work: SharedWork
  /** Resolves with undefined if it was cancelled. */
  #preparing: Promise<Acl | undefined> | undefined
  #known: { readonly acl: Acl; readonly at: number } | undefined

  /** @param option the queue's option `acl` */
  constructor(zk: AnyClient, layout: QueueLayout, option: Acl | undefined) {
    this.#zk = zk
    this.#layout = layout
    this.aclOption = option
    this.#work = new SharedWork(internalsOf(zk).clock)
  }

  /** The ACL for new znodes. The folders existed a moment ago. */
  async acl(signal: AbortSignal): Promise<Acl> {
    const known = this.#known
    return known !== undefined && internalsOf(this.#zk).clock.now() - known.at < KEPT_MS
      ? known.acl
      : this.#prepare(signal)
  }

  /** The last result of `acl`, for estimates. */
  get lastAcl(): Acl | undefined {
    return this.#known?.acl ?? this.aclOption
  }

  /** Call it after a NO_NODE, since the queue may have been deleted. */
  async restore(signal: AbortSignal): Promise<void> {
    await this.#prepare(signal)
  }

  async #prepare(signal: AbortSignal): Promise<Acl> {
    this.#work.join(signal)
    this.#preparing ??= this.#work
      .run([signal], cancelled => unlessCancelled(cancelled, this.#createMissing(cancelled)))
      .finally(() => {
        this.#preparing = undefined
      })
    return (await unlessAborted(signal, this.#preparing)) ?? this.#prepare(signal)
  }

  /** None is a container: the entries' sequence numbers would restart, and kazoo creates its folders only once. */
  async #createMissing(signal: AbortSignal | undefined): Promise<Acl> {
    const zk = this.#zk
    const internals = internalsOf(zk)
    const { root, taken, delayed, dead, takers, puts, entries } = this.#layout
    const folders = [taken, delayed, dead, takers, puts, entries]
    const [acl, ...stats] = await Promise.all([
      aclFor(zk, root, signal, this.aclOption),
      ...folders.map(path => answered(internals, signal, () => zk.exists(path, { signal }))),
    ])
    for (const path of folders.filter((_, index) => stats[index] === undefined))
      await answered(internals, signal, () =>
        zk.create(path, undefined, { parents: true, ifMissing: true, acl, signal }),
      )
    this.#known = { acl, at: internals.clock.now() }
    return acl
  }
}
