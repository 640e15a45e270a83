/**
 * A summary of a log. Counters have no gaps within an epoch (Z5), so sync needs only the first and last of each epoch.
 */
import type { Electorate } from '../members/ensemble-config.js'
import type { Zxid } from '../zxid.js'

export interface EpochRange {
  readonly epoch: number
  readonly first: number
  readonly last: number
}

export interface HistorySummary {
  /** `previous` of the oldest entry in the log. A DIFF can start here or later. */
  readonly base: Zxid
  /** Ascending by epoch; empty for an empty log. */
  readonly ranges: readonly EpochRange[]
}

export interface Epochs {
  /** The highest epoch promised to a leader. */
  readonly accepted: number
  /** The epoch of the last leader whose complete history this peer has stored. 0 for a fresh disk (Z29). */
  readonly current: number
  /**
   * Set by `vivarium recover`: the ensemble begins anew with the data of this member. Only with `current` 0.
   * It stays until the peer adopts a current epoch.
   */
  readonly origin?: true
  /**
   * The electorates whose quorums the current epoch rests on. The last one is the member list that established the
   * epoch.
   * Former lists precede it until the epoch is known to be established.
   * Absent on a fresh disk, and in stores that earlier releases wrote.
   * With `current` 0 it marks a first start and holds the voters of that start (core/election/bootstrap.ts).
   */
  readonly electorates?: readonly Electorate[]
}

/** The member lists before the present one, as this peer knows them at `epoch` (core/quorum/list-change.ts). */
export interface FormerLists {
  readonly epoch: number
  /** Empty: the present list is in effect. */
  readonly electorates: readonly Electorate[]
}
