/**
 * Autopilot's decision as a pure function: one change of the member list with its reason, or the reasons to wait.
 *
 * - The new voters have a quorum, and survive at least as many further failures as the old ones.
 * - A swap is a single change, so the number of voters stays the same throughout.
 * - The change is conditional on the version of the list that it was computed from.
 */
import type { PeerId } from '../../model/ids.js'
import type { Member } from '../../model/members/ensemble-config.js'
import type { Zxid } from '../../model/zxid.js'
import { EnsembleHealth, idsOf, named, type Situation, without } from './voter-safety.js'
import { asStandby, madeOdd, mostDispensable, votesInZone, withMore, withSuccessors } from './voter-selection.js'

export interface Step {
  readonly change: { readonly join: readonly Member[]; readonly leave: readonly PeerId[]; readonly version: Zxid }
  readonly reason: string
}

export interface Decision {
  readonly step?: Step
  /** If there is no step: why the list differs from the wanted one. */
  readonly waiting: readonly string[]
  /** How many failures the voters survive before the step. */
  readonly failuresSurvived: number
}

export function decide(situation: Situation): Decision {
  const ensemble = new EnsembleHealth(situation)
  const { former, version } = situation.list
  const survived = ensemble.failuresSurvived(ensemble.voters)
  const failuresSurvived = Math.max(0, survived)
  if (former !== undefined) return { failuresSurvived, waiting: ['a change of the voters is in progress'] }
  if (!ensemble.hasQuorum(ensemble.voters)) return { failuresSurvived, waiting: ['no quorum keeps up with the leader'] }
  const waiting: string[] = []
  for (const rule of rules) {
    const plan = rule(ensemble)
    if (plan === undefined) continue
    if (typeof plan === 'string') waiting.push(plan)
    else if (ensemble.hasQuorum(plan.voters) && ensemble.failuresSurvived(plan.voters) >= survived)
      return { failuresSurvived, waiting: [], step: stepOf(ensemble, plan, version) }
    else waiting.push(`${plan.why}, but too few of the other voters keep up with the leader`)
  }
  return { failuresSurvived, waiting }
}

function stepOf(ensemble: EnsembleHealth, { voters, cleared = [], why }: Plan, version: Zxid): Step {
  const promoted = without(voters, ensemble.voters)
  const formerVoters = without(ensemble.voters, voters)
  // A voter that is linked but lags may still catch up.
  const isGone = (voter: Member) =>
    voter.leaving || (ensemble.isLost(voter) && ensemble.seen(voter).awayMs !== undefined)
  const removed = [...formerVoters.filter(isGone), ...cleared]
  const demoted = without(formerVoters, removed)
  const actions = Object.entries({ promotes: promoted, demotes: demoted, removes: removed })
    .filter(([, members]) => members.length > 0)
    .map(([action, members]) => `${action} ${named('member', members)}`)
  return {
    change: { join: [...promoted, ...demoted.map(asStandby)], leave: idsOf(removed), version },
    reason: `${actions.join(' and ')}: ${why}`,
  }
}

interface Plan {
  readonly voters: readonly Member[]
  /** The non-voters to remove from the list. */
  readonly cleared?: readonly Member[]
  readonly why: string
}

/** A string is the reason why the rule waits. */
type Rule = (ensemble: EnsembleHealth) => Plan | string | undefined

/** How long a lagging member is expected to catch up. Most members lag briefly after an election. */
const EXPECTED_MS = 1000

/** The rules, most urgent first. Each proposes the next voters, gives a reason to wait, or is skipped. */
const rules: readonly Rule[] = [releaseVoters, releaseOthers, replace, grow, makeOdd, spread, clearStandbys]

/** A leaving process exits soon, so any caught-up standby may replace it. Without one, the list shrinks. */
function releaseVoters(ensemble: EnsembleHealth): ReturnType<Rule> {
  const leaving = ensemble.voters.filter(voter => voter.leaving)
  if (leaving.length === 0) return undefined
  const standbys = ensemble.ready.length >= leaving.length ? ensemble.ready : ensemble.standbys.filter(ensemble.isUp)
  const isExpected = (member: Member) => !ensemble.seen(member).caughtUp && ensemble.seen(member).forMs < EXPECTED_MS
  if (standbys.length < leaving.length && ensemble.standbys.some(isExpected))
    return `${named('voter', leaving)} asked to leave, and a standby may be about to catch up`
  let voters: readonly Member[] = withSuccessors(ensemble, leaving, standbys)
  if (!voters.some(ensemble.isUp)) voters = [...voters, ...leaving.filter(({ id }) => id === ensemble.leader)]
  const released = without(leaving, voters)
  if (released.length === 0) return `voter ${ensemble.leader} asked to leave, but no other member can take over`
  // Drop voters that are down until the rest is a quorum.
  while (ensemble.isPlain && !ensemble.hasQuorum(voters)) {
    const down = mostDispensable(ensemble, voters)
    if (down === undefined || isExpected(down)) break
    voters = without(voters, [down])
  }
  return { voters: madeOdd(ensemble, voters), why: `${named('voter', released)} asked to leave` }
}

