/**
 * The rules of autopilot. Each proposes the next voters, gives a reason to wait, or is skipped.
 *
 * - If the permanent voters are a quorum and the list has enough permanent members, they stay a quorum. The exceptions
 *   are a rollout to memory with a store, and a single voter: any standby takes over while it restarts.
 * - A member that leaves or stops gets no vote, unless the data would otherwise be left with one that does not return.
 */
import type { Member } from '../../model/members/ensemble-config.ts'
import { preferDisks } from './disk-votes.ts'
import { EXPECTED_MS } from './member-health.ts'
import { shrinkToTwo, spreadNodes } from './node-rules.ts'
import { type EnsembleHealth, isStandby, named, without } from './voter-safety.ts'
import {
  keepsNodes,
  keepsZones,
  madeOdd,
  mostDispensable,
  onlyVoter,
  stayCost,
  temporaryAmong,
  votesInService,
  votesInZone,
  withMore,
  withSuccessors,
} from './voter-selection.ts'

export interface Plan {
  readonly voters: readonly Member[]
  /** The non-voters to remove from the list. */
  readonly cleared?: readonly Member[]
  readonly why: string
}

/** A string is the reason why the rule waits. */
type Rule = (ensemble: EnsembleHealth) => Plan | string | undefined

const ONLY_TEMPORARY = 'but with the ready standbys the quorum would depend on temporary members'

/** Most urgent first. */
export const rules: readonly Rule[] = [
  releaseVoters,
  handOver,
  shrinkToOne,
  releaseOthers,
  succeedEnded,
  removeEnded,
  succeedAtAddress,
  preferPermanent,
  replace,
  grow,
  makeOdd,
  spread,
  spreadNodes,
  shrinkToTwo,
  spreadServices,
  preferDisks,
  clearStandbys,
  reportCrashLoops,
]

/** Whether a member that lags may be about to catch up. */
export function isExpected(ensemble: EnsembleHealth, member: Member): boolean {
  const { caughtUp, forMs } = ensemble.seen(member)
  return (
    !caughtUp && (forMs < EXPECTED_MS || mayReachLeader(ensemble, member)) && ensemble.intentOf(member) === undefined
  )
}

function mayReachLeader({ seen, isNewLeader }: EnsembleHealth, member: Member): boolean {
  return isNewLeader && (seen(member).forMs < EXPECTED_MS || seen(member).awayMs === undefined)
}

/** The voters that are not caught up, without those that may be about to reach a new leader. */
function votersDown(ensemble: EnsembleHealth): Member[] {
  return ensemble.voters.filter(voter => !ensemble.seen(voter).caughtUp && !mayReachLeader(ensemble, voter))
}

/** A leaving process exits soon, so any caught-up standby may replace it. Without one, the list shrinks. */
function releaseVoters(ensemble: EnsembleHealth): ReturnType<Rule> {
  const { isLeaving, isStopping, isUp } = ensemble
  const leaving = ensemble.voters.filter(isLeaving)
  if (leaving.length === 0) return undefined
  const standbys = ensemble.standbys.filter(isUp)
  const mayWait = standbys.length < leaving.length && ![...ensemble.voters, ...ensemble.nonVoters].some(isStopping)
  if (mayWait && ensemble.standbys.some(standby => isExpected(ensemble, standby)))
    return `${named('voter', leaving)} asked to leave, and a standby may be about to catch up`
  let voters: readonly Member[] = without(withSuccessors(ensemble, leaving, standbys), leaving)
  const holdsData = (member: Member) => isUp(member) || (isStopping(member) && member.stay !== 'temporary')
  if (!voters.some(holdsData)) {
    const returning = ensemble.nonVoters.filter(member => ensemble.canPromote && isStandby(member) && holdsData(member))
    voters = without(withSuccessors(ensemble, leaving, returning), leaving)
  }
  if (!voters.some(holdsData)) voters = [...voters, ...leaving.filter(({ id }) => id === ensemble.leader)]
  const released = without(leaving, voters)
  if (released.length === 0) return `voter ${ensemble.leader} is the last to leave, and keeps its vote`
  // Drop voters that are down until the rest is a quorum.
  while (ensemble.isPlain && !ensemble.hasQuorum(voters)) {
    const down = mostDispensable(ensemble, voters)
    if (down === undefined || isExpected(ensemble, down)) break
    voters = without(voters, [down])
  }
  const cleared = ensemble.nonVoters.filter(isLeaving)
  return {
    voters: withoutDependence(ensemble, madeOdd(ensemble, voters)),
    cleared,
    why: `${named(cleared.length > 0 ? 'member' : 'voter', [...released, ...cleared])} asked to leave`,
  }
}

