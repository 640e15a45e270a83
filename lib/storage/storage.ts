/**
 * The storage interface of a peer, implemented by level/ (two LevelDB databases) and memory/ (an object).
 * - The host's log writer makes one call on the log at a time: append, truncate, saveEpochs, installSnapshot … finish.
 * - checkpoint, readHistory and readSnapshot may run beside it. A checkpoint that a snapshot overtakes changes nothing.
 * - A promise resolves when the data are synced to disk.
 * - After STORAGE_FAILED or DATA_CORRUPT the state on disk is unknown: no more writes until reopened (D2, D4).
 * - Neither side changes bytes or values after handing them over.
 * testing/compliance/storage-checks.ts tests both implementations.
 */

import type { PeerId } from '../model/ids.js'
import type { Epochs, HistorySummary } from '../model/messages/log-summary.js'
import type { Proposal } from '../model/messages/proposal.js'
import type { StateDigest } from '../model/tree/digest.js'
import type { ReplicaChanges, ReplicaImage } from '../model/tree/replica-image.js'
import type { Zxid } from '../model/zxid.js'
import type { ZnodeHistory } from './znode-history.js'

export interface StorageIdentity {
  /** Name given by the user; the peers of one ensemble share it. */
  readonly ensemble: string
  readonly peer: PeerId
  /** 32 hexadecimal digits, made with this directory. They tell a wiped disk from the one that voted before. */
  readonly incarnation: string
  /**
   * Other peers get this in place of `incarnation`. It differs in each copy of the directory.
   * Left out by a store that cannot be copied.
   */
  readonly place?: string
}

export interface Recovered {
  readonly identity: StorageIdentity
  readonly epochs: Epochs
  /** The tree at the last checkpoint. A new store has no nodes and zxid ZERO; the core adds `/` and `/zookeeper`. */
  readonly image: ReplicaImage
  /** The log after the checkpoint, verified but not applied: some entries may never have been committed. */
  readonly suffix: readonly Proposal[]
  readonly history: HistorySummary
  /**
   * Set when acknowledged data are lost. The store is empty then, and counts once the leader has filled it.
   * See beginRepair.
   */
  readonly damage?: { readonly reason: string } | undefined
  /** History that was found unreadable while opening. `history` describes what is left. */
  readonly lostHistory?: LostHistory | undefined
  /** Warnings for the operator, to be logged. No data are lost. */
  readonly warnings?: readonly string[]
}

/**
 * Unreadable history from before the checkpoint. It is dropped with all history before it, as if by retention.
 * The tree contains the result of these entries, so nothing acknowledged is lost.
 * A reader that asks for them gets HISTORY_PURGED.
 */
export interface LostHistory {
  /** The zxid after which the remaining log begins. */
  readonly base: Zxid
  readonly reason: string
}

/** `members`: the member list and the addresses that a peer has heard of. `join`: how it becomes a member. */
export const noteNames = ['members', 'join'] as const
export type NoteName = (typeof noteNames)[number]