function releaseOthers({ voters, nonVoters }: EnsembleHealth): ReturnType<Rule> {
  const cleared = nonVoters.filter(member => member.leaving)
  return cleared.length === 0 ? undefined : { voters, cleared, why: `${named('member', cleared)} asked to leave` }
}

function replace(ensemble: EnsembleHealth): ReturnType<Rule> {
  const { voters, ready, options } = ensemble
  const down = voters.filter(voter => !ensemble.seen(voter).caughtUp)
  // A new leader waits, because its followers connect one after the other.
  if (down.length === 0 || ensemble.seen({ id: ensemble.leader }).forMs < EXPECTED_MS) return undefined
  const lost = down.filter(ensemble.isLost)
  const limit = `${options.replaceAfterMs} ms (replaceAfterMs)`
  if (lost.length === 0) return `${named('voter', down)} may still return within ${limit}`
  const why = (gone: readonly Member[]) => `${named('voter', gone)} did not follow the leader for ${limit}`
  const replaced = lost.slice(0, ready.length)
  if (replaced.length > 0) return { voters: withSuccessors(ensemble, replaced, ready), why: why(replaced) }
  const surplus = ensemble.isPlain ? lost.slice(0, Math.max(0, voters.length - options.voters)) : []
  if (surplus.length === 0) return `${why(lost)}, and no standby is ready`
  return {
    voters: madeOdd(ensemble, without(voters, surplus)),
    why: `${why(surplus)}, and only ${options.voters} voters are wanted`,
  }
}

function grow(ensemble: EnsembleHealth): ReturnType<Rule> {
  const { voters, ready, options } = ensemble
  if (!ensemble.isPlain || voters.length === options.voters) return undefined
  const why = `${options.voters} voters are wanted, and the list has ${voters.length}`
  if (voters.length > options.voters) return `${why}, but fewer would survive fewer failures`
  const choices = [7, 5, 3]
    .filter(count => count > voters.length && count <= Math.min(options.voters, voters.length + ready.length))
    .map(count => withMore(voters, ready, count - voters.length))
  if (choices.length === 0) return `${why}, but too few standbys are ready for the next odd number`
  const more = choices.find(choice => ensemble.survivesZone(choice) || !ensemble.survivesZone(voters))
  return more === undefined
    ? `${why}, but with the ready standbys the quorum would depend on one zone`
    : { voters: more, why }
}

function makeOdd(ensemble: EnsembleHealth): ReturnType<Rule> {
  const voters = madeOdd(ensemble, ensemble.voters)
  // A member that has just arrived or left may change the choice. For a new leader, that is every member.
  if (voters === ensemble.voters || ![...ensemble.voters, ...ensemble.standbys].every(ensemble.isSteady))
    return undefined
  return { voters, why: `${ensemble.voters.length} voters survive no more failures than ${voters.length}` }
}

function spread(ensemble: EnsembleHealth): ReturnType<Rule> {
  const { voters, ready } = ensemble
  const crowded = mostDispensable(ensemble, voters)
  if (!ensemble.isPlain || crowded === undefined || !voters.every(ensemble.isUp)) return undefined
  const votes = votesInZone(voters, crowded)
  const elsewhere = ready.filter(standby => standby.zone !== undefined && votesInZone(voters, standby) < votes - 1)
  if (elsewhere.length === 0) return undefined
  const where = crowded.zone === undefined ? 'name no zone' : `are in zone ${JSON.stringify(crowded.zone)}`
  return { voters: withSuccessors(ensemble, [crowded], elsewhere), why: `${votes} of ${voters.length} voters ${where}` }
}

function clearStandbys({ voters, standbys, seen, options }: EnsembleHealth): ReturnType<Rule> {
  const cleared = standbys.filter(standby => (seen(standby).awayMs ?? 0) >= options.replaceAfterMs)
  if (cleared.length === 0) return undefined
  return {
    voters,
    cleared,
    why: `${named('standby', cleared)} stayed away for ${options.replaceAfterMs} ms (replaceAfterMs)`,
  }
}
