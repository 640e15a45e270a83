/**
 * The log: one LevelDB value per group commit in the database log/, under its first entry's zxid.
 * - The groups of the current generation above the base are one chain (Z14), which has every append that resolved.
 * - The durable watermark is never ahead of the log.
 * - Groups at or before the base, or of an earlier generation, are stale. They are cleared in the background.
 * - A purge syncs the new base before it deletes.
 * - LevelDB shows a value only after its sync, so readers see durable entries only.
 */

import { asBuffer } from '../../../model/codec/cbor-reader.ts'
import { CborWriter } from '../../../model/codec/cbor-writer.ts'
import { decodeGroup, encodeGroup } from '../../../model/codec/record.ts'
import { invariant } from '../../../model/invariant.ts'
import type { Proposal } from '../../../model/messages/txn.ts'
import { formatZxid, isAfter, isAtMost, sameZxid, type Zxid } from '../../../model/zxid.ts'
import { HistoryPins, type ResolvedRetention, requireRetained } from '../../log-retention.ts'
import { type LostHistory, requireChained } from '../../storage.ts'
import { clearSlowly, type Database, dataLost, type Operation, putSynced, writeBatch } from '../leveldb/database.ts'
import { decodeWords, encodeWords } from '../leveldb/fixed-record.ts'
import { allGroups, BASE_KEY, groupKey, groupsOf, type KeyRange, keyAfter, zxidOfGroupKey } from '../leveldb/keys.ts'
import type { Now } from '../leveldb/time-slice.ts'
import type { TreePosition } from '../tree/checkpoint-record.ts'
import type { DurableWatermark } from './durable-watermark.ts'
import { LogReader, READING } from './log-reader.ts'
import { readGroup, type ScannedLog, scanLog } from './log-scan.ts'
import { LogSegments } from './log-segments.ts'

const BASE_VERSION = 1
const GROUP_SLAB_BYTES = 256 * 1024

export class LogStore {
  readonly #database: Database
  readonly #watermark: DurableWatermark
  #generation: number
  /** The tree's zxid. Retention may delete the log up to here. */
  #checkpoint: Zxid
  #base: Zxid
  #last: Zxid
  /** No group has a lower key. A read from further back would pass over all deleted groups that LevelDB still has. */
  #firstKey: Buffer = allGroups.gte
  #segments: LogSegments
  #bytesSinceCheckpoint: number
  /** How often the log was truncated or replaced. Each time invalidates what readers have buffered. */
  #truncations = 0
  readonly #pins = new HistoryPins()
  /** Appends run one at a time, and LevelDB copies each group. So all use the same memory. */
  readonly #groups = new CborWriter(GROUP_SLAB_BYTES)
  #historyLost: ((lost: LostHistory) => void) | undefined

  private constructor(database: Database, mark: DurableWatermark, tree: TreePosition, base: Zxid, scanned: ScannedLog) {
    this.#database = database
    this.#watermark = mark
    this.#generation = tree.generation
    this.#checkpoint = tree.zxid
    this.#base = base
    this.#last = scanned.last
    this.#segments = scanned.segments
    this.#bytesSinceCheckpoint = scanned.suffixBytes
  }

