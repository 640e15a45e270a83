/** What a member without a leader does once the other voters have ended, as pure functions. survivor.ts performs it. */
import { voterSetsOf } from '../../core/quorum/member-lists.ts'
import { quorumInEach } from '../../core/quorum/quorum.ts'
import type { MemberState } from '../../host/contracts/join-messages.ts'
import { recoveriesOf, zxidIn } from '../../model/members/lineage.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import { compareZxid, isAfter, sameZxid, type Zxid } from '../../model/zxid.ts'
import type { Assessment, Survivor } from '../join/recovery/assessment.ts'
import { type FleetRecord, haveAllWaited, type RecordContent, UNRECORDED_EPOCHS } from './record.ts'

export interface SurvivorFacts {
  readonly record: FleetRecord
  /** The zxid of the latest backup. */
  readonly backup: Zxid | undefined
  readonly own: Pick<Survivor, 'copy'>
  /** The answers of the other members, from after the proofs. */
  readonly others: readonly Pick<MemberState, 'copy'>[]
  /** A string if the members that answer have lost no quorum. */
  readonly assessment: Assessment | string
}

export type SurvivorStep =
  /** The ensemble may go on without the store. */
  | { readonly kind: 'none' }
  /** The ensemble has ended, and its backup is newer than this copy. */
  | { readonly kind: 'give-way' }
  /** No member has a copy. This one ends the ensemble, so that the backup is restored. */
  | { readonly kind: 'end-without-copy'; readonly survivors: ReadonlySet<string> }
  /** `defer`: another survivor has the best copy. `end`: this one has it, but the backup is newer. */
  | {
      readonly kind: 'defer' | 'end' | 'recover'
      readonly survivors: ReadonlySet<string>
      readonly assessment: Assessment
    }

/** A step with `survivors` must wait until the ensemble may be replaced (replacement.ts). */
export function survivorStep({ record, backup, own, others, assessment }: SurvivorFacts): SurvivorStep {
  const { incarnation, zxid } = own.copy
  const isBackupNewer = backup !== undefined && isAfter(backup, zxid)
  if (record.end !== undefined && isBackupNewer) return { kind: 'give-way' }
  if ([own, ...others].every(hasNoCopy)) {
    const isFirstVoter = record.voters.includes(incarnation)
    return isFirstVoter ? { kind: 'none' } : { kind: 'end-without-copy', survivors: new Set([incarnation]) }
  }
  if (typeof assessment === 'string' || mayGoOn(assessment, record)) return { kind: 'none' }
  const survivors = new Set(assessment.survivors.map(({ copy }) => copy.incarnation))
  if (assessment.survivors[0]!.copy.incarnation !== incarnation) return { kind: 'defer', survivors, assessment }
  return { kind: isBackupNewer ? 'end' : 'recover', survivors, assessment }
}

export function hasNoCopy({ copy }: Pick<MemberState, 'copy'>): boolean {
  return copy?.epoch === 0 && copy.role === 'looking'
}

/** Whether any survivor could still be elected by the others, or use its claim for a tie-break. */
function mayGoOn({ survivors }: Assessment, { tieBreak }: FleetRecord): boolean {
  const isNoBetter = ({ copy }: Survivor, than: Survivor) =>
    (copy.epoch - than.copy.epoch || compareZxid(copy.zxid, than.copy.zxid)) <= 0
  return survivors.some(candidate => {
    const list = candidate.copy.logged ?? candidate.list
    const backers = survivors.filter(each => isNoBetter(each, candidate)).map(({ id }) => id)
    const hasClaim = tieBreak?.winner === candidate.copy.incarnation && sameZxid(tieBreak.logged, list.version)
    return hasClaim || quorumInEach(voterSetsOf(list)).isQuorum(backers)
  })
}

/**
 * The record of an ensemble that has ended after a crash.
 * @param holders the members that may still hold leases. Those of all other processes have ended.
 */
export function endedRecord(
  record: FleetRecord,
  holders: ReadonlySet<string>,
  lossEpoch = record.epoch + UNRECORDED_EPOCHS + 1,
): RecordContent {
  const processes = record.processes.filter(({ incarnation }) => holders.has(incarnation))
  const end = { sessionMs: 0, ...(haveAllWaited(record) && { hasWaited: true as const }) }
  return { ...waitedOut(record), processes, end, lossEpoch }
}

/** The record of the ensemble that `voter` recovers from its copy. */
export function recoveredRecord(record: FleetRecord, list: DynamicConfig, voter: string): RecordContent {
  const { epoch } = list.version
  const kept = () => zxidIn(recoveriesOf(list)[0]!)
  const lacksWrites = record.end?.zxid !== undefined && isAfter(record.end.zxid, kept())
  const lossEpoch = record.end === undefined || lacksWrites ? epoch : record.lossEpoch
  const losses = lacksWrites ? [{ kept: kept(), epoch, lacksStored: true }] : record.losses
  return { ...waitedOut(record), list, epoch, voters: [voter], tieBreak: undefined, end: undefined, lossEpoch, losses }
}

/** The wait before the end has covered what a failover has lost. So the write gets the present timeline. */
function waitedOut({ timeline: _, ...record }: FleetRecord): RecordContent {
  return record
}
