/**
 * The store, and what members do with it. A member reads the record, decides and sends its write in one step. That
 * loses no behaviour, because the write fails if the record has changed since the read.
 * The real code decides (decisions.ts). A mutant hides a fact from it, or changes its result.
 */
import {
  type Answer,
  hasUnprovenVoter,
  leaderMayWrite,
  leaderRecord,
  logAllowsClaim,
  lostByWrite,
  promotableDuring,
  recordAllowsClaim,
  registeredRecord,
  survivorsMayGoOn,
} from './decisions.ts'
import type { Design } from './rules.ts'
import {
  change,
  covers,
  emptyMember,
  idsOf,
  isBetter,
  type List,
  lastList,
  listsOf,
  type Member,
  NOT_LEADING,
  positionOf,
  type State,
  type Step,
  type StoreRecord,
  spend,
  startsWith,
  subsetsOf,
  votersOf,
  type Write,
} from './state.ts'

function send(state: State, { id }: Member, fields: Partial<StoreRecord>, answer: Write['answer'], unproved = '') {
  const write = { by: id, expected: state.record, record: { ...state.record, ...fields }, answer, unproved }
  return { ...state, inFlight: [...state.inFlight, write] }
}

function hasEnded({ members, record }: State, id: string): boolean {
  const { life, process } = members[positionOf(id)]!
  return life === 'ended' || process > record.processes[positionOf(id)]!
}

/** A write takes effect. With a generation, each other write in flight then fails. */
export function* takeEffect(state: State, { isMutant, obeys }: Design): Generator<Step> {
  for (const write of state.inFlight) {
    const { by, expected, record, answer, unproved } = write
    if (expected !== state.record && JSON.stringify(expected) !== JSON.stringify(state.record)) continue
    if (![...unproved].every(id => hasEnded(state, id))) continue
    const inFlight = obeys('the record has a generation') ? [] : state.inFlight.filter(each => each !== write)
    const history = record.ensemble === expected.ensemble ? state.history : []
    const next = { ...state, record, inFlight, history, isQuiet: false }
    // A mutant must fail by the harm that it does, so the assertion does not stop it.
    const lost = isMutant ? undefined : lostByWrite(record, expected)
    const violation = lost !== undefined && `a write loses ${lost}`
    yield { event: `the write of ${by} takes effect`, state: change(next, by, answer), violation }
  }
}

/** The length of a lease passes. */
export function* wait(state: State, { hasLeases, obeys }: Design): Generator<Step> {
  if (!hasLeases) return
  const inFlight = state.inFlight.map(each =>
    each.answer.hasLease ? { ...each, answer: { ...each.answer, hasLease: false } } : each,
  )
  // An answer that comes only now would start the lease anew.
  const expired = obeys('a lease counts from the start of the write') ? idsOf(state.members) : ''
  yield { event: 'a lease passes', state: change({ ...state, inFlight, isQuiet: true }, expired, { hasLease: false }) }
}

/** The leader writes its voters, and perhaps a standby that it wants to promote. */
export function* keepRecord(state: State, leader: Member, { hasLeases, obeys }: Design): Generator<Step> {
  const { record } = state
  const { id, ensemble, currentEpoch: epoch } = leader
  if (leader.leads !== 'established') return
  const seen = {
    ...record,
    ...(!obeys('a leader never writes over another ensemble') && { ensemble }),
    ...(!obeys('a leader never writes over a later epoch') && { epoch: 0 }),
    ...(!obeys('a leader keeps an open claim') && { tieBreak: undefined }),
    ...(!obeys('a leader keeps the processes') && { processes: record.processes.map(() => 0) }),
  }
  if (!leaderMayWrite(seen, ensemble, epoch)) return

  const keepsFormer = obeys('a voter stays in the record until its removal is committed')
  const lists = listsOf(leader).map(list =>
    keepsFormer ? list : { version: list.version, voters: lastList(leader).voters },
  )
  const needed = lists.map(votersOf).join('')
  const standbys = state.members.filter(each => each.ensemble === ensemble && !needed.includes(each.id))

  for (const promoted of subsetsOf(state.budget.changes > 0 ? idsOf(standbys) : '')) {
    const content = leaderRecord(seen, epoch, lists, promoted)
    // The design does not rely on a closed claim, so the model drops it.
    const isClosed = content.tieBreak !== undefined && content.tieBreak.version < content.listVersion
    const fields = isClosed ? { ...content, tieBreak: undefined } : content
    const differs = JSON.stringify(fields) !== JSON.stringify(record)
    if (!differs && covers(leader.promotable, promoted) && leader.hasLease === hasLeases) continue
    const promotable = obeys('a write that drops a member ends its promotion at once')
      ? promotableDuring(leader.promotable, fields)
      : leader.promotable
    // It waits for the answer to its last write only.
    const before = change(change(state, id, NOT_LEADING), id, { ...leader, promotable })
    yield {
      event: `${id} sends the voters ${fields.voters}`,
      state: send(before, leader, fields, { promotable: promoted, hasLease: hasLeases }),
    }
  }
}