  static async open(
    database: Database,
    mark: DurableWatermark,
    tree: TreePosition,
    now: Now = () => 0,
  ): Promise<{ log: LogStore; scanned: ScannedLog }> {
    const { generation, chainBase, zxid: checkpoint } = tree
    const found = await readBase(database, `${database.location}: the record of its base`)
    const marked = mark.value
    if (found.generation > generation || marked.generation > generation) {
      const newer = Math.max(found.generation, marked.generation)
      const why = `the tree is of generation ${generation}, the log or its watermark of ${newer}: an installed snapshot is lost`
      throw dataLost(`${database.location} and its tree do not belong together: ${why}`)
    }
    // A crash right after the switch to a snapshot leaves the base record and watermark of the previous generation.
    const base = found.generation === generation ? found.base : chainBase
    if (isAfter(base, checkpoint)) {
      const why = `the tree is at ${formatZxid(checkpoint)}, but the log begins only after ${formatZxid(base)}`
      throw dataLost(`${database.location}: a checkpoint is lost: ${why}`)
    }
    const required = marked.generation === generation && isAfter(marked.zxid, checkpoint) ? marked.zxid : checkpoint
    const { gte, lt } = groupsOf(generation)
    const [firstKey = gte] = await database.keys({ gte: allGroups.gte, lt, limit: 1, fillCache: false }).all()
    const groups = { gte: firstKey.compare(gte) > 0 ? firstKey : gte, lt }
    const scanned = await scanLog(database, groups, { base, checkpoint, required }, now)
    const begin = scanned.lost?.base ?? base
    const operations = scanned.cut.map((key): Operation => ({ type: 'del', key }))
    if (found.generation !== generation || scanned.lost !== undefined) operations.push(baseRecord(generation, begin))
    if (operations.length > 0) await writeBatch(database, operations)
    // Not in the background, where a snapshot could begin the next generation meanwhile.
    await clearSlowly(database, [{ gte: lt, lt: allGroups.lt }], () => false)
    mark.advance({ generation, zxid: scanned.last })
    const log = new LogStore(database, mark, tree, begin, scanned)
    log.#firstKey = firstKey
    return { log, scanned }
  }

  get last(): Zxid {
    return this.#last
  }
  get base(): Zxid {
    return this.#base
  }
  get bytesSinceCheckpoint(): number {
    return this.#bytesSinceCheckpoint
  }

