/** The znode history of a peer in memory. */
import { piecesFor, statesIn } from '../../model/codec/history-piece.ts'
import { coverageAfter, type KeptSubtree } from '../../model/tree/history-coverage.ts'
import type { HistoryImage, HistoryPiece, ReplacedZnode } from '../../model/tree/history-piece.ts'
import { isAfter, later, ZERO, type Zxid } from '../../model/zxid.ts'
import type { SnapshotHeader } from '../storage.ts'
import {
  adopted,
  type HistoryLimits,
  limitsWithOthers,
  NO_HISTORY,
  outdated,
  type ReplacedQuery,
  type ZnodeHistory,
} from '../znode-history.ts'

export class MemoryZnodeHistory implements ZnodeHistory {
  /** @internal */
  readonly isForOthers: boolean
  /** @internal */
  readonly keepForOthers: ZnodeHistory['keepForOthers']
  limits: HistoryLimits
  coverage: readonly KeptSubtree[]
  #since: Zxid = ZERO
  /** Of the last snapshot, which the replica gets only after the storage. */
  #installed: Zxid = ZERO
  /** In the order of zxids. */
  #pieces: HistoryPiece[] = []

  constructor(own: HistoryLimits | undefined, keepsForOthers = false) {
    this.isForOthers = own === undefined
    this.limits = limitsWithOthers(own, NO_HISTORY)
    this.coverage = coverageAfter([], this.limits.paths, ZERO)
    if (!keepsForOthers) return
    this.keepForOthers = (kept, applied) => {
      this.limits = limitsWithOthers(own, kept)
      this.coverage = coverageAfter(this.coverage, this.limits.paths, later(applied, this.#installed))
      if (this.coverage.length === 0) this.#pieces = []
    }
  }

  get since(): Zxid {
    return this.#since
  }

  add(replaced: readonly HistoryPiece[], now: number): void {
    if (this.coverage.length === 0) return
    this.#pieces = this.#pieces.concat(replaced)
    const gone = this.#pieces.splice(0, outdated(this.#pieces, this.limits, now))
    this.#since = gone.at(-1)?.last ?? this.#since
  }

  /** A snapshot has replaced the tree. */
  restart(snapshot: SnapshotHeader, image: HistoryImage | undefined): void {
    const { since, coverage, pieces } = adopted(image, this.limits, snapshot)
    this.#installed = snapshot.zxid
    this.#since = since
    this.coverage = coverage
    this.#pieces = coverage.length === 0 ? [] : [...pieces]
  }

  async *pieces(after: Zxid): AsyncIterable<HistoryPiece> {
    yield* this.#pieces.filter(({ last }) => isAfter(last, after)).reverse()
  }

  async *read(query: ReplacedQuery): AsyncIterable<readonly ReplacedZnode[]> {
    for (const { states } of piecesFor(this.#pieces, query)) yield statesIn(states, query)
  }
}
