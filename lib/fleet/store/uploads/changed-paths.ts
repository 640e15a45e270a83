/**
 * The paths that have changed in the leader's tree, so that an upload need not walk it.
 * The changes that it gives also apply to each later state that was captured before them.
 */
import type { Replica } from '../../../core/replica.js'
import { addDigests, type StateDigest } from '../../../model/tree/digest.js'
import type { Znode } from '../../../model/tree/znode.js'
import { isAfter, later, sameZxid, type Zxid } from '../../../model/zxid.js'

export interface TreeChanges {
  readonly zxid: Zxid
  /** Of the whole tree, without sessions. */
  readonly digest: StateDigest
  /** Undefined stands for a deleted znode. */
  readonly znodes: readonly (readonly [path: string, znode: Znode | undefined])[]
}

/** Both zxids are those of the state before the txn. */
interface Change {
  lastAfter: Zxid
  /** Undefined if the znode existed before its first change. */
  readonly createdAfter: Zxid | undefined
}

/** With this many more paths than the tree has, it forgets all. The next upload is then a base. */
const SURPLUS_MAX = 100_000

export class ChangedPaths {
  readonly close: () => void
  readonly #replica: Replica
  readonly #paths = new Map<string, Change>()
  /** It knows all changes after this state. Undefined until the next base, if it has forgotten some. */
  #since: Zxid | undefined
  #captured: Zxid

  /** @param changed is called inside a step of the core */
  constructor(replica: Replica, changed: () => void) {
    this.#replica = replica
    this.#since = this.#captured = replica.zxid
    this.close = replica.tree.onChange((path, isCreated) => {
      if (this.#since !== undefined) this.#note(path, isCreated)
      changed()
    })
  }

  /** False for the base of another member, which may have a znode that no capture here has seen. */
  beginsAt(base: Zxid): boolean {
    return this.#since !== undefined && sameZxid(this.#since, base)
  }

  /** @param after the state at which it begins, or a later one that was captured */
  capture(after: Zxid): TreeChanges {
    const { tree, zxid } = this.#replica
    const znodes: [string, Znode | undefined][] = []
    for (const [path, { lastAfter, createdAfter }] of this.#paths) {
      if (isAfter(after, lastAfter)) continue
      const znode = tree.get(path)
      // No upload has a znode that came and went since the last one, as those of locks do.
      if (znode === undefined && createdAfter && !isAfter(this.#captured, createdAfter)) this.#paths.delete(path)
      else znodes.push([path, znode])
    }
    this.#captured = zxid
    return { zxid, digest: { ...addDigests(tree.statDigest, tree.aclDigest), system: tree.systemDigest }, znodes }
  }

  /** Takes the whole state for a base. Do not call `capture` meanwhile. */
  async captureBase<T extends { readonly zxid: Zxid }>(take: () => Promise<T>): Promise<T> {
    this.#since ??= this.#replica.zxid
    const base = await take()
    this.#captured = later(this.#captured, base.zxid)
    return base
  }

  /** The store has a base of this zxid. */
  forgetUntil(zxid: Zxid): void {
    this.#since &&= later(this.#since, zxid)
    for (const [path, { lastAfter }] of this.#paths) if (isAfter(zxid, lastAfter)) this.#paths.delete(path)
  }

  #note(path: string, isCreated: boolean): void {
    const { tree, zxid } = this.#replica
    const known = this.#paths.get(path)
    if (known !== undefined) known.lastAfter = zxid
    else this.#paths.set(path, { lastAfter: zxid, createdAfter: isCreated ? zxid : undefined })
    if (this.#paths.size <= tree.size + SURPLUS_MAX) return
    this.#paths.clear()
    this.#since = undefined
  }
}
