import type { Zxid } from '../zxid.js'

/** What is known of a piece without reading its states. */
export interface PieceSummary {
  /** The txn of the last state. */
  readonly last: Zxid
  /** Of that txn. */
  readonly time: number
  readonly changes: number
  /** As `historyKept.bytes` counts them. */
  readonly bytes: number
  /** Rules out most paths that the piece does not have (codec/path-filter.ts). */
  readonly filter: Uint8Array
}

/** The states that some whole txns have replaced. A history grows and shrinks by pieces. */
export interface HistoryPiece extends PieceSummary {
  /** Encoded, in the order of zxids. `statesIn` reads them. */
  readonly states: Uint8Array
}

export interface ReplacedQuery {
  readonly path: string
  /** Also what is below the path. */
  readonly recursive: boolean
  /** Only what later txns have replaced. */
  readonly after: Zxid
  /** The last of these come first. @default the first come first */
  readonly newestFirst?: boolean
}
