/**
 * The log of a store in memory, as encoded records. As objects, entries take up to ten times the bytes that retention
 * counts, and keep the buffers alive that their data are views of.
 * - The entries are one chain from `base`.
 * - Records are copied into segments, which grow with the log. Less than an eighth of a full segment is unused.
 */
import { decodeRecordHeader, recordOf } from '../../model/codec/record.ts'
import type { Proposal, ProposalHeader } from '../../model/messages/txn.ts'
import { isAfter, sameZxid, type Zxid } from '../../model/zxid.ts'

const SEGMENT_BYTES_MIN = 1024
const SEGMENT_BYTES_MAX = 64 * 1024
/** Enough for what the log of a small tree grows by between two purges. */
const SPARES_MAX = 16

/** Never empty. */
interface Segment {
  memory: Uint8Array
  /** Where each record begins, and where the last one ends. */
  readonly offsets: number[]
  last: Zxid
}

export interface LogEntry extends ProposalHeader {
  /** A view of the log's memory, valid until the log changes. */
  readonly record: Uint8Array
}

export class MemoryLog {
  readonly #segments: Segment[] = []
  /** The memory of purged segments. It is old, so only a full garbage collection would free it. */
  readonly #spares: Uint8Array[] = []
  #base: Zxid
  #bytes = 0
  #entries = 0

  constructor(base: Zxid) {
    this.#base = base
  }

  get base(): Zxid {
    return this.#base
  }
  get last(): Zxid {
    return this.#segments.at(-1)?.last ?? this.#base
  }
  get size(): { bytes: number; entries: number } {
    return { bytes: this.#bytes, entries: this.#entries }
  }

  /** Returns the length of the record. */
  append(proposal: Proposal): number {
    const record = recordOf(proposal)
    const segment = this.#segmentFor(record.length)
    const start = segment.offsets.at(-1)!
    segment.memory.set(record, start)
    segment.offsets.push(start + record.length)
    segment.last = proposal.zxid
    this.#bytes += record.length
    this.#entries++
    return record.length
  }

  /** Whether `zxid` is an entry or the base. */
  has(zxid: Zxid): boolean {
    const [next] = this.after(zxid)
    return sameZxid(next?.previous ?? this.last, zxid)
  }

  /** The entries after `zxid`. The log must not change during the iteration. */
  *after(zxid: Zxid): Generator<LogEntry, void, undefined> {
    const segments = this.#segments
    const first = firstWhere(segments.length, at => isAfter(segments[at]!.last, zxid))
    for (let at = first; at < segments.length; at++) {
      const segment = segments[at]!
      const count = segment.offsets.length - 1
      const from = at === first ? firstWhere(count, index => isAfter(entryIn(segment, index).zxid, zxid)) : 0
      for (let index = from; index < count; index++) yield entryIn(segment, index)
    }
  }

  /** Drops the entries after `after`. */
  truncate(after: Zxid): void {
    for (
      let segment = this.#segments.at(-1);
      segment && isAfter(segment.last, after);
      segment = this.#segments.at(-1)
    ) {
      const { previous, record } = entryIn(segment, segment.offsets.length - 2)
      segment.offsets.pop()
      segment.last = previous
      if (segment.offsets.length === 1) this.#segments.pop()
      this.#dropped(record)
    }
  }

  /** Drops the oldest entry for as long as `mayDrop` allows it. */
  purge(mayDrop: (oldest: LogEntry) => boolean): void {
    for (let segment = this.#segments[0]; segment !== undefined; segment = this.#segments[0]) {
      const oldest = entryIn(segment, 0)
      if (!mayDrop(oldest)) return
      segment.offsets.shift()
      this.#base = oldest.zxid
      if (segment.offsets.length === 1) this.#recycle(this.#segments.shift()!)
      this.#dropped(oldest.record)
    }
  }

  #recycle({ memory }: Segment): void {
    if (memory.length === SEGMENT_BYTES_MAX && this.#spares.length < SPARES_MAX) this.#spares.push(memory)
  }

  #dropped(record: Uint8Array): void {
    this.#bytes -= record.length
    this.#entries--
  }

  #segmentFor(bytes: number): Segment {
    const open = this.#segments.at(-1)
    if (open !== undefined) {
      const used = open.offsets.at(-1)!
      const free = open.memory.length - used
      if (bytes <= free) return open
      if (8 * free >= open.memory.length) open.memory = open.memory.slice(0, used)
    }
    const usual = Math.min(Math.max(SEGMENT_BYTES_MIN, this.#bytes), SEGMENT_BYTES_MAX)
    const memory = 2 * bytes > usual ? new Uint8Array(bytes) : (this.#spares.pop() ?? new Uint8Array(usual))
    const segment = { memory, offsets: [0], last: this.last }
    this.#segments.push(segment)
    return segment
  }
}

function entryIn({ memory, offsets }: Segment, index: number): LogEntry {
  const record = memory.subarray(offsets[index], offsets[index + 1])
  const { zxid, previous, time } = decodeRecordHeader(record)
  return { zxid, previous, time, record }
}

/** The first index below `length` that passes, or `length`. All later ones must pass too. */
function firstWhere(length: number, passes: (index: number) => boolean): number {
  let low = 0
  let high = length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (passes(middle)) high = middle
    else low = middle + 1
  }
  return low
}