export function* claim(state: State, member: Member, { obeys }: Design): Generator<Step> {
  const { record } = state
  const { id, ensemble } = member
  if (state.budget.claims === 0 || ensemble === 0 || ensemble !== record.ensemble) return

  const [applied, ...later] = listsOf(member) as [List, ...List[]]
  const last = lastList(member)
  // One of two voters is in every quorum.
  const ofTwo = { version: 0, voters: `${id}Z` }
  const lists = [
    obeys('a claimant is in every quorum of its applied list') ? applied : ofTwo,
    ...(obeys('a claimant is in every quorum of its later lists') ? later : []),
  ]
  if (!logAllowsClaim(id, lists)) return

  const seen = {
    ...record,
    ...(!obeys('an ensemble that has ended takes no claim') && { end: '' }),
    ...(!obeys('the list of a claimant is as late as that of the record') && { listVersion: 0 }),
    ...(!obeys('an open claim bars the other voter') && { tieBreak: undefined }),
  }
  const closing = obeys('only an applied list closes a claim') ? applied : last
  if (!recordAllowsClaim(seen, id, closing.version, last.version)) return
  const tieBreak = { winner: id, version: last.version }
  yield { event: `${id} claims`, state: send(spend(state, 'claims'), member, { tieBreak }, { won: last.version }) }
}

/** The winner of a tie-break logs a list in which it is the only voter. */
export function* goOnAlone(state: State, winner: Member, { obeys }: Design): Generator<Step> {
  const { id, won, log } = winner
  if (won === 0 || (lastList(winner).version !== won && obeys('the winner still has the list of its claim'))) return
  const acceptedEpoch = winner.acceptedEpoch + 1
  const zxid = 100 * acceptedEpoch + log.length
  const entry = { zxid, list: { version: zxid, voters: id } }
  const isCurrent = winner.ensemble === state.record.ensemble
  yield {
    event: `${id} goes on alone`,
    state: change(state, id, { ...NOT_LEADING, won: 0, acceptedEpoch, log: [...log, entry] }),
    violation: isCurrent && !startsWith(log, state.history) && 'the winner lacks an acknowledged write',
  }
}

const ENDED = { ...NOT_LEADING, life: 'ended', won: 0, mayStart: 0 } as const

export function* crash(state: State, { id }: Member): Generator<Step> {
  if (state.budget.crashes > 0) yield { event: `${id} crashes`, state: change(spend(state, 'crashes'), id, ENDED) }
}

/** The graceful stop of the last voter. */
export function* stop(state: State, member: Member, { obeys }: Design): Generator<Step> {
  const { id, ensemble } = member
  if (state.budget.stops === 0 || ensemble === 0 || ensemble !== state.record.ensemble) return
  if (listsOf(member).some(list => votersOf(list) !== id) && obeys('only the last voter writes the end')) return
  yield { event: `${id} stops`, state: send(change(spend(state, 'stops'), id, ENDED), member, { end: id }, {}) }
}

/** A member with a disk starts again. */
export function* restart(state: State, member: Member, { obeys }: Design): Generator<Step> {
  const { record } = state
  const { id, ensemble, process } = member
  if (member.life === 'ended') {
    const life = obeys('a restarted member writes its process before it opens') ? 'restarting' : 'open'
    const next = change(spend(state, 'restarts'), id, { life, process: process + 1 })
    if (state.budget.restarts > 0) yield { event: `${id} restarts`, state: next }
    return
  }
  const registered = registeredRecord(record, id, ensemble, process)
  if (registered === undefined)
    return yield { event: `${id} sets its data aside`, state: change(state, id, emptyMember(id, process)) }
  const { end } = obeys('a member that returns takes back its end') ? registered : record
  yield { event: `${id} sends its process`, state: send(state, member, { ...registered, end }, { life: 'open' }) }
}

