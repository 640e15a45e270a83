/**
 * Zab with joint consensus, in coarse steps. ../small-scope/ searches the real code in fine ones.
 * There is no network: a partition or a freeze is a run in which some members take no step together.
 */
import type { Design } from './rules.ts'
import {
  canWin,
  change,
  covers,
  idsOf,
  isQuorum,
  type List,
  lastList,
  listsOf,
  type Member,
  NOT_LEADING,
  type State,
  type Step,
  spend,
  startsWith,
  subsetsOf,
  votersOf,
} from './state.ts'

export function* zabSteps(state: State, member: Member, design: Design): Generator<Step> {
  if (member.ensemble === 0) return
  if (member.leads === 'no') return yield* elect(state, member)
  yield* replicate(state, member)
  yield* commit(state, member, design)
  if (member.leads === 'established') yield* propose(state, member, design)
}

function* elect(state: State, candidate: Member): Generator<Step> {
  const { id, ensemble } = candidate
  if (state.budget.elections === 0 || !listsOf(candidate).some(list => votersOf(list).includes(id))) return
  const open = state.members.filter(each => each.life === 'open' && each.ensemble === ensemble)
  for (const others of subsetsOf(votersOf(lastList(candidate)).replace(id, ''))) {
    const voters = open.filter(each => each.id === id || others.includes(each.id))
    if (voters.length <= others.length || !canWin(candidate, voters)) continue
    const epoch = Math.max(...voters.map(each => each.acceptedEpoch)) + 1
    const promised = change(spend(state, 'elections'), idsOf(voters), { ...NOT_LEADING, acceptedEpoch: epoch })
    yield {
      event: `${id} is elected by ${idsOf(voters)}`,
      state: change(promised, id, { leads: 'elected', currentEpoch: epoch }),
    }
  }
}

/** A voter, a standby or an empty member gets the log of the leader. */
function* replicate(state: State, leader: Member): Generator<Step> {
  const { ensemble, currentEpoch, log } = leader
  for (const each of state.members) {
    const mayFollow = each.ensemble === 0 ? leader.leads === 'established' : each.ensemble === ensemble
    if (each === leader || each.life !== 'open' || !mayFollow || each.acceptedEpoch > currentEpoch) continue
    const applied = Math.max(each.applied, leader.applied)
    if (each.log === log && each.currentEpoch === currentEpoch && each.applied === applied) continue
    const synced = { ...NOT_LEADING, ensemble, acceptedEpoch: currentEpoch, currentEpoch, log, applied }
    yield { event: `${each.id} gets the log of ${leader.id}`, state: change(state, each.id, synced) }
  }
}

/** A member that has ended counts too, because its acknowledgement may have been in flight. */
function* commit(state: State, leader: Member, design: Design): Generator<Step> {
  const { id, ensemble, currentEpoch, log } = leader
  const followers = state.members.filter(each => each.ensemble === ensemble && each.currentEpoch === currentEpoch)
  const isAcknowledged = (length: number) =>
    isQuorum(lastList(leader), idsOf(followers.filter(each => each.log[length - 1]?.zxid === log[length - 1]!.zxid)))
  const applied = log.findLastIndex((_, index) => isAcknowledged(index + 1)) + 1
  if (leader.leads === 'elected' ? applied < log.length : applied <= leader.applied) return

  const next = change(state, id, { applied, leads: 'established' })
  const [event, committed] = [`${id} commits ${applied} entries`, log.slice(0, applied)]
  if (ensemble !== state.record.ensemble || state.record.end) {
    const serves = !design.hasLeases || leader.hasLease || !design.obeys('a leader serves only with a lease')
    const isNew = state.members.every(each => each.ensemble !== ensemble || each.applied < applied)
    yield { event, state: next, violation: serves && isNew && 'an ensemble commits after its end' }
  } else if (startsWith(state.history, committed)) yield { event, state: next }
  else {
    const violation = !startsWith(committed, state.history) && 'two sides commit'
    yield { event, state: { ...next, history: committed }, violation }
  }
}

function* propose(state: State, leader: Member, design: Design): Generator<Step> {
  const { id, log } = leader
  const zxid = 100 * leader.currentEpoch + log.length
  const append = (before: State, list?: List) => change(before, id, { log: [...log, { zxid, ...(list && { list }) }] })
  const [list, ...uncommitted] = listsOf(leader) as [List, ...List[]]
  const { version, voters: former } = list
  // A leader that has lost its vote hands over.
  if (!votersOf(list).includes(id)) return
  if (state.budget.writes > 0) yield { event: `${id} proposes a write`, state: append(spend(state, 'writes')) }
  if (uncommitted.length > 0) return
  if (list.former !== undefined)
    return yield { event: `${id} ends the change`, state: append(state, { version, voters: former }) }
  if (state.budget.changes === 0) return

  const recorded = design.obeys('the record comes before a vote') ? leader.promotable : idsOf(state.members)
  const synced = idsOf(state.members.filter(each => each.ensemble === leader.ensemble))
  for (const voters of subsetsOf(synced).slice(1)) {
    if (!covers(former + recorded, voters)) continue
    // The same voters: a standby joins or leaves, or the leader closes a claim.
    const next = { version: zxid, voters, ...(voters !== former && { former }) }
    yield { event: `${id} proposes the voters ${voters}`, state: append(spend(state, 'changes'), next) }
  }
}
