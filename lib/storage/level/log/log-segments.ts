/**
 * Tracks the size of the log in segments of about SEGMENT_BYTES.
 * Retention can then delete the oldest segments without reading them, and without an object per group.
 * Segments exist only in memory. The scan of the log rebuilds them when the store opens.
 */
import type { ProposalHeader } from '../../../model/messages/txn.ts'
import { isAfter, isAtMost, type Zxid } from '../../../model/zxid.ts'
import { type HistoryPins, mayPurge, type ResolvedRetention } from '../../log-retention.ts'

const SEGMENT_BYTES = 1024 * 1024
const SEGMENT_ENTRIES = 1000

interface Segment {
  /** The zxid before the segment's first entry. */
  readonly before: Zxid
  last: Zxid
  /** The last entry's time, as its leader stamped it. */
  time: number
  bytes: number
  entries: number
}

export class LogSegments {
  readonly #segments: Segment[] = []

  /** Adds a group commit that takes `bytes` on disk. */
  add(before: Zxid, group: readonly ProposalHeader[], bytes: number): void {
    const { zxid: last, time } = group.at(-1)!
    const entries = group.length
    const newest = this.#segments.at(-1)
    if (newest === undefined || newest.bytes >= SEGMENT_BYTES || newest.entries >= SEGMENT_ENTRIES) {
      this.#segments.push({ before, last, time, bytes, entries })
    } else {
      newest.last = last
      newest.time = time
      newest.bytes += bytes
      newest.entries += entries
    }
  }

  /** The log was truncated after `after`, which removed `bytes`. */
  truncate(after: Zxid, bytes: number): void {
    let gone = bytes
    while (this.#segments.length > 0 && !isAfter(after, this.#segments.at(-1)!.before))
      gone -= this.#segments.pop()!.bytes
    const newest = this.#segments.at(-1)
    if (newest === undefined || isAtMost(newest.last, after)) return
    newest.last = after
    newest.bytes = Math.max(0, newest.bytes - gone)
  }

  /** The log up to `base` is gone. A segment that contains `base` still counts with its full size. */
  dropUpTo(base: Zxid): void {
    while (this.#segments.length > 0 && isAtMost(this.#segments[0]!.last, base)) this.#segments.shift()
  }

  /** Drops the oldest segments as far as retention allows, never past `checkpoint`. Returns the last zxid dropped. */
  purge(
    checkpoint: { readonly zxid: Zxid; readonly time: number },
    retention: ResolvedRetention,
    pins: HistoryPins,
  ): Zxid | undefined {
    const covered = this.#segments.filter(segment => isAtMost(segment.last, checkpoint.zxid))
    const kept = { bytes: 0, entries: 0 }
    for (const { bytes, entries } of covered) {
      kept.bytes += bytes
      kept.entries += entries
    }
    let last: Zxid | undefined
    for (const segment of covered) {
      if (!mayPurge(segment, kept, checkpoint.time, retention, pins)) break
      kept.bytes -= segment.bytes
      kept.entries -= segment.entries
      last = segment.last
      this.#segments.shift()
    }
    return last
  }
}
