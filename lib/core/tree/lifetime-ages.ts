/**
 * The age of each container and TTL znode: the monotonic time since this peer first saw its current data. Every peer
 * tracks it, and the leader's reaper reads it.
 * - Data from before this peer first served may be older, so their `mtime` counts too. Otherwise each rollout would
 *   renew every lifetime.
 * - A step of this peer's wall clock makes no data older.
 * - The times are kept by row, outside the heap: each lock of a new name leaves a container for a minute.
 */
import type { TreeChange } from '../../model/messages/watch-event.ts'
import type { Znode } from '../../model/tree/znode.ts'
import type { Now } from '../input.ts'
import type { Row } from '../table/column.ts'
import type { DataTree } from './data-tree.ts'

/** By how much this peer's wall clock may be ahead of the one that wrote an `mtime`. */
const SKEW_MS_MAX = 300_000
/** No `mtime` counts until this peer has served that long, so that a holder can renew after a stop of all members. */
const GRACE_MS = 60_000

export class LifetimeAges {
  #tree: DataTree
  #seen = new FirstSeen()
  #firstServedAt = Number.POSITIVE_INFINITY
  /** The wall clock minus the monotonic one: the lowest reading, which gives the lowest ages. */
  #wallOffsetMs = Number.POSITIVE_INFINITY
  #hasSeenMajority = false

  constructor(tree: DataTree, now: number) {
    this.#tree = tree
    this.replaced(tree, now)
  }

  noteClock({ wall, monotonic, correctionMs }: Now): void {
    // The readings before the first majority were those of this machine's clock, which may be behind.
    if (!this.#hasSeenMajority) this.#wallOffsetMs += Math.max(0, correctionMs ?? 0)
    this.#hasSeenMajority ||= correctionMs !== undefined
    this.#wallOffsetMs = Math.min(this.#wallOffsetMs, wall - monotonic)
  }

  /** This peer begins to lead or follow. */
  serves(now: Now): void {
    this.#firstServedAt = Math.min(this.#firstServedAt, now.monotonic)
    this.noteClock(now)
  }

  /** A snapshot has replaced the tree. Data that were known before keep their age. */
  replaced(tree: DataTree, now: number): void {
    const seen = new FirstSeen()
    for (const path of tree.reapable) {
      const znode = tree.get(path)!
      seen.set(tree.reapable.rowOf(path)!, znode, this.#since(path, znode) ?? now)
    }
    this.#tree = tree
    this.#seen = seen
  }

  applied(changes: readonly TreeChange[], tree: DataTree, now: number): void {
    if (tree.reapable.size === 0) return
    for (const { type, path } of changes) {
      const row = type === 'deleted' ? undefined : tree.reapable.rowOf(path)
      if (row !== undefined) this.#seen.set(row, tree.get(path)!, now)
    }
  }

  /** Milliseconds. */
  ageOf(path: string, znode: Znode, now: number): number {
    const since = this.#since(path, znode) ?? now
    if (since > this.#firstServedAt || now < this.#firstServedAt + GRACE_MS) return now - since
    return Math.max(now - since, now + this.#wallOffsetMs - znode.mtime - SKEW_MS_MAX)
  }

  #since(path: string, znode: Znode): number | undefined {
    const row = this.#tree.reapable.rowOf(path)
    return row === undefined ? undefined : this.#seen.get(row, znode)
  }
}

const ROWS_PER_PAGE = 128
/** The epoch and the counter of the mzxid, and the time. */
const FIELDS = 3

/** When each row's data were first seen. Only the pages with such a row exist, so a large tree pays little. */
class FirstSeen {
  readonly #pages = new Map<number, Float64Array>()

  set(row: Row, { mzxid }: Znode, time: number): void {
    const number = Math.floor(row / ROWS_PER_PAGE)
    const page = this.#pages.get(number) ?? new Float64Array(ROWS_PER_PAGE * FIELDS).fill(Number.NaN)
    this.#pages.set(number, page)
    const at = (row % ROWS_PER_PAGE) * FIELDS
    page[at] = mzxid.epoch
    page[at + 1] = mzxid.counter
    page[at + 2] = time
  }

  /** Undefined if the row had other data. */
  get(row: Row, { mzxid }: Znode): number | undefined {
    const page = this.#pages.get(Math.floor(row / ROWS_PER_PAGE))
    const at = (row % ROWS_PER_PAGE) * FIELDS
    return page?.[at] === mzxid.epoch && page[at + 1] === mzxid.counter ? page[at + 2] : undefined
  }
}
