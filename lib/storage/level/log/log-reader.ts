/**
 * Reads the log in batches, for DIFF syncs and change feeds.
 *
 * - A group is decoded once. The entries that do not fit into a batch begin the next one.
 * - Those entries are dropped if the log was truncated or replaced meanwhile.
 * - Every entry follows the one before it. Otherwise the read fails: a reader never sees a gap.
 */
import { recordOf } from '../../../model/codec/record.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import type { Proposal } from '../../../model/messages/txn.ts'
import { formatZxid, isAtMost, sameZxid, type Zxid } from '../../../model/zxid.ts'
import type { Database } from '../leveldb/database.ts'
import { type KeyRange, keyAfter, zxidOfGroupKey } from '../leveldb/keys.ts'
import type { Slices } from '../leveldb/sliced-reads.ts'
import { readGroup } from './log-scan.ts'

const BATCH_BYTES = 256 * 1024
const BATCH_ENTRIES = 1000
const GROUPS_PER_READ = 64
/** A reader that continues reads further ahead: each read waits for the thread pool twice, to read and to close. */
const READ_AHEAD = { highWaterMarkBytes: 4 * BATCH_BYTES, fillCache: false } as const
export const READING = { highWaterMarkBytes: BATCH_BYTES, fillCache: false } as const

/** What a reader needs of its log. */
interface ReadableLog {
  readonly database: Database
  /** How often the log was truncated or replaced. */
  readonly truncations: () => number
  /** Throws HISTORY_PURGED if the log does not have all entries after this one. */
  readonly requireRetained: (after: Zxid) => void
  /** The groups from the one that contains `zxid`, if there is one. */
  readonly rangeFrom: (zxid: Zxid) => Promise<KeyRange>
  /** Drops an unreadable group and the log before it, or throws DATA_CORRUPT. */
  readonly dropThrough: (bad: Buffer, reason: string) => Promise<void>
}

export class LogReader {
  readonly #log: ReadableLog
  #truncations = 0
  /** The groups that were not read yet. */
  #range: KeyRange | undefined
  /** Read but not decoded, in reverse order. */
  #groups: [Buffer, Buffer][] = []
  #entries: readonly Proposal[] = []
  /** The index of the first of `#entries` that no batch has returned. */
  #next = 0

  constructor(log: ReadableLog) {
    this.#log = log
  }

  /** The entries after `last`, the end of the previous batch. Empty at the end of the log. */
  async batch(last: Zxid): Promise<readonly Proposal[]> {
    const log = this.#log
    log.requireRetained(last)
    if (this.#truncations !== log.truncations()) this.#forget()
    const batch: Proposal[] = []
    let bytes = 0
    let at = last
    let groups: Slices<[Buffer, Buffer]> | undefined
    try {
      for (;;) {
        const entry = this.#entries[this.#next]
        if (entry === undefined) {
          if (this.#groups.length === 0) {
            const reading = this.#range === undefined ? READING : READ_AHEAD
            this.#range ??= await log.rangeFrom(at)
            groups ??= log.database.iterator({ ...this.#range, ...reading })
            const found = await groups.nextv(GROUPS_PER_READ)
            if (found.length === 0) break
            this.#range = { gte: keyAfter(found.at(-1)![0]), lt: this.#range.lt }
            this.#groups = found.reverse()
          }
          await this.#decode(this.#groups.pop()!, at)
          continue
        }
        if (!isAtMost(entry.zxid, at)) {
          if (!sameZxid(entry.previous, at)) {
            // The log was truncated during this read. The next call detects that.
            if (batch.length > 0) return batch
            log.requireRetained(at)
            throw new ZooKeeperError('HISTORY_CONFLICT', `${formatZxid(at)} is no longer in the log`)
          }
          bytes += recordOf(entry).length
          if (batch.length === BATCH_ENTRIES || (batch.length > 0 && bytes > BATCH_BYTES)) return batch
          batch.push(entry)
          at = entry.zxid
        }
        this.#next++
      }
    } finally {
      await groups?.close()
    }
    if (batch.length === 0) log.requireRetained(last)
    return batch
  }

  async #decode([key, value]: [Buffer, Buffer], at: Zxid): Promise<void> {
    const group = readGroup(zxidOfGroupKey(key), value)
    this.#next = 0
    this.#entries = typeof group === 'string' ? [] : group
    if (typeof group !== 'string') return
    await this.#log.dropThrough(key, group)
    this.#log.requireRetained(at)
  }

  #forget(): void {
    this.#truncations = this.#log.truncations()
    this.#range = undefined
    this.#groups = []
    this.#entries = []
    this.#next = 0
  }
}
