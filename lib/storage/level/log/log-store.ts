/**
 * The log: one LevelDB value per group commit in the database log/, under its first entry's zxid.
 * - The groups of the current generation above the base are one chain (Z14), which has every append that resolved.
 * - The durable mark is never ahead of the log.
 * - Groups at or before the base, or of another generation, are void. They are cleared in the background.
 * - A purge syncs the new base before it deletes.
 * - LevelDB shows a value only after its sync, so readers see durable entries only.
 */
import { CborWriter } from '../../../model/codec/cbor-writer.js'
import { decodeGroup, encodeGroup } from '../../../model/codec/record.js'
import { ZooKeeperError } from '../../../model/errors.js'
import { invariant } from '../../../model/invariant.js'
import type { Proposal } from '../../../model/messages/proposal.js'
import { formatZxid, isAfter, isAtMost, sameZxid, type Zxid } from '../../../model/zxid.js'
import { HistoryPins, type LogRetention } from '../../log-retention.js'
import type { LostHistory } from '../../storage.js'
import { requireChained } from '../../storage-order.js'
import { type Database, type Operation, putSynced, WHAT_TO_DO, writeBatch } from '../leveldb/database.js'
import { decodeWords, encodeWords } from '../leveldb/fixed-record.js'
import { BASE_KEY, behind, groupKey, groupsOf, groupsOutside, type KeyRange, zxidOfGroupKey } from '../leveldb/keys.js'
import type { Now } from '../leveldb/time-slice.js'
import type { DurableMark } from './durable-watermark.js'
import { HistoryReader, READING } from './log-reader.js'
import { readGroup, type ScannedLog, scanLog } from './log-scan.js'
import { LogSegments } from './log-segments.js'

const BASE_VERSION = 1
const GROUP_SLAB_BYTES = 256 * 1024

/** What the tree says of the log: the entries of `generation` after `chainBase` lead to the tree at `zxid`. */
export interface LogFoundation {
  readonly generation: number
  readonly chainBase: Zxid
  readonly zxid: Zxid
}

export class LogStore {
  readonly #database: Database
  readonly #mark: DurableMark
  #generation: number
  /** The tree's zxid. Retention may delete the log up to here. */
  #checkpoint: Zxid
  #base: Zxid
  #last: Zxid
  #segments: LogSegments
  #bytesSinceCheckpoint: number
  /** How often the log was cut or replaced. What a reader has read before is void then. */
  #cuts = 0
  readonly #pins = new HistoryPins()
  /** Appends run one at a time, and LevelDB copies each group. So all use the same memory. */
  readonly #groups = new CborWriter(GROUP_SLAB_BYTES)
  #historyLost: ((lost: LostHistory) => void) | undefined

  private constructor(database: Database, mark: DurableMark, tree: LogFoundation, base: Zxid, scanned: ScannedLog) {
    this.#database = database
    this.#mark = mark
    this.#generation = tree.generation
    this.#checkpoint = tree.zxid
    this.#base = base
    this.#last = scanned.last
    this.#segments = scanned.segments
    this.#bytesSinceCheckpoint = scanned.suffixBytes
  }

  static async open(
    database: Database,
    mark: DurableMark,
    tree: LogFoundation,
    now: Now = () => 0,
  ): Promise<{ log: LogStore; scanned: ScannedLog }> {
    const { generation, chainBase, zxid: checkpoint } = tree
    const found = await readBase(database, `${database.location}: the record of its base`)
    const marked = mark.value
    if (found.generation > generation || marked.generation > generation) {
      const newer = Math.max(found.generation, marked.generation)
      const why = `the tree is of generation ${generation}, the log or its mark of ${newer}: an installed snapshot is lost`
      throw new ZooKeeperError(
        'DATA_CORRUPT',
        `${database.location} and its tree do not belong together: ${why}. ${WHAT_TO_DO}`,
      )
    }
    // A crash right after the switch to a snapshot leaves base record and mark of the generation before.
    const base = found.generation === generation ? found.base : chainBase
    if (isAfter(base, checkpoint)) {
      const why = `the tree is at ${formatZxid(checkpoint)}, but the log begins only behind ${formatZxid(base)}`
      throw new ZooKeeperError('DATA_CORRUPT', `${database.location}: a checkpoint is lost: ${why}. ${WHAT_TO_DO}`)
    }
    const required = marked.generation === generation && isAfter(marked.zxid, checkpoint) ? marked.zxid : checkpoint
    const scanned = await scanLog(database, { generation, base, checkpoint, required }, now)
    const begin = scanned.lost?.base ?? base
    const operations = scanned.cut.map((key): Operation => ({ type: 'del', key }))
    if (found.generation !== generation || scanned.lost !== undefined) operations.push(baseRecord(generation, begin))
    if (operations.length > 0) await writeBatch(database, operations)
    mark.advance({ generation, zxid: scanned.last })
    return { log: new LogStore(database, mark, tree, begin, scanned), scanned }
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
    this.#mark.advance({ zxid: this.#last })
  }

