/** A summary of a log. Counters have no gaps within an epoch (Z5), so sync needs only each epoch's first and last. */
import type { VoterSet } from '../members/ensemble-config.ts'
import type { Zxid } from '../zxid.ts'

/** The first and the last counter that the log has of one epoch. */
export interface EpochRange {
  readonly epoch: number
  readonly first: number
  readonly last: number
}

/** Which zxids a log has. */
export interface HistorySummary {
  /** `previous` of the oldest entry in the log. A DIFF can start here or later. */
  readonly base: Zxid
  /** Ascending by epoch; empty for an empty log. */
  readonly ranges: readonly EpochRange[]
}

/** The epochs that a peer has accepted and begun. A storage keeps them durably. */
export interface Epochs {
  /** The highest epoch promised to a leader. */
  readonly accepted: number
  /** The epoch of the last leader whose complete log this peer has stored. 0 before the first sync (Z29). */
  readonly current: number
  /**
   * Set by `vivarium recover`: the ensemble restarts from this member's data. Only with `current` 0.
   * It stays until the peer adopts a current epoch.
   */
  readonly origin?: true
  /**
   * The voter sets whose quorums the current epoch depends on. The last one established the epoch.
   * Earlier sets precede it until the epoch is known to be established.
   * Absent on an empty disk, and in stores that earlier releases wrote.
   * With `current` 0 it records a bootstrap and holds the initial voters (core/election/first-start.ts).
   */
  readonly electorates?: readonly VoterSet[]
}

/** The voter sets before the current one, as this peer knows them at `epoch` (core/quorum/list-change.ts). */
export interface FormerVoterSets {
  readonly epoch: number
  /** Empty if the current list is in effect. */
  readonly voterSets: readonly VoterSet[]
}

/** Reads the field that the storage interface calls `electorates`. */
export function storedVoterSets(epochs: Epochs): readonly VoterSet[] | undefined {
  return epochs.electorates
}

export function withVoterSets(epochs: Epochs, voterSets: readonly VoterSet[]): Epochs {
  return { ...epochs, electorates: voterSets }
}
