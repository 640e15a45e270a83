/** The znode history of a peer in memory. */
import { piecesFor, statesIn } from '../../model/codec/history-piece.ts'
import { coverageAfter, type KeptSubtree } from '../../model/tree/history-coverage.ts'
import {
  type HistoryImage,
  type HistoryPiece,
  type ReplacedZnode,
  STORED_HISTORY_BYTES,
} from '../../model/tree/history-piece.ts'
import { isAfter, later, ZERO, type Zxid } from '../../model/zxid.ts'
import type { SnapshotHeader } from '../storage.ts'
import {
  adopted,
  type FleetHistory,
  type HistoryLimits,
  historyLimits,
  outdated,
  type ReplacedQuery,
  type ZnodeHistory,
} from '../znode-history.ts'

export class MemoryZnodeHistory implements ZnodeHistory {
  /** @internal */
  readonly keepForOthers: ZnodeHistory['keepForOthers']
  limits: HistoryLimits
  coverage: readonly KeptSubtree[]
  #since: Zxid = ZERO
  /** Of the last snapshot, which the replica gets only after the storage. */
  #installed: Zxid = ZERO
  /** In the order of zxids. */
  #pieces: HistoryPiece[] = []

  /** @param limits without them, it has no paths until `keepForOthers` */
  constructor(limits: HistoryLimits | undefined) {
    this.limits = limits ?? historyLimits({ paths: [], bytes: STORED_HISTORY_BYTES })
    this.coverage = coverageAfter([], this.limits.paths, ZERO)
    if (limits === undefined) this.keepForOthers = (kept, applied) => this.#addPaths(kept, applied)
  }

  get since(): Zxid {
    return this.#since
  }

  add(replaced: readonly HistoryPiece[], now: number): void {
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

  /** It drops no path, since a member may not have heard of all others yet. */
  #addPaths({ paths, ageMs }: FleetHistory, applied: Zxid): readonly string[] {
    const at = later(applied, this.#installed)
    if (this.coverage.length === 0) this.#since = at
    this.limits = { ...this.limits, ageMs, paths: [...new Set([...this.limits.paths, ...paths])] }
    this.coverage = coverageAfter(this.coverage, this.limits.paths, at)
    return this.limits.paths
  }

  async *pieces(after: Zxid): AsyncIterable<HistoryPiece> {
    yield* this.#pieces.filter(({ last }) => isAfter(last, after)).reverse()
  }

  async *read(query: ReplacedQuery): AsyncIterable<readonly ReplacedZnode[]> {
    for (const { states } of piecesFor(this.#pieces, query)) yield statesIn(states, query)
  }
}
