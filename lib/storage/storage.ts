/**
 * The storage interface of a peer, implemented by level/ (two LevelDB databases) and memory/ (an object).
 * - The host's log writer makes one call on the log at a time: append, truncate, saveEpochs, installSnapshot … finish.
 * - checkpoint, readHistory and readSnapshot may run concurrently. A checkpoint that a snapshot overtakes is a no-op.
 * - A promise resolves when the data are synced to disk. markCommitted has none, and reaches the disk later.
 * - After STORAGE_FAILED or DATA_CORRUPT the state on disk is unknown: no more writes until reopened (D2, D4).
 * - Neither side changes bytes or values after handing them over.
 * `vivarium/testing/compliance` checks an implementation against this contract.
 */

import type { PeerId } from '../model/ids.ts'
import { invariant } from '../model/invariant.ts'
import type { Epochs, HistorySummary } from '../model/messages/log-summary.ts'
import type { Proposal } from '../model/messages/txn.ts'
import type { StateDigest } from '../model/tree/digest.ts'
import type { HistoryImage } from '../model/tree/history-piece.ts'
import type { ReplicaChanges, ReplicaImage } from '../model/tree/replica-image.ts'
import { formatZxid, isAfter, sameZxid, type Zxid } from '../model/zxid.ts'
import type { ZnodeHistory } from './znode-history.ts'

/** The ensemble and the peer to which a storage belongs. */
export interface StorageIdentity {
  /** Name given by the user; the peers of one ensemble share it. */
  readonly ensemble: string
  readonly peer: PeerId
  /** 32 hexadecimal digits, created with this directory. They distinguish a wiped disk from its predecessor. */
  readonly incarnation: string
  /**
   * The directory id, which other peers get instead of `incarnation`. It differs in each copy of the directory.
   * A store that cannot be copied omits it.
   */
  readonly place?: string
}

/** What a storage finds when it opens. */
export interface Recovered {
  readonly identity: StorageIdentity
  readonly epochs: Epochs
  /** The tree at the last checkpoint. A new store has no nodes and zxid ZERO; the core adds `/` and `/zookeeper`. */
  readonly image: ReplicaImage
  /** The log after the checkpoint, verified but not applied. Entries after `committed` may be uncommitted. */
  readonly suffix: readonly Proposal[]
  /** The last zxid of `markCommitted` that is durable. The peer ignores one that is not an entry of `suffix`. */
  readonly committed?: Zxid | undefined
  readonly history: HistorySummary
  /**
   * Set when acknowledged data are lost. The store is then empty, and the peer counts in quorums only after it has
   * synced with the leader. See beginRepair.
   */
  readonly damage?: { readonly reason: string } | undefined
  /**
   * The files are a copy, so they may lack what this peer has acknowledged since. It counts in quorums after it has
   * synced, or with all other voters. That ends with `endRepair`, or when a later current epoch is saved.
   */
  readonly isCopy?: boolean | undefined
  /** Old log that was found unreadable while opening. `history` describes what is left. */
  readonly lostHistory?: LostHistory | undefined
  /**
   * A few bytes that name the exclusive lock which this store holds until `close`. The peer ends at once the sessions
   * that embedded clients had under the same id. So two stores that can be open at once must never have equal ids: not
   * a copy of the data, and not on another machine. Without it, those sessions expire after their timeout.
   */
  readonly lockId?: Uint8Array | undefined
  /** Warnings for the operator, to be logged. No data are lost. */
  readonly warnings?: readonly string[]
}

/**
 * Unreadable log from before the checkpoint. It is dropped with all log before it, as if by retention.
 * The tree contains the result of these entries, so nothing acknowledged is lost.
 * A reader that requests them gets HISTORY_PURGED.
 */
export interface LostHistory {
  /** The zxid after which the remaining log begins. */
  readonly base: Zxid
  readonly reason: string
}

/** The metadata files. `members`: the member list and the known addresses. `join`: the state of the peer's join. */
export const noteNames = ['members', 'join'] as const
/** The name of a small document that a storage keeps beside the log. */
export type NoteName = (typeof noteNames)[number]

