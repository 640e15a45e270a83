/**
 * Gives the space of deleted entries back. By itself, LevelDB seldom compacts a range that gets no new writes.
 * - It compares the size of the tables with the live size, so it also finds what an earlier run has left.
 * - A compaction blocks a thread of libuv's pool. So it covers one slice of the keys, and one runs at a time.
 * - A compaction writes before it deletes, and a full disk stops LevelDB. So a slice begins only if it has space.
 * docs/internals/format.md "Compaction". Source: LevelDB db/db_impl.cc, db/version_set.cc.
 */
import { volumeOf } from '../../../platform/files/volume-size.ts'
import { type Database, writeBatch } from './database.ts'
import { allKeys, type KeyRange, unusedKeyAfter } from './keys.ts'

const MIB = 1024 * 1024
/** LevelDB ends a table when it overlaps 20 MiB of the next level. A slice stays below that. */
const SLICE_BYTES = 16 * MIB
/** Under full load, checkpoints and compactions alternate. A checkpoint can leave several slices of stale data. */
const SLICES_AT_ONCE = 8
/** A table with all that it overlaps. */
const MERGED_BYTES_MAX = 24 * MIB
/** For the write buffer, which each compaction writes as a table. */
const BUFFER_BYTES = 4 * MIB
/** Compacting rewrites the live entries. So it waits for stale entries of this share of their size. */
const STALE_SHARE = 1 / 2
/** On a low disk, this share of the usual amount of stale data is worth a compaction. */
export const LOW_DISK_SHARE = 1 / 8

export interface SizedRange extends KeyRange {
  /** The uncompressed size of the entries that are in use. Default: 0. */
  readonly liveBytes?: number
}

export interface CleaningRun {
  readonly isLow: boolean
  /** Checked before each step. */
  readonly stopped: () => boolean
  /** Runs a step while no other call writes within the ranges. */
  readonly exclusively: (step: () => Promise<void>) => Promise<void>
}

/** Shared by all databases, since LevelDB has one background thread for all of them. */
let lastSlice: Promise<unknown> = Promise.resolve()

function afterOtherSlices(step: () => Promise<void>): Promise<void> {
  const done = lastSlice.then(step)
  lastSlice = done.catch(() => {})
  return done
}

export class Compactor {
  readonly #database: Database
  readonly #thresholdBytes: number
  /** What looked stale but outlasted the last compaction. It does not count towards the next one. */
  #keptBytes = 0

  constructor(database: Database, thresholdBytes: number) {
    this.#database = database
    this.#thresholdBytes = thresholdBytes
  }

