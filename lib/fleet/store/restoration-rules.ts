/**
 * What a peer without data may do with the store when no member serves, as pure functions. restoration.ts performs it.
 * - It begins empty only if the store says that there never was a backup.
 * - An operator's token stands in for a proof, a lost record or a damaged backup. It names one state of the store.
 */

import type { MemberState } from '../../host/contracts/join-messages.ts'
import { CRC_START, crcText, crcValue } from '../../model/crc32.ts'
import { blockingCause, type HealthCause } from '../../model/health-causes.ts'
import { bootstrapIdField, bootstrapIdOf, originOf } from '../../model/members/lineage.ts'
import { RECORD_READ_MS, RECORD_REPAIR_MS } from '../../model/timing.ts'
import { formatZxid, ZERO } from '../../model/zxid.ts'
import type { StoredBackup } from '../../store/backup-reader.ts'
import type { Found } from './fleet-store.ts'
import { type FleetRecord, relationOf } from './record.ts'

export interface RestorationFacts {
  readonly found: Found
  readonly backup: StoredBackup | undefined
  /** A fleet has begun to move to this store. */
  readonly hasMove: boolean
  /** The data directory has restored data. */
  readonly hasData: boolean
  /** The options let this peer begin a fleet by the store alone. */
  readonly mayBegin: boolean
  /** The option `recover`. */
  readonly recover: string | undefined
  /** The ms since this peer last saw the store fail, or have a record. Infinite if it never has. */
  readonly emptyMs: number
  /** A member of this store's fleet runs on this host. */
  readonly hasFleetHere?: boolean
  /** The ms since this peer first found the store empty, if a fleet on another host could use it. */
  readonly sharedEmptyMs?: number | undefined
  /** The store is in the default folder of `start()`, and no member runs that could complete it. */
  readonly isDeserted?: boolean | undefined
}

/**
 * - `bootstrap`: the rules of a fleet without a store apply.
 * - `refuse`: the directory and the store both have data.
 * - `begin`: write the record now.
 * - `replace`: write it once the voters have ended (replacement.ts).
 * - A cause: wait.
 */
export type RestorationStep = 'bootstrap' | 'refuse' | 'begin' | 'replace' | HealthCause

export function restorationStep(facts: RestorationFacts): RestorationStep {
  const { found, backup, hasMove, hasData, mayBegin, recover, emptyMs } = facts
  if (found.version === undefined && backup === undefined) {
    if (hasMove && !hasData) return blockingCause('store-conflict', HAS_NOT_MOVED, BACK_TO_OLD_STORE)
    if (emptyMs < RECORD_REPAIR_MS) return blockingCause('store-waits', MAY_BE_EMPTIED)
    if (facts.hasFleetHere) return blockingCause('store-waits', RUNS_HERE, STOP_IT)
    if ((facts.sharedEmptyMs ?? FIRST_START_MS) < FIRST_START_MS) return blockingCause('joining', MAY_BE_NEW)
    return mayBegin && !hasData ? 'begin' : 'bootstrap'
  }
  if (hasData) return 'refuse'
  const token = tokenOf(found, backup)
  if (recover === token) return 'begin'
  // A kill after `git clean` leaves whichever objects the members have written again.
  if (facts.isDeserted && found.version === undefined) return 'begin'
  if (facts.isDeserted && found.record !== undefined && (found.record.retired || backup === undefined)) return 'replace'
  return whyNotRestored(found, backup, token) ?? 'replace'
}

/** A leader that reads the record in time has written it again by then. Each new fleet waits this long, once. */
const FIRST_START_MS = RECORD_READ_MS + 1000
const MAY_BE_NEW = `the store is empty. A fleet that runs gets ${FIRST_START_MS / 1000} s to write its record again`
const RUNS_HERE = 'the store is empty, but a process on this host still runs the fleet that has used it'
const STOP_IT = 'This instance joins that fleet once its record is back. To begin empty, stop all its instances first'
const HAS_NOT_MOVED =
  'a fleet has begun to move to this store, and its data have not arrived. None of its members answers'
const BACK_TO_OLD_STORE =
  'If it runs, check VIVARIUM_JOIN. If it has crashed, start it with its old store, which has the data. ' +
  'To begin empty, move all objects of this store aside, or name an empty one'
const MAY_BE_EMPTIED =
  'the store is empty, and may just have lost its objects. ' +
  `A fleet that runs gets ${RECORD_REPAIR_MS / 1000} s to write its record again, before this instance begins empty`

/** Whether a member that answers has a copy of the present ensemble. The fleet then goes on from that. */
export function hasSurvivor(record: FleetRecord | undefined, members: readonly MemberState[]): boolean {
  const isReplaced = ({ list }: MemberState) => record !== undefined && relationOf(record.list, list) === 'successor'
  return members.some(each => !isReplaced(each) && !each.copy?.faulty && each.copy?.epoch !== 0)
}

/** A reason that no proof and no wait can remove. */
function whyNotRestored({ record, version }: Found, backup: StoredBackup | undefined, token: string) {
  const damaged = (why: string, risk: string) => blockingCause('store-damaged', why, offerOf(token, risk))
  const ifNoneRuns = 'A leader that runs writes it again. If no instance of the fleet runs'
  if (record === undefined)
    return damaged(`the record in the store is ${version === undefined ? 'missing' : 'damaged'}`, ifNoneRuns)
  if (record.retired) {
    const next = `Set VIVARIUM_JOIN to find it. ${offerOf(token, 'To go on from the backup, which may be old')}`
    return blockingCause(
      'store-conflict',
      'the fleet has gone on with members that have no store, or another one',
      next,
    )
  }
  if (backup === undefined)
    return record.hasBackup ? damaged('the backup is missing from the store', 'Put it back. To begin empty') : undefined
  const isForeign = originOf(bootstrapIdField(backup.bootstrapId)) !== originOf(record.list)
  return isForeign ? damaged('the backup in the store is of another fleet', 'To go on from it') : undefined
}

export function tokenOf({ record, version }: Found, backup: StoredBackup | undefined): string {
  const state = `${bootstrapIdOf(record?.list) ?? version} ${record?.generation} ${backup?.bootstrapId}`
  const checksum = crcValue(crcText(CRC_START, state)) >>> 0
  return `${formatZxid(backup?.zxid ?? ZERO)}-${checksum.toString(16).padStart(12, '0')}`
}

export const IF_STOPPED =
  'They may run, so check the network first. If they are stopped for good, and so are the holders of their leases'

export function offerOf(token: string, risk: string): string {
  return `${risk}, start one instance with VIVARIUM_RECOVER=${token} (the option recover)`
}
