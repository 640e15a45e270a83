/**
 * Decides how much log from before the checkpoint is kept, for lagging peers and for change feeds.
 * - The first limit that is reached decides.
 * - Log after the checkpoint is never deleted (Z20).
 * - A reader pins the log that it has not read yet, up to `logPinnedBytesMax`.
 * - A reader that is too slow gets HISTORY_PURGED, never a gap.
 */
import { ZooKeeperError } from '../model/errors.ts'
import { chosen, type NumberOptions, type WithDefaults } from '../model/option-types.ts'
import { formatZxid, isAfter, type Zxid } from '../model/zxid.ts'

const MIB = 1024 * 1024
const TEN_YEARS_MS = 10 * 365 * 86_400_000

export const retentionNumbers = {
  /**
   * Bytes of log kept from before the checkpoint. Under `start()` without a disk, the default follows the size of the
   * tree, from 8 MiB. @default 64 MiB
   */
  logBytesKept: { min: 0, max: 1024 * 1024 * MIB, byDefault: 64 * MIB },
  /** Entries of log kept from before the checkpoint. @default all that the bytes allow */
  logEntriesKept: { min: 0, max: 1_000_000_000, byDefault: 1_000_000_000 },
  /**
   * Maximum age of these entries in ms, measured from the checkpoint's last txn by the leaders' clocks.
   * @default 10 years
   */
  logAgeMsKept: { min: 0, max: TEN_YEARS_MS, byDefault: TEN_YEARS_MS },
  /** Bytes that slow readers may pin beyond `logBytesKept`. @default 256 MiB */
  logPinnedBytesMax: { min: 0, max: 1024 * 1024 * MIB, byDefault: 256 * MIB },
} as const

/** The options of `Peer.open` for how much of the log stays. */
export type LogRetention = NumberOptions<typeof retentionNumbers>
export type ResolvedRetention = WithDefaults<LogRetention>

export function resolveRetention(given: LogRetention): ResolvedRetention {
  return chosen(retentionNumbers, given)
}

/** Whether the oldest segment, given by its last entry, may be deleted. `kept` is the log up to the checkpoint. */
export function mayPurge(
  segment: { readonly last: Zxid; readonly time: number },
  kept: { readonly bytes: number; readonly entries: number },
  checkpointTime: number,
  retention: ResolvedRetention,
  pins: HistoryPins,
): boolean {
  const { logBytesKept, logEntriesKept, logAgeMsKept, logPinnedBytesMax } = retention
  const wanted =
    kept.bytes <= logBytesKept && kept.entries <= logEntriesKept && checkpointTime - segment.time <= logAgeMsKept
  if (wanted) return false
  return kept.bytes > logBytesKept + logPinnedBytesMax || !pins.holdBack(segment.last)
}

/** The position of each active reader. A reader needs the entries after its position. */
export class HistoryPins {
  readonly #pins = new Set<{ at: Zxid }>()

  /** Pins the entries after `at` until `release`. */
  pin(at: Zxid): { at: Zxid } {
    const pin = { at }
    this.#pins.add(pin)
    return pin
  }

  release(pin: { at: Zxid }): void {
    this.#pins.delete(pin)
  }

  /** Whether a reader still needs an entry up to `last`. */
  holdBack(last: Zxid): boolean {
    for (const { at } of this.#pins) if (isAfter(last, at)) return true
    return false
  }
}

/** Throws HISTORY_PURGED unless a log that begins at `base` has all entries after `after`. */
export function requireRetained(base: Zxid, after: Zxid): void {
  if (!isAfter(base, after)) return
  const why = `history after ${formatZxid(after)} is gone: the log begins at ${formatZxid(base)}`
  throw new ZooKeeperError('HISTORY_PURGED', why)
}
