/**
 * Replays ZooKeeper's txn logs on a snapshot. It never skips a txn: corruption or a gap in the zxids fails the import.
 * ZooKeeper: FileTxnSnapLog.fastForwardFromEdits.
 */

import { hasCode, reasonIn, ZooKeeperError } from '../../../model/errors.ts'
import type { Digest } from '../../../model/tree/digest.ts'
import { formatZxid, isAfter, isAtMost, type Zxid, zxidToBigint } from '../../../model/zxid.ts'
import type { DataFile } from './data-files.ts'
import { FuzzyTree } from './fuzzy-tree.ts'
import { recordsOf } from './log-file.ts'
import { decodeTxn } from './logged-txn.ts'
import type { Snapshot } from './snapshot-reader.ts'

export interface Replayed {
  /** The last txn that was applied. */
  zxid: Zxid
  txns: number
  /** ZooKeeper's tree digest at that txn. */
  digest: Digest | undefined
  readonly notes: string[]
}

/**
 * Applies the txns after `after` to the znodes of `snapshot`, in place.
 * @param until the last txn to apply. @default all
 * @throws DATA_CORRUPT
 */
export function replay(snapshot: Snapshot, after: Zxid, logs: readonly DataFile[], until?: Zxid): Replayed {
  const tree = new FuzzyTree(snapshot.znodes)
  const done: Replayed = { zxid: after, txns: 0, digest: snapshot.digest, notes: [] }
  const isFinished = () => until !== undefined && isAtMost(until, done.zxid)
  const first = logs.findLastIndex(log => zxidToBigint(log.zxid) <= zxidToBigint(after) + 1n)
  for (const { file } of logs.slice(Math.max(first, 0))) {
    if (isFinished()) break
    const onTornTail = (offset: number) => done.notes.push(`${file}: the unfinished txn at byte ${offset} is left out`)
    try {
      for (const bytes of recordsOf(file, onTornTail)) {
        const txn = decodeTxn(bytes)
        if (isAtMost(txn.zxid, done.zxid)) continue
        if (until !== undefined && isAfter(txn.zxid, until)) return done
        if (!follows(txn.zxid, done.zxid))
          throw lossAfter(done.zxid, `txns are missing before ${formatZxid(txn.zxid)} of ${file}`)
        tree.apply(txn)
        done.zxid = txn.zxid
        done.txns++
        if (txn.digest !== undefined || txn.changes.length > 0) done.digest = txn.digest
        if (isFinished()) break
      }
    } catch (error) {
      throw lossAfter(done.zxid, damageOf(file, error))
    }
  }
  return done
}

function follows(next: Zxid, last: Zxid): boolean {
  return (next.epoch > last.epoch && next.counter === 1) || zxidToBigint(next) === zxidToBigint(last) + 1n
}

/** Describes a decoding error. Rethrows any other error. */
export function damageOf(file: string, error: unknown): string {
  if (!hasCode(error, 'PROTOCOL_ERROR')) throw error
  return `${file} cannot be read: ${reasonIn(error)}`
}

export function lossAfter(intact: Zxid, why: string): ZooKeeperError {
  const remedy = `Use the directory of another server, or give up all later writes with --until ${formatZxid(intact)}`
  return new ZooKeeperError('DATA_CORRUPT', `${why}. ${remedy}`)
}