  /** Compacts the ranges if together they have enough stale data. */
  async compact(ranges: readonly SizedRange[], run: CleaningRun): Promise<void> {
    const share = run.isLow ? LOW_DISK_SHARE : 1
    const threshold = this.#thresholdBytes * share
    const excessOf = ({ liveBytes = 0 }: SizedRange, stored: number) =>
      Math.max(0, stored - liveBytes * (1 + STALE_SHARE * share))
    const excess: number[] = []
    for (const range of ranges) excess.push(excessOf(range, await this.#sizeOf(range)))
    this.#keptBytes = Math.min(this.#keptBytes, sum(excess))
    if (sum(excess) - this.#keptBytes < threshold) return

    const worthwhile = threshold / (2 * ranges.length)
    const liveBytes = sum(ranges.map(range => range.liveBytes ?? 0))
    let kept = 0
    let isComplete = true
    for (const [at, range] of ranges.entries()) {
      let left = excess[at]!
      for (const forced of [false, true]) {
        if (run.stopped()) return
        if (left < worthwhile) break
        const stored = await this.#compactSlices({ ...range, liveBytes }, forced, run)
        isComplete &&= stored !== undefined
        if (stored === undefined) break
        left = excessOf(range, stored)
      }
      kept += left
    }
    if (isComplete) this.#keptBytes = kept
  }

  /** LevelDB deletes the files that a reader has kept only after its next compaction. This one covers no table. */
  deleteUnusedFiles(): Promise<void> {
    return afterOtherSlices(() => this.#database.compact({ gte: allKeys.lt, lt: allKeys.lt }))
  }

  /** The free bytes that would remain during the compaction of a slice, by an estimate. Negative if it does not fit. */
  async spareBytes({ liveBytes = 0, lt }: Partial<SizedRange>): Promise<number> {
    const volume = await volumeOf(this.#database.location).catch(() => undefined)
    // The host reports a volume that cannot be measured. Some file systems give no sizes.
    if (volume === undefined || volume.bytes === 0) return Number.POSITIVE_INFINITY
    const levels = levelsOf(this.#database)
    const bytesOf = (tables: readonly Table[]) => sum(tables.map(({ bytes }) => bytes))
    // A table of level 0 can span all keys, so levels 0 and 1 may be rewritten whole.
    const upper = bytesOf(levels.slice(0, 2).flat())
    // So may what follows the range in another level, if it is small enough for one table to span it.
    const following = levels.map(tables => bytesOf(tables.filter(({ lastKey }) => lt && lastKey.compare(lt) > 0)))
    const spanned = following.filter(bytes => bytes <= MERGED_BYTES_MAX)
    const rewritten = Math.max(upper, ...spanned, Math.min(liveBytes, MERGED_BYTES_MAX))
    return volume.freeBytes - BUFFER_BYTES - rewritten
  }

  /** Resolves with the bytes that remain in the range, or with undefined if it ends early. */
  async #compactSlices(range: SizedRange, forced: boolean, run: CleaningRun): Promise<number | undefined> {
    const slices = [...slicesOf(range, levelsOf(this.#database).flat())]
    let stored: number | undefined = 0
    const step = async (slice: KeyRange) => {
      if (stored === undefined || (await this.#sizeOf(slice)) === 0) return
      if (run.stopped() || (await this.spareBytes(range)) < 0) stored = undefined
      else {
        await this.#database.compact(forced ? await this.#overlap(slice) : slice)
        stored += await this.#sizeOf(slice)
      }
    }
    while (slices.length > 0 && stored !== undefined) {
      await run.exclusively(async () => {
        for (const slice of slices.splice(0, SLICES_AT_ONCE)) await afterOtherSlices(() => step(slice))
      })
    }
    return stored
  }

  /**
   * Deleted entries can reach the deepest level, as beside a snapshot. LevelDB rewrites that level only where a
   * higher table overlaps it. Deleting an unused key at each end of the slice makes such a table.
   */
  async #overlap(slice: KeyRange): Promise<KeyRange> {
    const [gte, lt] = [unusedKeyAfter(slice.gte), unusedKeyAfter(slice.lt)]
    await writeBatch(this.#database, [
      { type: 'del', key: gte },
      { type: 'del', key: lt },
    ])
    return { gte, lt }
  }

  #sizeOf({ gte, lt }: KeyRange): Promise<number> {
    return this.#database.approximateSize(gte, lt)
  }
}

interface Table {
  readonly bytes: number
  /** May be inexact, because LevelDB does not escape a backslash. It only decides where a slice ends. */
  readonly lastKey: Buffer
}

function levelsOf(database: Database): Table[][] {
  return database
    .getProperty('leveldb.sstables')
    .split(/\n--- level \d ---/)
    .map(tablesIn)
}

/** LevelDB lists each table as ` 17:123['a' @ 5 : 1 .. 'd\x00' @ 9 : 1]`. */
function tablesIn(level: string): Table[] {
  return [...level.matchAll(/^ \d+:(\d+)\[.* \.\. (.*)\]$/gm)].map(([, bytes, last]) => {
    const escaped = last!.slice(1, last!.lastIndexOf("'"))
    const key = escaped.replace(/\\x([0-9a-f]{2})/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)))
    return { bytes: Number(bytes), lastKey: Buffer.from(key, 'latin1') }
  })
}

function* slicesOf(range: KeyRange, tables: readonly Table[]): Generator<KeyRange, void, undefined> {
  const inRange = tables.filter(({ lastKey }) => lastKey.compare(range.gte) > 0 && lastKey.compare(range.lt) < 0)
  let [gte, lt, bytes] = [range.gte, range.gte, 0]
  for (const table of inRange.sort((a, b) => a.lastKey.compare(b.lastKey))) {
    if (bytes + table.bytes > SLICE_BYTES) {
      yield { gte, lt }
      gte = lt
      bytes = 0
    }
    lt = table.lastKey
    bytes += table.bytes
  }
  yield { gte, lt: range.lt }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0)
}
