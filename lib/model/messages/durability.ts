/** What a peer tells a client about a crash of all members: which writes would survive one, and which have not. */
import { isAfter, MAX_EPOCH, type Zxid } from '../zxid.ts'

/** A restore or a recovery that may have lost writes. */
export interface LossyRestore {
  /** The last zxid that it is known to have kept. */
  readonly kept: Zxid
  /** The first epoch after it. */
  readonly epoch: number
  /** In ms since 1970. Absent if the restore is only inferred, as from a record of release 0.4. */
  readonly at?: number | undefined
  /** It lacks writes that the store had confirmed, because the backup was damaged or outdated. */
  readonly lacksStored?: boolean | undefined
  /** The answers of all members had waited for the store, so only writes that do not wait may be lost. */
  readonly hasWaited?: boolean | undefined
}

/** A record lists this many. The oldest entry stands for all earlier ones. */
export const LOSSES_MAX = 16

export interface DurabilityReport {
  readonly keptIn: 'disks' | 'store' | 'memory'
  /** Of the last txn that the peer had applied. */
  readonly epoch: number
  /** Oldest first. */
  readonly losses: readonly LossyRestore[]
  /** Absent without a store. */
  readonly store?: StoreReport | undefined
}

export interface StoreReport {
  /** A restore would keep all that outlives the sessions up to this zxid. */
  readonly stored: Zxid
  /** Of the znode of the member list. A recovery changes it, so a write that checks it cannot cross one. */
  readonly listVersion: number
  /** An answer has waited long for the store. */
  readonly isLate?: boolean | undefined
  /** The peer's first warning about its store. */
  readonly warning?: string | undefined
}

/**
 * The one rule for streams, tokens, recipes and `durable()`: a client that goes from one epoch to a later one meets
 * every loss between them. What it has seen does not matter, because the lost writes may have come after that.
 */
export function lossesBetween(losses: readonly LossyRestore[], from: number, to = MAX_EPOCH): readonly LossyRestore[] {
  return losses.filter(({ epoch }) => from < epoch && epoch <= to)
}

/** Whether a later loss may have taken this very txn. */
export function mayBeLost(zxid: Zxid, losses: readonly LossyRestore[]): boolean {
  return lossesBetween(losses, zxid.epoch).some(({ kept }) => isAfter(zxid, kept))
}

/** The losses that streams report. Without a store, a peer cannot tell which of its recoveries have lost writes. */
export function recordedLosses({ store, losses }: DurabilityReport): readonly LossyRestore[] {
  return store === undefined ? [] : losses
}

/** Whether a crash of all members would keep a zxid that is not lost yet. */
export function isDurable(zxid: Zxid, { keptIn, store }: DurabilityReport): boolean {
  return keptIn === 'disks' || (store !== undefined && !isAfter(zxid, store.stored))
}
