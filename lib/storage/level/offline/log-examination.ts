/**
 * Examines a whole log database for `fsck` and `recover`: checksums and chain of every record, also beyond a break.
 * - A run is a sequence of intact records without a gap. An intact log is one run, from its base.
 * - Opening the log would keep the first run.
 * - The run that contains the tree's checkpoint can be saved beside the tree.
 * - It only reads. The caller gives it a copy, since LevelDB writes when it opens.
 * docs/internals/format.md "Log".
 */

import { decodeGroup } from '../../../model/codec/record.ts'
import type { EpochRange, Epochs } from '../../../model/messages/log-summary.ts'
import type { Proposal } from '../../../model/messages/txn.ts'
import { formatZxid, isAfter, isAtMost, sameZxid, type Zxid } from '../../../model/zxid.ts'
import { chainError, groupError, HistoryRanges } from '../../log-validator.ts'
import type { Database } from '../leveldb/database.ts'
import { groupsOf, groupsOutside, zxidOfGroupKey } from '../leveldb/keys.ts'
import { eachEntry } from '../leveldb/sliced-reads.ts'
import { readEpochs } from '../log/epoch-store.ts'
import { readBase } from '../log/log-store.ts'
import type { TreePosition } from '../tree/checkpoint-record.ts'
import { type FaultList, Faults, isOfMachine } from './examination-faults.ts'

interface LogRun {
  /** `previous` of the run's first record. */
  readonly from: Zxid
  readonly to: Zxid
  readonly ranges: readonly EpochRange[]
  /** Whether the checkpoint's zxid is `from` or that of a record in the run. */
  readonly hasCheckpoint: boolean
}

export interface LogExamination {
  readonly epochs?: Epochs
  /** The generation in the base record. */
  readonly generation?: number
  /** The first record must follow this zxid. */
  readonly base?: Zxid
  readonly groups: number
  readonly transactions: number
  readonly bytes: number
  /** In log order. If there is a base, the first run starts from it. */
  readonly runs: readonly LogRun[]
  /** Stale groups: before the base, or of another generation. */
  readonly leftovers: number
  /** True if the log was read to its end, so that every fault concerns a single record. */
  readonly complete: boolean
  /** The breaks in the chain, and all other faults. */
  readonly faults: FaultList
}

export type { TreePosition }

/** Without a tree, the log's own base record is used. */
export async function examineLog(database: Database, tree: TreePosition | undefined): Promise<LogExamination> {
  const faults = new Faults()
  const found = { groups: 0, transactions: 0, bytes: 0, leftovers: 0 }
  const epochs = await faults.during('the record of the epochs', () => readEpochs(database, 'the record of the epochs'))
  const record = await faults.during('the record of the base', () => readBase(database, 'the record of the base'))
  const generation = tree?.generation ?? record?.generation
  // Right after the switch to a snapshot, the base record is still of the previous generation.
  const base = record !== undefined && record.generation === generation ? record.base : tree?.chainBase
  const header = {
    ...(epochs === undefined ? {} : { epochs }),
    ...(record === undefined ? {} : { generation: record.generation }),
    ...(base === undefined ? {} : { base }),
  }
  if (generation === undefined || base === undefined) return { ...header, ...found, runs: [], complete: false, faults }

  const runs = [new Run(base, tree?.zxid)]
  const complete = await faults.during('the groups', async () => {
    for await (const [key, value] of eachEntry(database, groupsOf(generation))) {
      const first = zxidOfGroupKey(key)
      if (first !== undefined && isAtMost(first, base)) {
        found.leftovers++
        continue
      }
      found.groups++
      found.bytes += value.length
      const at = first === undefined ? 'a malformed key' : `at ${formatZxid(first)}`
      faults.check(`after ${formatZxid(runs.at(-1)!.to)}, ${at}`, () => {
        if (first === undefined) throw new Error('not read')
        const group = decodeGroup(value)
        found.transactions += group.length
        const wrong = chainError(group, first, runs.at(-1)!.to)
        if (wrong === undefined) {
          runs.at(-1)!.add(group)
          return
        }
        // A group that is intact in itself begins a new run.
        if (groupError(first, group) === undefined) {
          runs.push(new Run(group[0]!.previous, tree?.zxid))
          runs.at(-1)!.add(group)
        }
        throw new Error(wrong)
      })
    }
    return true
  })
  await faults.during('the stale entries', async () => {
    for (const range of groupsOutside(generation)) for await (const _ of eachEntry(database, range)) found.leftovers++
  })
  return { ...header, ...found, runs: runs.map(run => run.summary()), complete: complete === true, faults }
}

/** The records after `after` up to `last`, from the run that contains both. Other records are skipped. */
export async function* readRun(
  database: Database,
  generation: number,
  after: Zxid,
  last: Zxid,
): AsyncGenerator<readonly Proposal[]> {
  let at = after
  for await (const [key, value] of eachEntry(database, groupsOf(generation))) {
    if (zxidOfGroupKey(key) === undefined) continue
    const taken: Proposal[] = []
    for (const entry of intact(value)) {
      if (!sameZxid(entry.previous, at) || isAfter(entry.zxid, last)) continue
      at = entry.zxid
      taken.push(entry)
    }
    if (taken.length > 0) yield taken
  }
}

function intact(value: Buffer): readonly Proposal[] {
  try {
    return decodeGroup(value)
  } catch (error) {
    if (isOfMachine(error)) throw error
    // examineLog has reported it. An unreadable group is in no run.
    return []
  }
}

class Run {
  readonly #from: Zxid
  readonly #checkpoint: Zxid | undefined
  readonly #ranges: HistoryRanges
  #to: Zxid
  #hasCheckpoint: boolean

  constructor(from: Zxid, checkpoint: Zxid | undefined) {
    this.#from = from
    this.#to = from
    this.#checkpoint = checkpoint
    this.#ranges = new HistoryRanges(from)
    this.#hasCheckpoint = checkpoint !== undefined && sameZxid(from, checkpoint)
  }

  get to(): Zxid {
    return this.#to
  }

  add(group: readonly Proposal[]): void {
    for (const { zxid } of group) {
      this.#ranges.add(zxid)
      this.#to = zxid
      if (this.#checkpoint !== undefined && sameZxid(zxid, this.#checkpoint)) this.#hasCheckpoint = true
    }
  }

  summary(): LogRun {
    const { ranges } = this.#ranges.summary()
    return { from: this.#from, to: this.#to, ranges, hasCheckpoint: this.#hasCheckpoint }
  }
}
