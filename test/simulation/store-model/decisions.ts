/**
 * The decisions that the model leaves to the pure functions of lib/, so that the search tests those.
 * Each translates the model's state, and keeps its results, because the search asks the same many times.
 */
import { MemberLists } from '../../../lib/core/quorum/member-lists.ts'
import { tieBreakClaim } from '../../../lib/core/tie-break.ts'
import type { ZabLog } from '../../../lib/core/zab/zab-log.ts'
import { assess, type Survivor } from '../../../lib/fleet/join/recovery/assessment.ts'
import { leaderContent, namedDuring, reviewRecord } from '../../../lib/fleet/store/leader-rules.ts'
import {
  type FleetRecord,
  lostBy,
  partsOf,
  processIn,
  processName,
  type RecordContent,
  relationOf,
} from '../../../lib/fleet/store/record.ts'
import { reviewRegistration } from '../../../lib/fleet/store/registration.ts'
import { replacementOf } from '../../../lib/fleet/store/replacement.ts'
import { survivorStep } from '../../../lib/fleet/store/survivor-rules.ts'
import { mayClaim } from '../../../lib/fleet/store/tie-breaker.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { Member } from '../../../lib/model/members/ensemble-config.ts'
import { bootstrapIdField, successorOf } from '../../../lib/model/members/lineage.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'
import { idAt, type List, positionOf, type StoreRecord, setOf } from './state.ts'

/** What a survivor answers. */
export interface Answer {
  readonly id: string
  readonly epoch: number
  readonly zxid: number
  readonly list: List
}

export const leaderMayWrite = cached((record: StoreRecord, ensemble: number, epoch: number) => {
  const found = { record: realRecord(record) }
  const relation = relationOf(found.record.list, emptyList(ensemble))
  return reviewRecord({ found, relation, known: undefined, epoch }).kind === 'write'
})

/** @param lists the applied list, and each later one */
export const leaderRecord = cached((record: StoreRecord, epoch: number, lists: readonly List[], promoted: string) => {
  const [appliedList, list] = [realList(lists[0]!, record.ensemble), realList(lists.at(-1)!, record.ensemble)]
  const content = leaderContent(realRecord(record), {
    ...{ epoch, list, appliedList, promoted: { incarnations: [...promoted], list }, applied: ZERO, sessionMs: 0 },
    ...{ ended: new Set(), openSessions: new Set(), holders: new Set() },
    ...{ hasBackup: false, hasOutsiders: false, hasClientPort: false },
  })
  return modelRecord(content, record)
})

/** The members that a leader may still promote once it has sent this record. */
export const promotableDuring = cached((promotable: string, record: StoreRecord) =>
  setOf(...namedDuring(new Set(promotable), realRecord(record))),
)

/** @param lists the applied list, and each later one */
export const logAllowsClaim = cached((id: string, lists: readonly List[]) => {
  const [applied, ...later] = lists.map(list => realList(list, 1))
  const members = new MemberLists(emptyList(1), { applied: () => applied, unapplied: () => later })
  const log: Pick<ZabLog, 'lists'> = { lists: later }
  return tieBreakClaim({ self: peerId(id), members, log: log as ZabLog }) !== undefined
})

export const recordAllowsClaim = cached((record: StoreRecord, id: string, applied: number, logged: number) =>
  mayClaim(realRecord(record), id, { applied: zxid(1, applied), logged: zxid(1, logged) }),
)

/** What a member that returns writes. Undefined if it sets its data aside. */
export const registeredRecord = cached((record: StoreRecord, id: string, ensemble: number, process: number) => {
  const [real, list] = [realRecord(record), emptyList(ensemble)]
  const verdict = reviewRegistration({
    ...{ record: real, relation: relationOf(real.list, list), memberConfig: { id: peerId(id), list } },
    ...{ incarnation: id, process: processName(String(process)), hasClientPort: false, writes: true },
  })
  return typeof verdict === 'string' ? undefined : modelRecord(verdict, record)
})