/** The disk of a peer: its log, its checkpoint and its epochs. */
export interface Storage {
  /**
   * Called once, before every other call except `readNote` and `saveNote`.
   * Rejects with DATA_DIR_LOCKED, DATA_TOO_NEW, DATA_CORRUPT or STORAGE_FAILED.
   * Rejects with ENSEMBLE_MISMATCH when the data belong to another ensemble or peer than the options say.
   */
  open(): Promise<Recovered>
  /**
   * Called after `open` has rejected with DATA_CORRUPT, or after its image has failed verification. Only for a member
   * of an ensemble, whose other peers have the data.
   * - Sets the damaged data aside, and begins with an empty log and tree. The epochs are kept.
   * - Flags the store as damaged. The flag and the data set aside survive restarts, until endRepair.
   * - Rejects with DATA_CORRUPT, and changes nothing, when identity or epochs are in doubt.
   * A store without this method cannot be repaired.
   */
  beginRepair?(damage: unknown): Promise<Recovered>
  /**
   * Called when the leader's log and epoch are durable here. Removes the flag, then the data set aside.
   * It is serialized with the calls on the log.
   */
  endRepair?(): Promise<void>
  /**
   * Appends one group commit. The first entry's `previous` is the last entry's zxid, or the chain base.
   * Rejects a group that would leave a gap.
   */
  append(proposals: readonly Proposal[]): Promise<void>
  /** Drops every entry after `after`, which is in the log or is the chain base. */
  truncate(after: Zxid): Promise<void>
  /**
   * The log is committed up to `zxid`, which is durable in this store. `open` returns it as `committed`: the last one
   * after `close`, and a recent one after a crash, also if no other call has followed.
   * - It is called about once per group commit, also while other calls run. So it must not wait for the disk.
   * - It never throws. A closed store ignores it, and a failure to write it fails the next call.
   * Without it, a peer that restarts knows only its checkpoint to be committed, until it has a leader.
   */
  markCommitted?(zxid: Zxid): void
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
   * - It fails with HISTORY_CONFLICT if that entry was truncated and replaced by another branch.
   * - It ends if that entry was truncated and nothing follows.
   */
  readHistory(after: Zxid): AsyncIterable<readonly Proposal[]>
  /** Calls `listener` when a reader meets unreadable log, before that reader gets HISTORY_PURGED. */
  onHistoryLost?(listener: (lost: LostHistory) => void): void
  /**
   * The last checkpoint, frozen while it is read. Without one: zxid ZERO and no chunks.
   * The reader must be closed, even if it was not read to the end.
   */
  readSnapshot(): Promise<SnapshotReader>
  /** Receives a snapshot beside the current tree. `finish` switches to it atomically. */
  installSnapshot(snapshot: SnapshotHeader): Promise<SnapshotInstaller>
  /** The text that `saveNote` has saved last under this name, if any. Rejects with DATA_CORRUPT or STORAGE_FAILED. */
  readNote?(name: NoteName): Promise<string | undefined>
  /**
   * Atomically replaces a small metadata text beside the data. At most one call per name is in flight.
   * `readNote` and `saveNote` also work before `open`. The texts survive `beginRepair`.
   * Without them, a peer that restarts knows only the members of its log and its options.
   */
  saveNote?(name: NoteName, text: string): Promise<void>
  /** The znode history, once the store is open. Undefined unless the store is configured to keep it. */
  readonly znodeHistory?: ZnodeHistory | undefined
  /** Bytes appended to the log since the last checkpoint. The host uses this number to schedule checkpoints. */
  logBytesSinceCheckpoint(): number
  /** Free bytes on the volume of the data, for `diskFreeBytesMin`. Left out by a store that has no disk. */
  freeBytes?(): Promise<number>
  /** Size in bytes of the volume of the data, for the default of `diskFreeBytesMin`. */
  volumeBytes?(): Promise<number>
  /**
   * Called once a second while the disk is low, and once after that.
   * The storage frees what it can, in the background. Never throws.
   */
  reclaimSpace?(): void
  /** Bytes that tree and log take on disk. Left out by a store that has no disk. */
  sizes?(): Promise<StorageSizes>
  /** Waits for calls in progress. Idempotent. Every later call fails with CLOSED. */
  close(): Promise<void>
}

