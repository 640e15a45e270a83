/**
 * Finds unused containers and TTL znodes for the leader to delete.
 * - It scans the paths of `tree.reapable` once per interval, in slices, at a pace that follows their number.
 * - A leader that takes over scans at once, so the scans go on while leaders keep changing.
 * - A container is unused when it had children and has none, or never had any for `containerNeverUsedMs`.
 * - A TTL znode is unused when it has no children and its data are older than its TTL (tree/lifetime-ages.ts).
 * - Each deletion is checked again when it is prepared, against the state after all earlier proposals.
 * ZooKeeper: ContainerManager.
 */

import type { ReapRequest } from '../../../model/messages/request.ts'
import { CONTAINER_SENTINEL, isSentinel, ttlOf } from '../../../model/tree/znode.ts'
import type { Now } from '../../input.ts'
import type { ProtocolOptions } from '../../protocol-options.ts'
import type { DataTree } from '../../tree/data-tree.ts'
import type { LifetimeAges } from '../../tree/lifetime-ages.ts'

export type ReaperOptions = Pick<
  ProtocolOptions,
  'containerCheckIntervalMs' | 'containerMaxPerMinute' | 'containerNeverUsedMs' | 'ofMembers'
>

const MINUTE_MS = 60_000
/** The time between two slices of a scan. */
const PAUSE_MS = 100
/** The paths that one slice examines, and those that it may delete, unless the scan would then take too long. */
const SLICE = 1000
const REAPED_PER_SLICE = 16

export class Reaper {
  readonly #tree: DataTree
  readonly #ages: LifetimeAges
  readonly #options: ReaperOptions
  readonly #warn: (message: string) => void
  readonly #pauseMs: number
  readonly #reapedPerSliceMax: number
  /** The paths that the current scan has not reached. The set may change meanwhile. */
  #ahead: Iterator<string> | undefined
  /** The paths per slice with which the current scan ends in half an interval. */
  #pace = 0
  /** When the next scan is due. */
  #scanAt: number
  #nextAt: number

  constructor(
    tree: DataTree,
    ages: LifetimeAges,
    options: ReaperOptions,
    now: number,
    warn: (message: string) => void,
  ) {
    this.#tree = tree
    this.#ages = ages
    this.#options = options
    this.#warn = warn
    const { containerMaxPerMinute, containerCheckIntervalMs } = options
    this.#pauseMs = Math.max(PAUSE_MS, Math.ceil(MINUTE_MS / containerMaxPerMinute))
    this.#reapedPerSliceMax = Math.max(1, Math.floor((this.#pauseMs * containerMaxPerMinute) / MINUTE_MS))
    this.#scanAt = now + containerCheckIntervalMs
    this.#nextAt = this.#scanAt
  }

  /** This leader follows another one, whose scan may be overdue or incomplete. */
  takeOver({ monotonic, wall }: Now): void {
    const { reapable } = this.#tree
    if (reapable.size === 0) return
    this.#scanAt = monotonic
    this.#nextAt = monotonic
    if (reapable.size <= SLICE) return
    // Leaders that each last less than a scan must not all examine the same paths.
    this.#ahead = reapable.values((Math.floor(wall / PAUSE_MS) * SLICE) % reapable.size)
  }

  /** Returns each path once per scan. The caller proposes the deletions. */
  due(now: number): readonly ReapRequest[] {
    if (now < this.nextAt) return []
    const { containerCheckIntervalMs: intervalMs } = this.#options
    if (this.#ahead === undefined) {
      this.#ahead = this.#tree.reapable.values()
      this.#scanAt = now + intervalMs
      this.#pace = 0
    }
    this.#pace = Math.max(this.#pace, Math.ceil((2 * this.#pauseMs * this.#tree.reapable.size) / intervalMs))
    const reapedMax = Math.min(this.#reapedPerSliceMax, Math.max(REAPED_PER_SLICE, this.#pace))
    const seenMax = Math.max(SLICE, reapedMax)
    const found: ReapRequest[] = []
    this.#nextAt = now + this.#pauseMs
    for (let seen = 0; seen < seenMax && found.length < reapedMax; seen++) {
      const next = this.#ahead.next()
      if (next.done) {
        this.#ahead = undefined
        this.#nextAt = Math.max(this.#scanAt, this.#nextAt)
        return found
      }
      const mzxid = this.#outOfUse(next.value, now)
      if (mzxid !== undefined) found.push({ kind: 'reap', path: next.value, mzxid })
    }
    if (found.length === this.#reapedPerSliceMax && now >= this.#scanAt + MINUTE_MS) this.#warnOfBacklog(now)
    return found
  }

  #warnOfBacklog(now: number): void {
    this.#scanAt = now
    this.#warn(
      `the leader cannot delete unused containers and TTL znodes as fast as they come: the tree has ` +
        `${this.#tree.reapable.size}. Raise containerMaxPerMinute, which is ${this.#options.containerMaxPerMinute}.`,
    )
  }

  get nextAt(): number {
    return this.#tree.reapable.size === 0 && this.#ahead === undefined ? Number.POSITIVE_INFINITY : this.#nextAt
  }

  #outOfUse(path: string, now: number): ReapRequest['mzxid'] | undefined {
    const znode = this.#tree.get(path)
    if (znode === undefined || !isSentinel(znode.owner) || this.#tree.childCount(path) > 0) return undefined
    if (znode.owner === CONTAINER_SENTINEL && znode.cversion !== 0) return znode.mzxid
    const { containerNeverUsedMs } = this.#options.ofMembers ?? this.#options
    const limitMs = znode.owner === CONTAINER_SENTINEL ? containerNeverUsedMs : ttlOf(znode.owner)
    return limitMs > 0 && this.#ages.ageOf(path, znode, now) > limitMs ? znode.mzxid : undefined
  }
}
