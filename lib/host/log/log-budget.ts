/**
 * How much log a peer of `start()` keeps in memory, where the defaults of a disk would cost more than most trees.
 * - The kept log and the interval of checkpoints follow the size of the tree, up to those defaults.
 * - A peer that has served `changes$` keeps the log of a disk, so that its tokens resume.
 * - So does a leader while it syncs a learner. Otherwise the log after a slow snapshot would be gone, and the learner
 *   would get one snapshot after another.
 */
import type { DataTree } from '../../core/tree/data-tree.js'
import type { Clock } from '../../platform/clock.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'

const KEPT_BYTES_MIN = 8 * 1024 * 1024
/** A learner that lacks more log than this share of the tree is faster with a snapshot. */
const KEPT_SHARE = 1 / 3
const CHECKPOINT_BYTES_MIN = 512 * 1024
/** Until the next checkpoint, each changed znode is an object on the heap, of up to ten times its size in the log. */
const CHECKPOINT_SHARE = 1 / 128
/** What a znode takes beside its path and data. */
const ZNODE_BYTES = 110
/** Covers the steps of the core between two streams to one learner. */
const AFTER_STREAM_MS = 1000

interface LogBudgetDependencies {
  readonly options: Pick<ResolvedPeerOptions, 'followsTree' | 'checkpointLogBytes'>
  readonly clock: Pick<Clock, 'now'>
  readonly tree: () => Pick<DataTree, 'size' | 'bytes'>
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
    const { followsTree, checkpointLogBytes } = this.#dependencies.options
    if (!followsTree?.checkpoints) return checkpointLogBytes
    return Math.min(checkpointLogBytes, Math.max(CHECKPOINT_BYTES_MIN, this.#treeBytes * CHECKPOINT_SHARE))
  }

  /** Undefined if only the option `logBytesKept` limits the log. */
  get keptBytes(): number | undefined {
    const { options, clock } = this.#dependencies
    if (!options.followsTree?.keptLog || this.hasServedChanges) return undefined
    if (this.#streams > 0 || clock.now() - this.#streamEndedAt < AFTER_STREAM_MS) return undefined
    return Math.max(KEPT_BYTES_MIN, this.#treeBytes * KEPT_SHARE)
  }

  /** A snapshot or a part of the log goes to a learner. Returns the function to call at its end. */
  streaming(): () => void {
    this.#streams++
    return () => {
      this.#streams--
      this.#streamEndedAt = this.#dependencies.clock.now()
    }
  }

  get #treeBytes(): number {
    const { size, bytes } = this.#dependencies.tree()
    return bytes + size * ZNODE_BYTES
  }
}