export const hasUnprovenVoter = cached((record: StoreRecord, ended: string, survivors: string) => {
  const proofs = new Map([...ended].map(id => [id, { end: 'proof', runs: false } as const]))
  return replacementOf({ record: realRecord(record), proofs, survivors: new Set(survivors) }, 0).kind === 'unproven'
})

/** Whether survivors without a leader could still go on in their ensemble. */
export const survivorsMayGoOn = cached((record: StoreRecord, answers: readonly Answer[]) => {
  const all = answers.map(answer => realSurvivor(answer, record.ensemble))
  const [own, ...others] = all
  if (own === undefined) return false
  const facts = { record: realRecord(record), backup: undefined, own, others, assessment: assess(all, 'model') }
  return survivorStep(facts).kind === 'none'
})

/** What the assertion in `FleetStore.write` would object to. */
export const lostByWrite = cached((next: StoreRecord, old: StoreRecord) => {
  // The model's leader may drop a claim that its list has closed. The real one keeps it.
  const isClosed = old.tieBreak !== undefined && old.tieBreak.version < next.listVersion
  const tieBreak = next.tieBreak ?? (isClosed ? old.tieBreak : undefined)
  return lostBy(realRecord({ ...next, tieBreak }), realRecord(old))
})

function cached<Given extends readonly unknown[], Result>(decide: (...given: Given) => Result) {
  const results = new Map<string, Result>()
  return (...given: Given): Result => {
    const key = JSON.stringify(given)
    if (!results.has(key)) results.set(key, decide(...given))
    return results.get(key) as Result
  }
}

function peerId(id: string): PeerId {
  return (positionOf(id) + 1) as PeerId
}

/** Each ensemble is the successor of the one before. */
function bootstrapId(ensemble: number): string {
  return successorOf(ensemble === 0 ? undefined : bootstrapId(ensemble - 1), String(ensemble))
}

/** An entry names the first process of its member, as it does until that member has reached a leader again. */
function realList({ version, voters, former }: List, ensemble: number): DynamicConfig {
  const entry = (id: string): Member => {
    return { id: peerId(id), address: id, role: 'participant', incarnation: id, process: processName('0') }
  }
  return {
    version: zxid(1, version),
    members: [...voters].map(entry),
    ...(former !== undefined && { former: [...former].map(entry) }),
    ...bootstrapIdField(bootstrapId(ensemble)),
  }
}

function emptyList(ensemble: number, version = 0): DynamicConfig {
  return realList({ version, voters: '' }, ensemble)
}

function realSurvivor({ id, epoch, zxid: last, list }: Answer, ensemble: number): Survivor {
  const copy = { incarnation: id, address: id, faulty: false, epoch, zxid: zxid(1, last), time: 0, unused: false }
  const member = { id: peerId(id), list: realList(list, ensemble), serving: false }
  return { kind: 'member', ...member, copy: { ...copy, role: 'looking' } }
}

function realRecord({ ensemble, epoch, listVersion, voters, processes, tieBreak, end }: StoreRecord): FleetRecord {
  return {
    generation: 1,
    list: emptyList(ensemble, listVersion),
    epoch,
    voters: [...voters],
    processes: processes.map((each, position) => ({ incarnation: idAt(position), process: processName(String(each)) })),
    sessionMs: 0,
    tieBreak: tieBreak && { winner: tieBreak.winner, logged: zxid(1, tieBreak.version) },
    end: end === '' ? undefined : { by: end, sessionMs: 0 },
  }
}

/** @param old a record of the same ensemble */
function modelRecord(content: RecordContent, old: StoreRecord): StoreRecord {
  const { epoch, list, voters, tieBreak, end } = content
  return {
    ensemble: old.ensemble,
    epoch,
    listVersion: list.version.counter,
    voters: setOf(...voters),
    processes: old.processes.map((_, position) => Number(partsOf(processIn(content, idAt(position))!).id)),
    tieBreak: tieBreak && { winner: tieBreak.winner, version: tieBreak.logged.counter },
    end: end?.by ?? '',
  }
}