/** Drops temporary voters that a shrunken list would need for its quorum, if that costs no fault tolerance. */
function withoutDependence(ensemble: EnsembleHealth, voters: readonly Member[]): readonly Member[] {
  const hadMajority = ensemble.voters.filter(({ stay }) => stay === 'permanent').length > ensemble.voters.length / 2
  if (ensemble.breaksTies && voters.length === 2) return voters
  if (!ensemble.isPlain || !(voters.length === 2 || (hadMajority && ensemble.needsPermanent))) return voters
  let fewer = voters
  for (const voter of temporaryAmong(ensemble, voters))
    if (!ensemble.hasPermanentQuorum(fewer)) fewer = without(fewer, [voter])
  const isSafe = () =>
    ensemble.hasQuorum(fewer) && ensemble.failuresSurvived(fewer) >= ensemble.failuresSurvived(ensemble.voters)
  return fewer.some(ensemble.isPermanent) && isSafe() ? fewer : voters
}

/** A voter that stops becomes a standby. The votes stay where they are if the ensemble pauses anyway. */
function handOver(ensemble: EnsembleHealth): ReturnType<Rule> {
  const stopping = ensemble.voters.filter(ensemble.isStopping)
  // A restart must not move a weight or a group to another location.
  const fits = (standby: Member, former: Member) => ensemble.isPlain || standby.zone === former.zone
  const voters = withSuccessors(ensemble, stopping, ensemble.standbys.filter(ensemble.isUp), fits)
  const relieved = without(stopping, voters)
  if (relieved.length === 0 || ensemble.failuresSurvived(voters) < 0) return undefined
  const losesPermanent = ensemble.hasPermanentQuorum(ensemble.voters) && !ensemble.hasPermanentQuorum(voters)
  if (losesPermanent && !ensemble.storeKeepsData(voters) && !(ensemble.options.voters === 1 && voters.length === 1))
    return undefined
  return { voters, why: `${named('voter', relieved)} asked to stop` }
}

/**
 * With `voters: 1` or a store, no stop costs the quorum.
 * With `voters: 1`, one of two members stands by, so that its crash costs nothing.
 */
function shrinkToOne(ensemble: EnsembleHealth): ReturnType<Rule> {
  const { voters, options, wanted } = ensemble
  const mayShrink = ensemble.breaksTies || (options.voters === 1 && ensemble.isPlain)
  if (!mayShrink || voters.length === 1) return undefined
  const [stopping, one] = [voters.filter(ensemble.isStopping), onlyVoter(ensemble)]
  if (one === undefined || !ensemble.keepsPermanentQuorum([one])) return undefined
  if (stopping.length > 0 && ensemble.failuresSurvived(voters) < 0)
    return { voters: [one], why: `${named('voter', stopping)} asked to stop, and the others would be no quorum` }
  if (
    ensemble.breaksTies ||
    voters.length > 2 ||
    wanted > 1 ||
    !voters.every(voter => ensemble.isUp(voter) && ensemble.isSteady(voter))
  )
    return undefined
  return { voters: [one], why: '2 voters survive no more failures than 1' }
}

function releaseOthers({ voters, nonVoters, isLeaving }: EnsembleHealth): ReturnType<Rule> {
  const cleared = nonVoters.filter(isLeaving)
  return cleared.length === 0 ? undefined : { voters, cleared, why: `${named('member', cleared)} asked to leave` }
}

/** A member in memory never returns. Without a proof it becomes a standby, in case a firewall rejects its links. */
function succeedEnded(ensemble: EnsembleHealth): ReturnType<Rule> {
  const ended = ensemble.voters.filter(ensemble.hasEnded)
  // Without a store the voter would stay, and any successor is better than that.
  const standbys = ensemble.standbys.filter(ensemble.breaksTies ? ensemble.isReliable : ensemble.isUp)
  const succeeded = withSuccessors(ensemble, ended, standbys)
  // With a store, two voters survive a further failure, and two of three do not.
  const voters = ensemble.wanted === 2 ? without(succeeded, ended) : succeeded
  const replaced = without(ended, voters)
  return replaced.length === 0 ? undefined : { voters, why: `the process of ${named('voter', replaced)} has ended` }
}

