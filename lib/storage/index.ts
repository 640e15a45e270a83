/** The entry point `vivarium/storage`, for custom storages. Exports only. */

export { piecesFor, statesIn } from '../model/codec/history-piece.js'
export { decodeRecord as decodeProposal, recordOf as encodeProposal } from '../model/codec/record.js'
export type { Epochs, HistorySummary } from '../model/messages/log-summary.js'
export type { Proposal } from '../model/messages/txn.js'
export type { HistoryPiece, ReplacedZnode } from '../model/tree/history-piece.js'
export type { ReplicaChanges, ReplicaImage } from '../model/tree/replica-image.js'
export { isAfter, sameZxid, type Zxid } from '../model/zxid.js'
export { HistoryRanges } from './log-validator.js'
export { chunksOf as snapshotChunks, SnapshotReceiver } from './memory/memory-snapshot.js'
export type {
  NoteName,
  Recovered,
  SnapshotHeader,
  SnapshotInstaller,
  SnapshotReader,
  Storage,
  StorageIdentity,
} from './storage.js'
export type { ReplacedQuery, ZnodeHistory } from './znode-history.js'