/** The first start, a restoration and a recovery: a member names itself as the voter of the next ensemble. */
export function* replace(state: State, member: Member, design: Design): Generator<Step> {
  const { record } = state
  const { id, process } = member
  if (state.budget.replacements === 0) return
  const ensemble = record.ensemble + 1
  const processes = record.processes.with(positionOf(id), process)
  const successor = { ensemble, epoch: 0, listVersion: 0, voters: id, processes, tieBreak: undefined, end: '' }
  for (const { proved, unproved } of proofsOfEnd(spend(state, 'replacements'), member, design)) {
    const next = send(proved, member, successor, { mayStart: ensemble }, unproved)
    yield { event: `${id} sends ensemble ${ensemble}`, state: next }
    // A survivor that finds a newer backup leaves the restoration to an empty instance.
    if (member.ensemble === record.ensemble && !record.end && !design.hasLeases)
      yield { event: `${id} sends the end`, state: send(proved, member, { end: id }, {}, unproved) }
  }
}

interface Proof {
  /** The state once the survivors have answered. */
  readonly proved: State
  readonly unproved: Write['unproved']
}

function* proofsOfEnd(state: State, asking: Member, { hasLeases, obeys }: Design): Generator<Proof> {
  const { record } = state
  const { ensemble, voters, end } = record
  if (ensemble === 0 || end || state.isQuiet) return yield { proved: state, unproved: '' }
  if (hasLeases) return

  const ended = [...voters].filter(id => hasEnded(state, id)).join('')
  for (const missing of subsetsOf(voters.replace(asking.life === 'open' ? asking.id : '', ''))) {
    const running = [...missing].filter(id => !hasEnded(state, id)).join('')
    const provesLater = !obeys('the proofs come before the answers of the survivors')
    const answering = state.members.filter(
      ({ id }) => id === asking.id || (voters.includes(id) && !missing.includes(id)),
    )
    const needsProofs = !provesLater && obeys('each voter has ended or is a survivor')
    if (needsProofs && hasUnprovenVoter(record, ended, idsOf(answering))) continue

    const survivors = answering.filter(each => each.ensemble === ensemble)
    const isForeign = (each: Member) =>
      !survivors.includes(each) && voters.includes(each.id) && !hasEnded(state, each.id)
    if (answering.some(({ life }) => life !== 'open')) continue
    if (answering.some(isForeign) && obeys('a survivor belongs to the ensemble of the record')) continue

    const seen = obeys('a survivor with an open claim counts as a quorum') ? record : { ...record, tieBreak: undefined }
    if (survivorsMayGoOn(seen, answersOf(survivors, obeys))) continue

    const proved = obeys('a survivor has no leader') ? change(state, idsOf(survivors), NOT_LEADING) : state
    yield { proved, unproved: provesLater ? running : '' }
  }
}

/** The mutant looks only at the voters of the best copy. */
function answersOf(survivors: readonly Member[], obeys: Design['obeys']): Answer[] {
  const best = survivors.find(one => !survivors.some(other => isBetter(other, one)))!
  return survivors.map(each => {
    const own = lastList(each)
    const list = obeys('the survivors can elect none of them') ? own : { ...lastList(best), version: own.version }
    return { id: each.id, epoch: each.currentEpoch, zxid: each.log.at(-1)!.zxid, list }
  })
}

export function* startEnsemble(state: State, { id, process, mayStart }: Member): Generator<Step> {
  if (mayStart === 0) return
  const log = [{ zxid: 100, list: { version: 100, voters: id } }]
  const first = { ensemble: mayStart, acceptedEpoch: 1, currentEpoch: 1, log, leads: 'elected' } as const
  const next = change(change(state, id, NOT_LEADING), id, { ...emptyMember(id, process), ...first })
  yield { event: `${id} starts ensemble ${mayStart}`, state: next }
}
