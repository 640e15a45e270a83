/**
 * Keeps a data directory near the size of its data: deletes stale keys, packs the tree, and compacts the databases.
 * - No step changes what the store holds, so a run can end after any step. The next run finds what is left.
 * - The log does not wait for the tree, whose runs can be long.
 * - After a failure, the next call on the store fails.
 */
import { clearDiscarded } from './directory/damaged-data.ts'
import type { Components } from './level-components.ts'
import { type CleaningRun, Compactor } from './leveldb/compactor.ts'
import { clearSlowly } from './leveldb/database.ts'
import type { FailStop } from './leveldb/fail-stop.ts'
import { journalRange } from './leveldb/keys.ts'

const COMPACT_BYTES = 32 * 1024 * 1024
/** Packing writes before a compaction frees anything. It may take this share of the spare space in between. */
const PACKING_SHARE = 1 / 4

interface CleanerDependencies {
  readonly components: Components
  readonly failStop: FailStop
  readonly withTreeLock: CleaningRun['exclusively']
  readonly isOpen: () => boolean
  readonly isReceiving: () => boolean
  readonly compactBytes: number | undefined
}

type Part = 'log' | 'tree'

export class Cleaner {
  readonly #dependencies: CleanerDependencies
  readonly #log: Compactor
  readonly #tree: Compactor
  readonly #journal: Compactor
  #history: Compactor | undefined
  readonly #lastRuns = { log: Promise.resolve(), tree: Promise.resolve() }
  /** The parts with a run that has not begun, and whether it is for a low disk. */
  readonly #waiting = new Map<Part, boolean>()

  constructor(dependencies: CleanerDependencies) {
    const { components, compactBytes = COMPACT_BYTES } = dependencies
    this.#dependencies = dependencies
    this.#log = new Compactor(components.directory.log, compactBytes)
    this.#tree = new Compactor(components.treeDatabase, compactBytes / 2)
    this.#journal = new Compactor(components.treeDatabase, compactBytes)
  }

  /** Cleans in the background, after the previous run. */
  request(isLow = false): void {
    for (const part of ['log', 'tree'] as const) {
      const waiting = this.#waiting.get(part)
      this.#waiting.set(part, waiting || isLow)
      if (waiting === undefined) this.#lastRuns[part] = this.#lastRuns[part].then(() => this.#run(part))
    }
  }

  async settled(): Promise<void> {
    await Promise.all(Object.values(this.#lastRuns))
  }

  /** Removes aborted snapshots and replaced trees, so that the disk holds two trees at most. */
  async prepareForSnapshot(): Promise<void> {
    const { treeDatabase, tree } = this.#dependencies.components
    await this.#lastRuns.tree
    await clearSlowly(treeDatabase, tree.staleRanges(), () => false)
    await this.#tree.compact(tree.staleRanges(), {
      isLow: false,
      stopped: this.#stopped,
      exclusively: this.#dependencies.withTreeLock,
    })
  }

  readonly #stopped = (): boolean => !this.#dependencies.isOpen() || this.#dependencies.failStop.failed

  async #run(part: Part): Promise<void> {
    const isLow = this.#waiting.get(part)!
    this.#waiting.delete(part)
    if (this.#stopped()) return
    try {
      await (part === 'log' ? this.#cleanLog(isLow) : this.#cleanTree(isLow))
    } catch (error) {
      this.#dependencies.failStop.fail('clearing stale data', error)
    }
  }

  async #cleanLog(isLow: boolean): Promise<void> {
    const { directory, log } = this.#dependencies.components
    await clearDiscarded(directory.location)
    const purged = await log.clearStale(this.#stopped)
    await this.#log.compact([purged], { isLow, stopped: this.#stopped, exclusively: step => step() })
    await directory.log.trimDiagnostics()
  }

  async #cleanTree(isLow: boolean): Promise<void> {
    const { components, isReceiving, withTreeLock: exclusively, compactBytes = COMPACT_BYTES } = this.#dependencies
    const { treeDatabase, tree, znodeHistory } = components
    // A reader keeps its files, so cleaning beside it first takes space. A low disk has none to spare.
    const stopped = () => this.#stopped() || isReceiving() || (isLow && tree.hasReaders)
    if (stopped()) return
    if (tree.hasUnusedFiles) {
      tree.hasUnusedFiles = false
      await exclusively(() => this.#tree.deleteUnusedFiles())
    }
    await clearSlowly(treeDatabase, tree.staleRanges(), stopped)
    // Packing can last for many checkpoints, and each leaves its journal behind.
    const packStep = async (step: () => Promise<void>) => {
      await exclusively(step)
      await this.#journal.compact([journalRange], { isLow, stopped, exclusively })
    }
    for (let more = true; more && !stopped();) {
      const bytesMax = (await this.#tree.spareBytes({ liveBytes: tree.liveBytes })) * PACKING_SHARE
      more = bytesMax > 0 && !(await tree.pack(packStep, stopped, { bytesMax, isLow }))
      await this.#tree.compact(tree.sizedRanges(), { isLow: isLow || more, stopped, exclusively })
    }
    if (znodeHistory?.index) this.#history ??= new Compactor(znodeHistory.index, compactBytes / 8)
    await this.#history?.compact(znodeHistory!.sizedRanges(), { isLow, stopped, exclusively })
    for (const database of [treeDatabase, znodeHistory?.index]) await database?.trimDiagnostics()
  }
}