export interface Storage {
  /**
   * Called once, before every call but those on notes.
   * Rejects with DATA_DIR_LOCKED, DATA_TOO_NEW, DATA_CORRUPT or STORAGE_FAILED.
   * Rejects with ENSEMBLE_MISMATCH when the data belong to another ensemble or peer than the options say.
   */
  open(): Promise<Recovered>
  /**
   * Called after `open` has rejected with DATA_CORRUPT, or after its image has proved false. For a member of several
   * peers: the others have the data.
   * - Sets the damaged data aside, and begins with an empty log and tree. The epochs are kept.
   * - Marks the store as damaged. The mark and the data set aside outlast restarts, until endRepair.
   * - Rejects with DATA_CORRUPT, and changes nothing, when identity or epochs are in doubt.
   * A store without this method cannot be repaired.
   */
  beginRepair?(damage: unknown): Promise<Recovered>
  /**
   * Called when the leader's history and epoch are durable here. Removes the mark, then the data set aside.
   * One of the calls on the log.
   */
  endRepair?(): Promise<void>
  /**
   * Appends one group commit. The first entry's `previous` is the last entry's zxid, or the chain base.
   * Rejects a group that would leave a gap.
   */
  append(proposals: readonly Proposal[]): Promise<void>
  /** Drops every entry after `after`, which is in the log or is the chain base. */
  truncate(after: Zxid): Promise<void>
  /** Rejects epochs below the saved ones, and a current epoch above the accepted one. */
  saveEpochs(epochs: Epochs): Promise<void>
  /**
   * Brings the tree on disk to `changes.zxid`. Resolves with the log's new base.
   * Rejects a zxid that the log has not reached.
   */
  checkpoint(changes: ReplicaChanges): Promise<{ readonly base: Zxid }>
  /**
   * Durable entries after `after`, in batches of at most 1000 entries and 256 KiB. A larger entry comes alone.
   * - An append during the read may be seen or not.
   * - Never a gap. The read fails with HISTORY_PURGED if `after`, or the last entry read, is below the base.
   * - It fails with HISTORY_CONFLICT if that entry was cut away and replaced by another branch.
   * - It ends if that entry was cut away and nothing follows.
   */
  readHistory(after: Zxid): AsyncIterable<readonly Proposal[]>
  /** Calls `listener` when a reader meets unreadable history, before that reader gets HISTORY_PURGED. */
  onHistoryLost?(listener: (lost: LostHistory) => void): void
  /**
   * The last checkpoint, frozen while it is read. Without one: zxid ZERO and no chunks.
   * The reader must be closed, even if it was not read to the end.
   */
  readSnapshot(): Promise<SnapshotReader>
  /** Receives a snapshot beside the present tree. `finish` switches to it atomically. */
  installSnapshot(snapshot: SnapshotHeader): Promise<SnapshotInstaller>
  /** The text that `saveNote` has saved last under this name, if any. Rejects with DATA_CORRUPT or STORAGE_FAILED. */
  readNote?(name: NoteName): Promise<string | undefined>
  /**
   * Replaces a small text beside the data, atomically. One call for each name is under way at a time.
   * Both calls on notes also work before `open`. Notes outlast `beginRepair`.
   * Without notes, a peer that restarts knows only the members of its log and its options.
   */
  saveNote?(name: NoteName, text: string): Promise<void>
  /** Past states of znodes, once the store is open. Left out by a store that was not asked to keep them. */
  readonly znodeHistory?: ZnodeHistory | undefined
  /** Bytes appended to the log since the last checkpoint. The host asks for a checkpoint by this number. */
  logBytesSinceCheckpoint(): number
  /** Free bytes on the volume of the data, for `diskFreeBytesMin`. Left out by a store that has no disk. */
  freeBytes?(): Promise<number>
  /** Size in bytes of the volume of the data, for the default of `diskFreeBytesMin`. */
  volumeBytes?(): Promise<number>
  /** Bytes that tree and log take on disk. Left out by a store that has no disk. */
  sizes?(): Promise<StorageSizes>
  /** Waits for calls in progress. Idempotent. Every later call fails with CLOSED. */
  close(): Promise<void>
}

export interface StorageSizes {
  readonly tree: number
  readonly log: number
}

export interface SnapshotHeader {
  readonly zxid: Zxid
  readonly time: number
  readonly digest: StateDigest
}

export interface SnapshotReader extends SnapshotHeader {
  /** Chunks of at most 256 KiB (docs/format.md). Every implementation and every read gives the same ones. */
  readonly chunks: AsyncIterable<Uint8Array>
  close(): Promise<void>
}

export interface SnapshotInstaller {
  write(chunk: Uint8Array): Promise<void>
  /**
   * Switches tree and log to the snapshot. The log is then empty, with base `zxid`.
   * Resolves with the whole new tree, read back from disk.
   */
  finish(): Promise<ReplicaImage>
  /** Leaves the store as it was. */
  abort(): Promise<void>
}