/** A voter without a successor stays unless the store breaks ties, as in `succeedEnded`. */
function removeEnded(ensemble: EnsembleHealth): ReturnType<Rule> {
  const cleared = ensemble.nonVoters.filter(ensemble.cannotReturn)
  const mayShrink = ensemble.breaksTies && !ensemble.standbys.some(standby => isExpected(ensemble, standby))
  const dropped = mayShrink ? ensemble.voters.filter(ensemble.cannotReturn) : []
  if (cleared.length + dropped.length === 0) return undefined
  const why = `the process of ${named('member', [...dropped, ...cleared])} has ended`
  return { voters: without(ensemble.voters, dropped), cleared, why }
}

/**
 * Another data directory runs at the address of an absent voter, so that voter's process has ended. The voter becomes a
 * standby, because it may return at another address.
 */
function succeedAtAddress(ensemble: EnsembleHealth): ReturnType<Rule> {
  const absent = votersDown(ensemble).filter(voter => ensemble.seen(voter).awayMs !== undefined)
  const fits = (standby: Member, former: Member) =>
    standby.address === former.address && standby.incarnation !== undefined
  const voters = withSuccessors(ensemble, absent, ensemble.standbys.filter(ensemble.isUp), fits)
  const replaced = without(absent, voters)
  if (replaced.length === 0) return undefined
  return { voters, why: `another member runs at the address of ${named('voter', replaced)}` }
}

/** While the permanent voters are no quorum, this waits for nothing and ignores zones and nodes. */
function preferPermanent(ensemble: EnsembleHealth): ReturnType<Rule> {
  if (!ensemble.isPlain) return undefined
  const permanent = ensemble.standbys.filter(standby => ensemble.isUp(standby) && ensemble.isPermanent(standby))
  let { voters } = ensemble
  for (const former of temporaryAmong(ensemble, voters)) {
    const others = without(voters, [former])
    const keepsSpread = (standby: Member) => {
      const moreInZone = votesInZone(others, standby) - votesInZone(others, former)
      return moreInZone < 0 || (moreInZone === 0 && keepsNodes(voters, standby, former))
    }
    const free = without(permanent, voters).filter(standby => ensemble.mayVote(standby, former))
    const able = ensemble.hasPermanentQuorum(voters) ? free.filter(ensemble.isSteady).filter(keepsSpread) : free
    if (able.length > 0) voters = withMore(ensemble, others, able, 1)
  }
  const relieved = without(ensemble.voters, voters)
  if (relieved.length === 0) return undefined
  return { voters, why: `${named('voter', relieved)} may not come back after a stop (stay)` }
}

function replace(ensemble: EnsembleHealth): ReturnType<Rule> {
  const { voters, ready, options } = ensemble
  const down = votersDown(ensemble)
  if (down.length === 0) return undefined
  const lost = down.filter(ensemble.isLost)
  const limit = `${options.replaceAfterMs} ms (replaceAfterMs)`
  if (lost.length === 0) return `${named('voter', down)} may still return within ${limit}`
  const why = (gone: readonly Member[]) => `${named('voter', gone)} did not follow the leader for ${limit}`
  const next = withSuccessors(ensemble, lost, ready)
  const replaced = without(lost, next)
  if (replaced.length > 0) return { voters: next, why: why(replaced) }
  const surplus = ensemble.isPlain ? lost.slice(0, Math.max(0, voters.length - ensemble.wanted)) : []
  if (surplus.length === 0) return `${why(lost)}, ${ready.length === 0 ? 'and no standby is ready' : ONLY_TEMPORARY}`
  return {
    voters: madeOdd(ensemble, without(voters, surplus)),
    why: `${why(surplus)}, and only ${wantedVoters(ensemble)}`,
  }
}

function grow(ensemble: EnsembleHealth): ReturnType<Rule> {
  const { voters, wanted } = ensemble
  const isAble = (standby: Member) => ensemble.isReliable(standby) && ensemble.mayVote(standby)
  const ready = ensemble.ready.filter(isAble)
  if (!ensemble.isPlain || voters.length === wanted) return undefined
  const why = `${wantedVoters(ensemble)}, and the list has ${voters.length}`
  if (voters.length > wanted)
    return ensemble.keepsTwoVoters ? undefined : `${why}, but fewer would survive fewer failures`
  const choices = [7, 5, 3]
    .filter(count => count > voters.length && count <= Math.min(wanted, voters.length + ready.length))
    .map(count => withMore(ensemble, voters, ready, count - voters.length))
  // The second voter of a fleet with a store waits for nothing: a tie-break takes its vote back within seconds.
  const caughtUp = ensemble.breaksTies && voters.length === 1 ? ensemble.standbys.filter(isAble) : []
  if (caughtUp.length > 0) choices.push(withMore(ensemble, voters, caughtUp, 1))
  if (choices.length === 0) return `${why}, but too few standbys are ready for the next odd number`
  const lasting = choices.filter(choice => ensemble.keepsPermanentQuorum(choice))
  if (lasting.length === 0) return `${why}, ${ONLY_TEMPORARY}`
  const more = lasting.find(choice => ensemble.survivesZone(choice) || !ensemble.survivesZone(voters))
  return more === undefined
    ? `${why}, but with the ready standbys the quorum would depend on one zone`
    : { voters: more, why }
}

