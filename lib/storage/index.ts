/** The entry point `vivarium/storage`, for custom storages. Exports only. */

export { piecesFor, statesIn } from '../model/codec/history-piece.ts'
export { decodeRecord as decodeProposal, recordOf as encodeProposal } from '../model/codec/record.ts'
export type { SessionId } from '../model/ids.ts'
export type { EnsembleConfig, Member, Voter, VoterSet } from '../model/members/ensemble-config.ts'
export type { DynamicConfig } from '../model/members/member-list.ts'
export type { EpochRange, Epochs, HistorySummary } from '../model/messages/log-summary.ts'
export type {
  CheckTxn,
  CloseSessionTxn,
  CreateSessionTxn,
  CreateTxn,
  DeleteTxn,
  ErrorTxn,
  MultiTxn,
  Proposal,
  ReconfigTxn,
  SetAclTxn,
  SetDataTxn,
  StepTxn,
  Txn,
} from '../model/messages/txn.ts'
export type { Digest, StateDigest } from '../model/tree/digest.ts'
export type { KeptSubtree } from '../model/tree/history-coverage.ts'
export type {
  HistoryImage,
  HistoryPiece,
  PieceSummary,
  ReplacedState,
  ReplacedZnode,
} from '../model/tree/history-piece.ts'
export type { ImageNodes, ReplicaChanges, ReplicaImage } from '../model/tree/replica-image.ts'
export type { SessionRecord } from '../model/tree/session-record.ts'
export type { LifetimeSentinel, Owner, StoredZnode, Znode } from '../model/tree/znode.ts'
export type { ZnodeData } from '../model/tree/znode-data.ts'
export { isAfter, sameZxid, type Zxid } from '../model/zxid.ts'
export { HistoryRanges } from './log-validator.ts'
export { chunksOf as snapshotChunks, SnapshotReceiver } from './snapshot-chunks.ts'
export type {
  LostHistory,
  NoteName,
  Recovered,
  SnapshotHeader,
  SnapshotInstaller,
  SnapshotReader,
  Storage,
  StorageIdentity,
  StorageSizes,
} from './storage.ts'
export type { ReplacedQuery, ZnodeHistory } from './znode-history.ts'
