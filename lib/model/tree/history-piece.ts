import type { SessionId } from '../ids.ts'
import type { Zxid } from '../zxid.ts'
import type { KeptSubtree } from './history-coverage.ts'
import type { Znode } from './znode.ts'

/** The most history in a store, as `historyKept.bytes` counts it. Each base repeats it. */
export const STORED_HISTORY_BYTES = 8 * 1024 * 1024

/** A znode without the counters of its children. */
export type ReplacedState = Omit<Znode, 'pzxid' | 'cversion'>

/** A state that a znode had until a txn replaced it. */
export interface ReplacedZnode {
  readonly path: string
  /** Undefined if the txn created the znode. */
  readonly before: ReplacedState | undefined
  /** `zxid`, `time` and `session` are those of the replacing txn. */
  readonly zxid: Zxid
  readonly time: number
  readonly session: SessionId
  /** The author of that session, if it has one. */
  readonly author?: string | undefined
}

/** The metadata of a piece, available without decoding its states. */
export interface PieceSummary {
  /** The txn of the last state. */
  readonly last: Zxid
  /** The time of that txn. */
  readonly time: number
  readonly changes: number
  /** As `historyKept.bytes` counts them. */
  readonly bytes: number
  /** Rules out most paths that the piece does not have (codec/path-filter.ts). */
  readonly filter: Uint8Array
}

/** The states that a run of whole txns replaced. The znode history grows and shrinks by pieces. */
export interface HistoryPiece extends PieceSummary {
  /** Encoded, in the order of zxids. `statesIn` reads them. */
  readonly states: Uint8Array
}

/** A znode history that travels with a snapshot or a backup. It is complete from `since` to the zxid of that tree. */
export interface HistoryImage {
  readonly since: Zxid
  readonly coverage: readonly KeptSubtree[]
  /** In the order of zxids. */
  readonly pieces: readonly HistoryPiece[]
}

/** Selects the past states that `ZnodeHistory.read` returns. */
export interface ReplacedQuery {
  readonly path: string
  /** Includes the descendants of the path. */
  readonly recursive: boolean
  /** Only states that were replaced after this zxid. */
  readonly after: Zxid
  /** @default false: oldest first */
  readonly newestFirst?: boolean
}