/** A storage in a directory. It is no part of the public interface. */
export interface WatchedStorage extends Storage {
  /**
   * Says which file was deleted, moved or replaced while the store is open. Rejects if it cannot tell.
   * - A store whose files were replaced fails all later calls, because the new files may belong to another peer.
   * - Once the store has failed, the files stay missing.
   * @param files `log` is cheaper, and may miss all but the file of the next append
   */
  findMissing(files: 'log' | 'all'): Promise<string | undefined>
}

/** The bytes that a storage takes on disk. */
export interface StorageSizes {
  readonly tree: number
  readonly log: number
}

/** The zxid, the time and the digest of a snapshot. */
export interface SnapshotHeader {
  readonly zxid: Zxid
  readonly time: number
  readonly digest: StateDigest
}

/** A snapshot for another peer, as chunks of bytes. */
export interface SnapshotReader extends SnapshotHeader {
  /** Chunks of at most 256 KiB (docs/internals/format.md). Every implementation and every read gives the same ones. */
  readonly chunks: AsyncIterable<Uint8Array>
  close(): Promise<void>
}

/** Receives the chunks of a leader's snapshot, and then replaces the stored state. */
export interface SnapshotInstaller {
  write(chunk: Uint8Array): Promise<void>
  /**
   * Switches tree and log to the snapshot. The log is then empty, with base `zxid`.
   * Resolves with the whole new tree, read back from disk.
   * @param history replaces the znode history. A storage that ignores it begins an empty one.
   */
  finish(history?: HistoryImage): Promise<ReplicaImage>
  /** Leaves the store as it was. */
  abort(): Promise<void>
}

/** Access to a peer's data directory, or its substitute, before the peer has an id and can open a store there. */
export interface DataLocation {
  /** True if the data are lost when the process ends. */
  readonly volatile: boolean
  /** Locks out other processes until `release`. Resolves with the identity of the data, if there are any. */
  take(): Promise<StorageIdentity | undefined>
  /** Idempotent. */
  release(): Promise<void>
  /** Whether restored data of this ensemble have arrived since `take`. The next `take` resolves with them. */
  hasRestored?(): Promise<boolean>
  readNote(name: NoteName): Promise<string | undefined>
  saveNote(name: NoteName, text: string): Promise<void>
  /**
   * Moves data and metadata files out of the way, which leaves an empty location.
   * @param keep they may hold writes that exist nowhere else, so no later call deletes them
   */
  setAside(keep?: boolean): Promise<void>
  /** Atomically gives the data another peer id. Only for data that have never voted. */
  renumber(peer: PeerId): Promise<void>
  /** A store to open after `release`. In an empty location it gets this incarnation, or else a random one. */
  storage(peer: PeerId, incarnation?: string): Storage
}

// Argument checks for implementations. A violation is a bug of the caller, never a fault of the disk.

/** Z14: no gap enters a log. */
export function requireChained(last: Zxid, proposals: readonly Proposal[]): void {
  invariant(proposals.length > 0, 'append of no entries')
  let before = last
  for (const { previous, zxid } of proposals) {
    if (!sameZxid(previous, before) || !isAfter(zxid, before))
      invariant(
        false,
        `Z14: ${formatZxid(zxid)} follows ${formatZxid(previous)}, but the log ends at ${formatZxid(before)}`,
      )
    before = zxid
  }
}

/** Z20, Z30: entries that a checkpoint covers are never truncated. */
export function requireNotBeforeCheckpoint(checkpoint: Zxid, cut: Zxid): void {
  invariant(
    !isAfter(checkpoint, cut),
    `truncating at ${formatZxid(cut)}, before the checkpoint at ${formatZxid(checkpoint)}`,
  )
}

/** Z3: epochs never decrease, and the current epoch never exceeds the accepted one. */
export function requireRising(before: Epochs, next: Epochs): void {
  invariant(
    next.accepted >= before.accepted && next.current >= before.current && next.current <= next.accepted,
    `Z3: epochs go from accepted ${before.accepted}, current ${before.current} to accepted ${next.accepted}, current ${next.current}`,
  )
}