  /** One batch, so a crash leaves the log before or after the cut. The mark is lowered first: it is never ahead. */
  async truncate(after: Zxid): Promise<void> {
    if (sameZxid(after, this.#last)) return
    invariant(
      isAtMost(this.#base, after) && isAtMost(after, this.#last),
      `cut at ${formatZxid(after)}, outside of the log`,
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
    invariant(found, `cut at ${formatZxid(after)}, which is not in the log`)
    await this.#mark.lower({ zxid: after })
    await writeBatch(this.#database, operations)
    this.#cuts++
    this.#segments.truncate(after, gone)
    this.#last = after
    this.#bytesSinceCheckpoint = Math.max(0, this.#bytesSinceCheckpoint - gone)
  }

  onHistoryLost(listener: (lost: LostHistory) => void): void {
    this.#historyLost = listener
  }

  /** See Storage.readHistory. Each batch is of the log as it is then, and only if the chain continues there. */
  async *read(after: Zxid): AsyncGenerator<readonly Proposal[], void, undefined> {
    const pin = this.#pins.pin(after)
    const reader = new HistoryReader({
      database: this.#database,
      cuts: () => this.#cuts,
      requireKept: last => this.#requireKept(last),
      rangeFrom: zxid => this.#rangeFrom(zxid),
      leaveBehind: (bad, reason) => this.#leaveBehind(bad, reason),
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

  /** Drops the bad group and all history before it. Throws DATA_CORRUPT if the tree does not contain all of that. */
  async #leaveBehind(bad: Buffer, reason: string): Promise<void> {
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
    throw new ZooKeeperError('DATA_CORRUPT', `${this.#database.location} is damaged: ${reason}. ${WHAT_TO_DO}`)
  }

  /** Called when the checkpoint is durable. Purges old log. `pending` is `bytesSinceCheckpoint` from when it began. */
  async checkpointed(
    checkpoint: { readonly zxid: Zxid; readonly time: number },
    pending: number,
    retention: Required<LogRetention>,
  ): Promise<void> {
    this.#bytesSinceCheckpoint = Math.max(0, this.#bytesSinceCheckpoint - pending)
    this.#checkpoint = checkpoint.zxid
    const purged = this.#segments.purge(checkpoint, retention, this.#pins)
    if (purged === undefined) return
    this.#base = purged
    await writeBatch(this.#database, [baseRecord(this.#generation, purged)])
  }

  /** Called when the tree has switched to a snapshot at `base`. The log of the generation before is void. */
  async restart(generation: number, base: Zxid): Promise<void> {
    this.#generation = generation
    this.#cuts++
    this.#checkpoint = base
    this.#base = base
    this.#last = base
    this.#segments = new LogSegments()
    this.#bytesSinceCheckpoint = 0
    await this.#mark.lower({ generation, zxid: base })
    await writeBatch(this.#database, [baseRecord(generation, base)])
  }

  /** Void keys, to be cleared in the background. */
  voidRanges(): readonly KeyRange[] {
    const beforeBase = { gte: groupsOf(this.#generation).gte, lt: behind(groupKey(this.#generation, this.#base)) }
    return [...groupsOutside(this.#generation), beforeBase]
  }

  #requireKept(after: Zxid): void {
    if (!isAfter(this.#base, after)) return
    const why = `history behind ${formatZxid(after)} is gone: the log begins at ${formatZxid(this.#base)}`
    throw new ZooKeeperError('HISTORY_PURGED', why)
  }

  /** The groups from the one that contains `zxid`, if there is one. */
  async #rangeFrom(zxid: Zxid): Promise<KeyRange> {
    const { gte, lt } = groupsOf(this.#generation)
    const upTo = behind(groupKey(this.#generation, zxid))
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

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}