  async append(proposals: readonly Proposal[]): Promise<void> {
    requireChained(this.#last, proposals)
    const value = encodeGroup(proposals, this.#groups)
    await putSynced(this.#database, groupKey(this.#generation, proposals[0]!.zxid), asBuffer(value))
    this.#groups.reuse()
    const before = this.#last
    this.#last = proposals.at(-1)!.zxid
    this.#segments.add(before, proposals, value.length)
    this.#bytesSinceCheckpoint += value.length
    this.#watermark.advance({ zxid: this.#last })
  }

  /** One batch, so truncation is atomic. The watermark is lowered first, so that it is never ahead of the log. */
  async truncate(after: Zxid): Promise<void> {
    if (sameZxid(after, this.#last)) return
    invariant(
      isAtMost(this.#base, after) && isAtMost(after, this.#last),
      `truncating at ${formatZxid(after)}, outside of the log`,
    )
    const operations: Operation[] = []
    let gone = 0
    let found = sameZxid(after, this.#base)
    for await (const [key, value] of this.#database.iterator(await this.#rangeFrom(after))) {
      const entries = decodeGroup(value)
      const kept = entries.filter(entry => isAtMost(entry.zxid, after))
      found ||= kept.some(entry => sameZxid(entry.zxid, after))
      if (kept.length === entries.length) continue
      gone += value.length
      if (kept.length === 0) operations.push({ type: 'del', key })
      else {
        const rest = asBuffer(encodeGroup(kept))
        gone -= rest.length
        operations.push({ type: 'put', key, value: rest })
      }
    }
    invariant(found, `truncating at ${formatZxid(after)}, which is not in the log`)
    await this.#watermark.lower({ zxid: after })
    await writeBatch(this.#database, operations)
    this.#truncations++
    this.#segments.truncate(after, gone)
    this.#last = after
    this.#bytesSinceCheckpoint = Math.max(0, this.#bytesSinceCheckpoint - gone)
  }

  onHistoryLost(listener: (lost: LostHistory) => void): void {
    this.#historyLost = listener
  }

  /** See Storage.readHistory. Each batch reflects the log at that moment, and must continue the previous batch. */
  async *read(after: Zxid): AsyncGenerator<readonly Proposal[], void, undefined> {
    const pin = this.#pins.pin(after)
    const reader = new LogReader({
      database: this.#database,
      truncations: () => this.#truncations,
      requireRetained: last => requireRetained(this.#base, last),
      rangeFrom: zxid => this.#rangeFrom(zxid),
      dropThrough: (bad, reason) => this.#dropThrough(bad, reason),
    })
    try {
      for (;;) {
        const batch = await reader.batch(pin.at)
        if (batch.length === 0) return
        yield batch
        pin.at = batch.at(-1)!.zxid
      }
    } finally {
      this.#pins.release(pin)
    }
  }

  /** Drops the bad group and the log before it. Throws DATA_CORRUPT unless the checkpoint covers all of that. */
  async #dropThrough(bad: Buffer, reason: string): Promise<void> {
    const cut: Operation[] = [{ type: 'del', key: bad }]
    const generation = this.#generation
    const { lt } = groupsOf(generation)
    for await (const [key, value] of this.#database.iterator({ gt: bad, lt, ...READING })) {
      const group = readGroup(zxidOfGroupKey(key), value)
      if (typeof group === 'string') {
        cut.push({ type: 'del', key })
        continue
      }
      const { previous: base } = group[0]!
      // A purge, another reader or a snapshot has moved the base meanwhile. This iterator still shows the older state.
      if (this.#generation !== generation || !isAfter(base, this.#base)) return
      if (isAfter(base, this.#checkpoint)) break
      this.#base = base
      this.#segments.dropUpTo(base)
      await writeBatch(this.#database, [...cut, baseRecord(generation, base)])
      this.#historyLost?.({ base, reason })
      return
    }
    throw dataLost(`${this.#database.location} is damaged: ${reason}`)
  }

  /** Called when the checkpoint is durable. Purges old log. `pending` is `bytesSinceCheckpoint` from when it began. */
  async checkpointed(
    checkpoint: { readonly zxid: Zxid; readonly time: number },
    pending: number,
    retention: ResolvedRetention,
  ): Promise<void> {
    this.#bytesSinceCheckpoint = Math.max(0, this.#bytesSinceCheckpoint - pending)
    this.#checkpoint = checkpoint.zxid
    const purged = this.#segments.purge(checkpoint, retention, this.#pins)
    if (purged === undefined) return
    this.#base = purged
    await writeBatch(this.#database, [baseRecord(this.#generation, purged)])
  }

  /** Called when the tree has switched to a snapshot at `base`. The log of the previous generation becomes stale. */
  async restart(generation: number, base: Zxid): Promise<void> {
    this.#generation = generation
    this.#truncations++
    this.#checkpoint = base
    this.#base = base
    this.#last = base
    this.#segments = new LogSegments()
    this.#bytesSinceCheckpoint = 0
    await this.#watermark.lower({ generation, zxid: base })
    await writeBatch(this.#database, [baseRecord(generation, base)])
  }

  /** Deletes the stale groups. Resolves with the range up to the base, which has no keys unless it was stopped. */
  async clearStale(stopped: () => boolean): Promise<KeyRange> {
    const lt = keyAfter(groupKey(this.#generation, this.#base))
    await clearSlowly(this.#database, [{ gte: this.#firstKey, lt }], stopped)
    if (!stopped()) this.#firstKey = lt
    return { gte: allGroups.gte, lt }
  }

  /** The groups from the one that contains `zxid`, if there is one. */
  async #rangeFrom(zxid: Zxid): Promise<KeyRange> {
    const { gte, lt } = groupsOf(this.#generation)
    const upTo = keyAfter(groupKey(this.#generation, zxid))
    const [key] = await this.#database.keys({ gte, lt: upTo, reverse: true, limit: 1 }).all()
    return { gte: key ?? gte, lt }
  }
}

export async function readBase(database: Database, what: string): Promise<{ generation: number; base: Zxid }> {
  const words = decodeWords(await database.get(BASE_KEY), BASE_VERSION, 3, what) as [number, number, number]
  const [generation, epoch, counter] = words
  return { generation, base: { epoch, counter } }
}

export function baseRecord(generation: number, base: Zxid): Operation {
  return { type: 'put', key: BASE_KEY, value: encodeWords(BASE_VERSION, [generation, base.epoch, base.counter]) }
}
