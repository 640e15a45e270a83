/**
 * The age of each container and TTL znode: the monotonic time since this peer first saw its current data. Every peer
 * tracks it, and the leader's reaper reads it.
 * - The times in a Stat are not used: they come from wall clocks, and setting a clock must not end a lifetime.
 * - A lifetime is never cut short. It starts again if the leader's process is younger than the data.
 * - There is at most one entry per path of `tree.reapable`.
 */
import type { TreeChange } from '../../model/messages/watch-event.js'
import type { Znode } from '../../model/tree/znode.js'
import { sameZxid, type Zxid } from '../../model/zxid.js'
import type { DataTree } from './data-tree.js'

interface Known {
  readonly mzxid: Zxid
  readonly since: number
}

export class LifetimeAges {
  #known = new Map<string, Known>()

  constructor(tree: DataTree, now: number) {
    this.replaced(tree, now)
  }

  /** A snapshot has replaced the tree. Data that were known before keep their age. */
  replaced(tree: DataTree, now: number): void {
    const before = this.#known
    this.#known = new Map()
    for (const path of tree.reapable) {
      const { mzxid } = tree.get(path)!
      const known = before.get(path)
      this.#known.set(path, known !== undefined && sameZxid(known.mzxid, mzxid) ? known : { mzxid, since: now })
    }
  }

  applied(changes: readonly TreeChange[], tree: DataTree, now: number): void {
    if (tree.reapable.size === 0 && this.#known.size === 0) return
    for (const { path } of changes) {
      if (tree.reapable.has(path)) this.#known.set(path, { mzxid: tree.get(path)!.mzxid, since: now })
      else this.#known.delete(path)
    }
  }

  /** Milliseconds. */
  ageOf(path: string, { mzxid }: Znode, now: number): number {
    const known = this.#known.get(path)
    return known !== undefined && sameZxid(known.mzxid, mzxid) ? now - known.since : 0
  }

  get size(): number {
    return this.#known.size
  }
}