function wantedVoters({ wanted }: EnsembleHealth): string {
  return wanted === 1 ? '1 voter is wanted' : `${wanted} voters are wanted`
}

function makeOdd(ensemble: EnsembleHealth): ReturnType<Rule> {
  const voters = madeOdd(ensemble, ensemble.voters)
  // A member that has just arrived or left may change the choice.
  if (voters === ensemble.voters || ![...ensemble.voters, ...ensemble.standbys].every(ensemble.isSteady))
    return undefined
  return { voters, why: `${ensemble.voters.length} voters survive no more failures than ${voters.length}` }
}

function spread(ensemble: EnsembleHealth): ReturnType<Rule> {
  const { voters } = ensemble
  const ready = ensemble.ready.filter(ensemble.isReliable)
  const crowded = mostDispensable(ensemble, voters)
  if (!ensemble.isPlain || crowded === undefined || !voters.every(ensemble.isUp)) return undefined
  const votes = votesInZone(voters, crowded)
  const elsewhere = ready.filter(standby => standby.zone !== undefined && votesInZone(voters, standby) < votes - 1)
  // Otherwise `preferPermanent` would move the vote back.
  const hasSpare = ensemble.hasPermanentQuorum(voters, [crowded])
  const fits = (standby: Member) => hasSpare || !ensemble.isPermanent(crowded) || ensemble.isPermanent(standby)
  const next = withSuccessors(ensemble, [crowded], elsewhere, fits)
  if (next === voters) return undefined
  const where = crowded.zone === undefined ? 'name no zone' : `are in zone ${JSON.stringify(crowded.zone)}`
  return { voters: next, why: `${votes} of ${voters.length} voters ${where}` }
}

/** A move is never worse for the zones, the nodes or the permanent members, so no other rule takes it back. */
function spreadServices(ensemble: EnsembleHealth): ReturnType<Rule> {
  const { voters, leader, seen } = ensemble
  if (!ensemble.isPlain || !voters.every(ensemble.isUp)) return undefined
  const able = ensemble.ready.filter(
    standby => standby.service !== undefined && ensemble.isReliable(standby) && ensemble.hasRunLong(standby),
  )
  const votes = (member: Member) => votesInService(voters, member)
  const fits = (standby: Member, former: Member) => {
    const keepsSpread = keepsZones(voters, standby, former) && keepsNodes(voters, standby, former)
    return votes(standby) < votes(former) - 1 && keepsSpread && stayCost(standby) <= stayCost(former)
  }
  const [crowded] = voters
    .filter(voter => voter.id !== leader && able.some(standby => fits(standby, voter)))
    .sort((a, b) => votes(b) - votes(a) || seen(a).forMs - seen(b).forMs)
  if (crowded === undefined) return undefined
  const next = withSuccessors(ensemble, [crowded], able, fits)
  const which = crowded.service === undefined ? 'name no service' : `are of service ${JSON.stringify(crowded.service)}`
  return next === voters ? undefined : { voters: next, why: `${votes(crowded)} of ${voters.length} voters ${which}` }
}

function reportCrashLoops({ voters, standbys, options, isCrashLooping }: EnsembleHealth): ReturnType<Rule> {
  const looping = standbys.filter(isCrashLooping)
  if (looping.length === 0 || voters.length >= options.voters) return undefined
  return `the service of ${named('standby', looping)} is in a crash loop`
}

/** The list keeps enough permanent members for a majority, or temporary ones would get it while those are away. */
function clearStandbys(ensemble: EnsembleHealth): ReturnType<Rule> {
  const { voters, nonVoters, seen, options, needsPermanent, sparePermanent } = ensemble
  const away = nonVoters.filter(member => isStandby(member) && (seen(member).awayMs ?? 0) >= options.replaceAfterMs)
  const cleared = without(away, needsPermanent ? away.filter(ensemble.isPermanent).slice(sparePermanent) : [])
  if (cleared.length === 0) return undefined
  return {
    voters,
    cleared,
    why: `${named('standby', cleared)} stayed away for ${options.replaceAfterMs} ms (replaceAfterMs)`,
  }
}
