/**
 * Reads the log once, when the store opens: verifies each record's CRC, and the chain (D1, D3, Z14).
 * - A torn tail is truncated. If an acknowledged entry is lost, opening fails.
 * - Bad records from before the checkpoint only shorten the log. Txns up to the checkpoint are not decoded.
 */

import { decodeGroup, decodeGroupHeaders } from '../../../model/codec/record.ts'
import { hasCode, reasonIn } from '../../../model/errors.ts'
import type { HistorySummary } from '../../../model/messages/log-summary.ts'
import type { Proposal, ProposalHeader } from '../../../model/messages/txn.ts'
import { formatZxid, isAfter, isAtMost, type Zxid } from '../../../model/zxid.ts'
import { groupError, type LogBounds, LogValidator } from '../../log-validator.ts'
import type { LostHistory } from '../../storage.ts'
import { type Database, dataLost } from '../leveldb/database.ts'
import { type KeyRange, zxidOfGroupKey } from '../leveldb/keys.ts'
import { entriesOf } from '../leveldb/sliced-reads.ts'
import { type Now, TimeSlice } from '../leveldb/time-slice.ts'
import { LogSegments } from './log-segments.ts'

export interface ScannedLog {
  readonly last: Zxid
  readonly suffix: readonly Proposal[]
  readonly suffixBytes: number
  readonly history: HistorySummary
  readonly segments: LogSegments
  /** Keys of torn and bad groups, to be deleted in one batch with the new base. */
  readonly cut: readonly Buffer[]
  readonly lost: LostHistory | undefined
}

export async function scanLog(database: Database, groups: KeyRange, bounds: LogBounds, now: Now): Promise<ScannedLog> {
  const validator = new LogValidator(bounds)
  const timeSlice = new TimeSlice(now)
  let segments = new LogSegments()
  let suffixBytes = 0
  const cut: Buffer[] = []

  for await (const found of entriesOf(database, groups)) {
    timeSlice.begin()
    for (const [key, value] of found) {
      if (timeSlice.isOver(value.length)) await timeSlice.next()
      const first = zxidOfGroupKey(key)
      if (first !== undefined && isAtMost(first, bounds.base)) continue
      const group = readNeeded(first, value, bounds.checkpoint)
      const verdict = validator.take(first, group)
      if (verdict === 'cut' || typeof group === 'string') {
        cut.push(key)
        continue
      }
      if (verdict === 'begins') segments = new LogSegments()
      segments.add(group[0]!.previous, group, value.length)
      if (isAfter(validator.last, bounds.checkpoint)) suffixBytes += value.length
    }
  }

  const { last, suffix, history, damage, lost } = validator
  if (damage !== undefined) throw dataLost(`${database.location} is damaged: ${damage}`)
  return { last, suffix, suffixBytes, history, segments, cut, lost }
}

/** The group, or why it is invalid on its own. Throws DATA_TOO_NEW for an intact group of a later version. */
export function readGroup(first: Zxid | undefined, value: Buffer): readonly Proposal[] | string {
  return checked(first, value, decodeGroup)
}

/** As `readGroup`, but only the headers if the checkpoint covers the whole group. */
function readNeeded(first: Zxid | undefined, value: Buffer, checkpoint: Zxid): readonly ProposalHeader[] | string {
  if (first === undefined || isAfter(first, checkpoint)) return readGroup(first, value)
  const headers = checked(first, value, decodeGroupHeaders)
  return typeof headers === 'string' || isAtMost(headers.at(-1)!.zxid, checkpoint) ? headers : readGroup(first, value)
}

function checked<Entry extends ProposalHeader>(
  first: Zxid | undefined,
  value: Buffer,
  decode: (value: Buffer) => readonly Entry[],
): readonly Entry[] | string {
  if (first === undefined) return 'a malformed key'
  try {
    const group = decode(value)
    return groupError(first, group) ?? group
  } catch (error) {
    if (!hasCode(error, 'DATA_CORRUPT')) throw error
    return `at ${formatZxid(first)}: ${reasonIn(error)}`
  }
}
