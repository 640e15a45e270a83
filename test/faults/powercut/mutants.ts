/**
 * Mutants of the store of the recorded process, which the power-cut test must detect:
 * - `unsynced`: nothing is synced (`sync: false`).
 * - `unsynced-log`: only the groups of the log are not synced.
 * - `mark-first`: the durable watermark covers a group before that group is on disk.
 * - `no-directory-sync`: syncing the names of new write-ahead files is left to LevelDB.
 * - `plain-compaction`: the same, but only for the files that a compaction begins.
 *
 * They replace LevelDB's own calls, so the store needs no switch for them.
 */
import { Level } from 'level'
import { decodeGroup } from '../../../lib/model/codec/record.ts'
import { WriteAheadNames } from '../../../lib/storage/level/leveldb/write-ahead-names.ts'
import { WriteAheadPadding } from '../../../lib/storage/level/leveldb/write-ahead-padding.ts'
import { DurableWatermark } from '../../../lib/storage/level/log/durable-watermark.ts'

export const mutants = ['unsynced', 'unsynced-log', 'mark-first', 'no-directory-sync', 'plain-compaction'] as const
export type Mutant = (typeof mutants)[number]

type Options = Record<string, unknown>
interface Insides {
  _put(key: Buffer, value: Buffer, options: Options): Promise<void>
  _chainedBatch(): { _write(options: Options): Promise<void> }
}

const GROUP = 'L'.charCodeAt(0)

export function applyMutant(bug: Mutant): void {
  const level = Level.prototype as unknown as Insides
  const { _put: put, _chainedBatch: chainedBatch } = level
  if (bug === 'no-directory-sync') {
    WriteAheadNames.prototype.settled = () => Promise.resolve()
    return
  }
  if (bug === 'plain-compaction') {
    WriteAheadNames.prototype.aroundCompaction = compact => compact()
    // Otherwise the padding of a deleted file could fail the recording, before any image shows a loss.
    WriteAheadPadding.prototype.before = () => Promise.resolve()
    return
  }
  if (bug === 'mark-first') {
    let mark: DurableWatermark | undefined
    const open = DurableWatermark.open
    DurableWatermark.open = async (...all) => {
      mark = await open.apply(DurableWatermark, all)
      return mark
    }
    level._put = async function (this: Insides, key, value, options) {
      if (key[0] === GROUP) await mark?.lower({ zxid: decodeGroup(value).at(-1)!.zxid })
      return put.call(this, key, value, options)
    }
    return
  }
  level._put = function (this: Insides, key, value, options) {
    const sync = bug === 'unsynced-log' && key[0] !== GROUP
    return put.call(this, key, value, { ...options, sync })
  }
  if (bug === 'unsynced-log') return
  level._chainedBatch = function (this: Insides) {
    const batch = chainedBatch.call(this)
    const write = batch._write
    batch._write = options => write.call(batch, { ...options, sync: false })
    return batch
  }
}
