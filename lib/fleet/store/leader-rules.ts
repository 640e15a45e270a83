/** What a leader does with the record that it has read, and what it writes. record-keeper.ts performs it. */

import { entriesIn } from '../../host/links/known-members.ts'
import type { Member } from '../../model/members/ensemble-config.ts'
import { bootstrapIdOf } from '../../model/members/lineage.ts'
import { compareLists, type DynamicConfig } from '../../model/members/member-list.ts'
import type { Found } from './fleet-store.ts'
import {
  type FleetRecord,
  listsClientPort,
  type MemberProcess,
  processIn,
  type RecordContent,
  type Relation,
  relationOf,
  votingIncarnations,
} from './record.ts'
import { keptSessions, type SessionFacts } from './sessions/kept-sessions.ts'

export interface ReviewFacts {
  readonly found: Found
  readonly relation: Relation | 'none'
  /** The last record of the leader's ensemble that it has seen. */
  readonly known: FleetRecord | undefined
  readonly epoch: number
}

export type Damage = 'deleted' | 'damaged' | 'rolled back'

export type Review =
  | { readonly kind: 'superseded'; readonly by: FleetRecord }
  /** The store belongs to another fleet. */
  | { readonly kind: 'conflict' }
  /** A leader of a later epoch has written. */
  | { readonly kind: 'deposed' }
  | { readonly kind: 'write'; readonly base: FleetRecord | undefined; readonly damage?: Damage }

/** Standbys that autopilot is about to promote, and the list from which it has decided. */
export interface Promotion {
  readonly incarnations: readonly string[]
  readonly list: DynamicConfig
}

export interface LeaderFacts extends SessionFacts, Pick<FleetRecord, 'keepsCopies' | 'historyKept' | 'replaceAfterMs'> {
  readonly epoch: number
  /** The last list in its log. */
  readonly list: DynamicConfig
  readonly appliedList: DynamicConfig
  readonly promoted?: Promotion | undefined
  /** The processes of former members that can hold no lease any more. */
  readonly ended: ReadonlySet<string>
  readonly sessionMs: number
  readonly hasBackup: boolean
  readonly hasOutsiders: boolean
  readonly hasClientPort: boolean
  /** See `StoreOptions`. */
  readonly isDefaultFolder?: boolean | undefined
}

/** Older ones are forgotten. */
const FORMER_PROCESSES_MAX = 254

/** A leader never writes over a later epoch, an end, a successor of its ensemble, or another fleet. */
export function reviewRecord({ found: { record, version }, relation, known, epoch }: ReviewFacts): Review {
  if (record !== undefined && (relation === 'successor' || (relation === 'own' && record.end !== undefined)))
    return { kind: 'superseded', by: record }
  if (relation === 'foreign' || relation === 'successor') return { kind: 'conflict' }
  if (record === undefined) {
    if (version !== undefined) return { kind: 'write', base: known, damage: 'damaged' }
    const isNewStore = relation === 'none' && known === undefined
    return { kind: 'write', base: known, ...(!isNewStore && { damage: 'deleted' }) }
  }
  if (relation === 'own' && record.epoch > epoch) return { kind: 'deposed' }
  // After a failover, a replaced ensemble may have written its record often enough to pass the known generation.
  const isReplaced = known !== undefined && relationOf(record.list, known.list) === 'predecessor'
  const isRolledBack = isReplaced || record.generation < (known?.generation ?? 0)
  return isRolledBack ? { kind: 'write', base: known, damage: 'rolled back' } : { kind: 'write', base: record }
}

/** A voter stays until its removal is committed. An open claim stays, like every field that the leader does not set. */
export function leaderContent(base: FleetRecord | undefined, facts: LeaderFacts): RecordContent {
  const { epoch, list, appliedList, promoted } = facts
  const voters = [appliedList, list].flatMap(votingIncarnations)
  const candidates = promoted !== undefined && compareLists(promoted.list, list) === 0 ? promoted.incarnations : []
  const isOwn = base !== undefined && bootstrapIdOf(base.list) === bootstrapIdOf(appliedList)
  const entries = entriesIn(list, appliedList)
  const sessions = keptSessions(base, facts, ({ by }) => entries.some(each => each.incarnation === by))
  return {
    ...base,
    list: appliedList,
    epoch: Math.max(epoch, isOwn ? base.epoch : 0),
    voters: [...new Set([...voters, ...candidates])].sort(),
    processes: processesAfter(base, entries, facts.ended),
    sessionMs: Math.max(facts.sessionMs, isOwn ? base.sessionMs : 0),
    keepsCopies: facts.keepsCopies,
    historyKept: facts.historyKept,
    replaceAfterMs: facts.replaceAfterMs,
    hasBackup: facts.hasBackup || base?.hasBackup,
    hasClientPort:
      facts.hasClientPort || (!facts.isDefaultFolder && entries.some(listsClientPort)) || base?.hasClientPort,
    sessions: sessions.length > 0 ? sessions : undefined,
    retired: facts.hasOutsiders || undefined,
    // An operator has recovered the ensemble.
    ...(base !== undefined && !isOwn && { tieBreak: undefined, end: undefined, lossEpoch: appliedList.version.epoch }),
  }
}

/** A member that returns registers its process before it updates its entry. So only a changed entry is newer. */
function processesAfter(
  base: FleetRecord | undefined,
  members: readonly Member[],
  ended: ReadonlySet<string>,
): readonly MemberProcess[] {
  const recorded = new Map(entriesIn(...(base ? [base.list] : [])).map(each => [each.incarnation, each.process]))
  const current = new Map<string, string>()
  for (const { incarnation, process } of members) {
    if (incarnation === undefined || process === undefined || current.has(incarnation)) continue
    const isNews = recorded.has(incarnation) && recorded.get(incarnation) !== process
    current.set(incarnation, (isNews || base === undefined ? undefined : processIn(base, incarnation)) ?? process)
  }
  const former = (base?.processes ?? []).filter(each => !current.has(each.incarnation) && !ended.has(each.process))
  const listed = [...current].map(([incarnation, process]) => ({ incarnation, process }))
  return [...former.slice(-FORMER_PROCESSES_MAX), ...listed]
}

/**
 * The record comes before a vote. `mustWrite`: the record lacks a candidate, and no write is due for it yet.
 * @param named the voters that every write since the last answered one has named
 */
export function reviewPromotion(
  named: ReadonlySet<string>,
  before: Promotion | undefined,
  { incarnations, list }: Promotion,
): { readonly promoted: Promotion; readonly isAllowed: boolean; readonly mustWrite: boolean } {
  const earlier = before?.list === list ? before.incarnations : []
  const promoted = { incarnations: [...new Set([...earlier, ...incarnations])], list }
  const isAllowed = incarnations.every(each => named.has(each))
  return { promoted, isAllowed, mustWrite: !isAllowed && promoted.incarnations.length > earlier.length }
}

/** A write may take effect without an answer. So one that drops a member ends its promotion as soon as it is sent. */
export function namedDuring(named: ReadonlySet<string>, { voters }: RecordContent): ReadonlySet<string> {
  return new Set(voters.filter(each => named.has(each)))
}

/** A lease counts from the start of the write. It ends 1 % early, for the drift of the clocks. */
export function leaseEnd(writeBeganAt: number, leaseMs: number): number {
  return writeBeganAt + 0.99 * leaseMs
}
