/**
 * How much log a peer keeps in memory, and after how much it takes a checkpoint.
 * - On a small heap, the default interval of checkpoints is shorter.
 * - It is longer while large values overwrite each other, since each checkpoint would write the same znodes again.
 * - Under `start()` without a disk, the kept log and that interval follow the size of the tree, up to the defaults.
 * - Such a peer keeps the log of a disk once a member has served `changes$`, so that tokens resume (feed-notice.ts).
 * - So does a leader while it syncs a learner. Otherwise the log after a slow snapshot would be gone, and the learner
 *   would get one snapshot after another.
 */
import type { DataTree } from '../../core/tree/data-tree.ts'
import { treeBytesOf } from '../../model/tree/replica-image.ts'
import type { Clock } from '../../platform/clock.ts'
import type { ResolvedPeerOptions } from '../options/peer-options.ts'

const KEPT_BYTES_MIN = 8 * 1024 * 1024
/** A learner that lacks more log than this share of the tree is faster with a snapshot. */
const KEPT_SHARE = 1 / 3
const CHECKPOINT_BYTES_MIN = 512 * 1024
/** Until the next checkpoint, each changed znode is an object on the heap, of up to ten times its size in the log. */
const CHECKPOINT_SHARE = 1 / 128
/** The changes of two checkpoints, one in flight and the next, then take at most a third of the heap. */
const HEAP_SHARE = 1 / 64
/** Overwritten data lengthen the interval by at most this many intervals, and only on a disk with this much space. */
const OVERWRITTEN = { intervalsMax: 3, freeBytesMin: 1024 * 1024 * 1024 }
/** Covers the steps of the core between two streams to one learner. */
const AFTER_STREAM_MS = 1000

interface LogBudgetDependencies {
  readonly options: Pick<
    ResolvedPeerOptions,
    'followsTree' | 'checkpointsByDefault' | 'checkpointLogBytes' | 'historyKept'
  >
  readonly clock: Pick<Clock, 'now'>
  readonly tree: () => Pick<DataTree, 'size' | 'bytes' | 'overwrittenBytes'>
  /** In bytes. Undefined if it is not measured. */
  readonly heapLimit: () => number | undefined
  /** Of the disk. Undefined if it is not measured. */
  readonly freeBytes: () => number | undefined
}

export class LogBudget {
  hasServedChanges = false
  readonly #dependencies: LogBudgetDependencies
  #streams = 0
  #streamEndedAt = Number.NEGATIVE_INFINITY

  constructor(dependencies: LogBudgetDependencies) {
    this.#dependencies = dependencies
  }

  get checkpointBytes(): number {
    const { followsTree, checkpointsByDefault, checkpointLogBytes } = this.#dependencies.options
    if (!checkpointsByDefault) return checkpointLogBytes
    const most = Math.min(checkpointLogBytes, HEAP_SHARE * (this.#dependencies.heapLimit() ?? Number.POSITIVE_INFINITY))
    if (!followsTree?.checkpoints) return most
    return Math.min(most, Math.max(CHECKPOINT_BYTES_MIN, this.treeBytes * CHECKPOINT_SHARE))
  }

  /** The log bytes since the last checkpoint that do not count towards the next one. */
  get uncountedBytes(): number {
    const { options, tree, freeBytes } = this.#dependencies
    // A history keeps overwritten data in memory until the checkpoint.
    if (!options.checkpointsByDefault || options.historyKept || (freeBytes() ?? 0) < OVERWRITTEN.freeBytesMin) return 0
    return Math.min(tree().overwrittenBytes, OVERWRITTEN.intervalsMax * this.checkpointBytes)
  }

  /** Undefined if only the option `logBytesKept` limits the log. */
  get keptBytes(): number | undefined {
    const { options, clock } = this.#dependencies
    if (!options.followsTree?.keptLog || this.hasServedChanges) return undefined
    if (this.#streams > 0 || clock.now() - this.#streamEndedAt < AFTER_STREAM_MS) return undefined
    return Math.max(KEPT_BYTES_MIN, this.treeBytes * KEPT_SHARE)
  }

  /** A snapshot or a part of the log goes to a learner. Returns the function to call at its end. */
  streaming(): () => void {
    this.#streams++
    return () => {
      this.#streams--
      this.#streamEndedAt = this.#dependencies.clock.now()
    }
  }

  /** An estimate of the memory that the tree takes. */
  get treeBytes(): number {
    return treeBytesOf(this.#dependencies.tree())
  }
}
