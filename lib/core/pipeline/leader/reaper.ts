/**
 * Finds unused containers and TTL znodes for the leader to delete.
 * - It scans the paths of `tree.reapable` once per interval, in slices, and limits the deletions per minute.
 * - A container is unused when it had children and has none, or never had any for `containerNeverUsedMs`.
 * - A TTL znode is unused when it has no children and its data are older than its TTL, by this peer's monotonic clock
 *   (tree/lifetime-ages.ts).
 * - Each deletion is checked again when it is prepared, against the state after all earlier proposals.
 * ZooKeeper: ContainerManager.
 */

import type { ReapRequest } from '../../../model/messages/request.js'
import { CONTAINER_SENTINEL, isSentinel, ttlOf } from '../../../model/tree/znode.js'
import type { ProtocolOptions } from '../../protocol-options.js'
import type { DataTree } from '../../tree/data-tree.js'
import type { LifetimeAges } from '../../tree/lifetime-ages.js'

export type ReaperOptions = Pick<
  ProtocolOptions,
  'containerCheckIntervalMs' | 'containerMaxPerMinute' | 'containerNeverUsedMs'
>

const MINUTE_MS = 60_000
/** The time between two slices of a scan. */
const PAUSE_MS = 100
/** The number of paths in one slice. */
const SLICE = 1000

export class Reaper {
  readonly #tree: DataTree
  readonly #ages: LifetimeAges
  readonly #options: ReaperOptions
  readonly #pauseMs: number
  readonly #reapedPerSlice: number
  /** The paths that the current scan has not reached. The set may change meanwhile. */
  #ahead: Iterator<string> | undefined
  #scannedAt: number
  #nextAt: number

  constructor(tree: DataTree, ages: LifetimeAges, options: ReaperOptions, now: number) {
    this.#tree = tree
    this.#ages = ages
    this.#options = options
    const { containerMaxPerMinute, containerCheckIntervalMs } = options
    this.#pauseMs = Math.max(PAUSE_MS, Math.ceil(MINUTE_MS / containerMaxPerMinute))
    this.#reapedPerSlice = Math.max(1, Math.floor((this.#pauseMs * containerMaxPerMinute) / MINUTE_MS))
    this.#scannedAt = now
    this.#nextAt = now + containerCheckIntervalMs
  }

  /** Returns each path once per scan. The caller proposes the deletions. */
  due(now: number): readonly ReapRequest[] {
    if (now < this.nextAt) return []
    if (this.#ahead === undefined) {
      this.#ahead = this.#tree.reapable.values()
      this.#scannedAt = now
    }
    const found: ReapRequest[] = []
    for (let seen = 0; seen < SLICE && found.length < this.#reapedPerSlice; seen++) {
      const next = this.#ahead.next()
      if (next.done) {
        this.#ahead = undefined
        this.#nextAt = Math.max(this.#scannedAt + this.#options.containerCheckIntervalMs, now + this.#pauseMs)
        return found
      }
      const mzxid = this.#outOfUse(next.value, now)
      if (mzxid !== undefined) found.push({ kind: 'reap', path: next.value, mzxid })
    }
    this.#nextAt = now + this.#pauseMs
    return found
  }

  get nextAt(): number {
    return this.#tree.reapable.size === 0 && this.#ahead === undefined ? Number.POSITIVE_INFINITY : this.#nextAt
  }

  #outOfUse(path: string, now: number): ReapRequest['mzxid'] | undefined {
    const znode = this.#tree.get(path)
    if (znode === undefined || !isSentinel(znode.owner) || this.#tree.childCount(path) > 0) return undefined
    if (znode.owner === CONTAINER_SENTINEL && znode.cversion !== 0) return znode.mzxid
    const limitMs = znode.owner === CONTAINER_SENTINEL ? this.#options.containerNeverUsedMs : ttlOf(znode.owner)
    return limitMs > 0 && this.#ages.ageOf(path, znode, now) > limitMs ? znode.mzxid : undefined
  }
}
