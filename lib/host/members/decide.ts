/**
 * Autopilot's decision as a pure function: one change of the member list with its reason, or the reasons to wait.
 *
 * - The new voters have a quorum, and survive at least as many further failures as the old ones.
 * - A swap is a single change, so the number of voters stays the same throughout.
 * - The change is conditional on the version of the list that it was computed from.
 */
import type { PeerId } from '../../model/ids.ts'
import { changedMembers } from '../../model/members/changed-members.ts'
import { type Member, votersOf } from '../../model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import type { Zxid } from '../../model/zxid.ts'
import type { ResolvedAutopilot } from '../options/autopilot-options.ts'
import { keepingOneDisk } from './disk-votes.ts'
import { isExpected, type Plan, rules } from './rules.ts'
import { EnsembleHealth, idsOf, isStandby, isTemporary, named, type Situation, without } from './voter-safety.ts'
import { asStandby } from './voter-selection.ts'

export interface Step {
  readonly change: { readonly join: readonly Member[]; readonly leave: readonly PeerId[]; readonly version: Zxid }
  readonly reason: string
  readonly movesVotes: boolean
  /** It is not among the decisions that operators see. */
  readonly isSilent?: boolean
}

export interface Decision {
  readonly step?: Step
  /** If there is no step: why the list differs from the wanted one. */
  readonly waiting: readonly string[]
  /** How many failures the voters survive before the step. */
  readonly failuresSurvived: number
}

/** @param isForecast the step has the voters that the leader aims at, even if it takes two changes to get them */
export function decide(situation: Situation, isForecast = false): Decision {
  const ensemble = new EnsembleHealth(situation)
  const { former, version } = situation.list
  const survived = ensemble.failuresSurvived(ensemble.voters)
  const failuresSurvived = Math.max(0, survived)
  if (former !== undefined) return { failuresSurvived, waiting: ['a change of the voters is in progress'] }
  if (!ensemble.hasQuorum(ensemble.voters)) return { failuresSurvived, waiting: ['no quorum keeps up with the leader'] }
  const mustWait = !ensemble.canPromote && ensemble.standbys.length === 0 && ensemble.nonVoters.some(isStandby)
  const waiting = mustWait ? ['no standby can get a vote while the store fails'] : []
  for (const rule of rules) {
    const plan = rule(ensemble)
    if (plan === undefined) continue
    if (typeof plan === 'string') waiting.push(plan)
    else if (ensemble.hasQuorum(plan.voters) && ensemble.failuresSurvived(plan.voters) >= survived) {
      const voters = isForecast ? plan.voters : keepingOneDisk(ensemble, plan.voters)
      return { failuresSurvived, waiting: [], step: stepOf(ensemble, { ...plan, voters }, version) }
    } else waiting.push(`${plan.why}, but too few of the other voters keep up with the leader`)
  }
  return { failuresSurvived, waiting }
}

/**
 * Whether a stopping member must wait, although `decide` has no change of the voters: one may be about to need it.
 * @param expectsMore more departures may be on their way
 */
export function mayNeed(
  situation: Situation,
  linked: ReadonlySet<PeerId>,
  expectsMore: boolean,
): (member: Member) => boolean {
  const ensemble = new EnsembleHealth(situation)
  const { voters, nonVoters, standbys, intentOf, leader } = ensemble
  // A leader that is still leaving without a step is the last voter.
  const awaitsRelease = (member: Member) =>
    intentOf(member) === 'draining' || (ensemble.isLeaving(member) && member.id !== leader)
  const mayInherit = expectsMore && voters.some(isTemporary) && !ensemble.hasPermanentQuorum(voters)
  const mayHandOver =
    ensemble.isNewLeader && standbys.some(standby => linked.has(standby.id) && isExpected(ensemble, standby))
  const [needsAll, needsVoters] = [voters.some(awaitsRelease), mayHandOver || nonVoters.some(awaitsRelease)]
  return member => needsAll || (needsVoters && voters.includes(member)) || (mayInherit && ensemble.isPermanent(member))
}

/**
 * The voters after `close()` of a member, which hands its vote over or leaves. Undefined if they stay the same.
 * @param caughtUp the voters and standbys that are caught up
 */
export function votersAfterStop(
  list: DynamicConfig,
  member: PeerId,
  caughtUp: ReadonlySet<PeerId>,
  options: ResolvedAutopilot,
  store?: Situation['store'],
  takesTree?: boolean,
): readonly Member[] | undefined {
  const seen = (id: PeerId) => ({ caughtUp: caughtUp.has(id), forMs: Number.POSITIVE_INFINITY, awayMs: undefined })
  const situation: Situation = {
    list,
    leader: member,
    ledMs: Number.POSITIVE_INFINITY,
    health: new Map(list.members.map(({ id }) => [id, seen(id)])),
    intents: new Map([[member, options.leaveOnClose ? 'leaving' : 'stopping']]),
    options,
    store,
    takesTree,
  }
  const { step } = decide(situation, true)
  const members = changedMembers(list.members, step?.change ?? {})
  const voters = votersOf({ members })
  return voters.has(member) || !votersOf(list).has(member) ? undefined : members.filter(({ id }) => voters.has(id))
}

/** Writes the stay of members that did not state it when they joined, or have changed it since. */
export function stayCorrection(logged: DynamicConfig, { list, health, options }: Situation): Step | undefined {
  const join = list.members.filter((member, index) => member.stay !== logged.members[index]!.stay)
  const isDue = join.some(({ id }) => health.get(id)!.caughtUp && health.get(id)!.forMs >= options.promoteAfterMs)
  if (!isDue || list.former !== undefined) return undefined
  const change = { join, leave: [], version: list.version }
  return { change, reason: `records the stay of ${named('member', join)}`, movesVotes: false, isSilent: true }
}

function stepOf(ensemble: EnsembleHealth, { voters, cleared = [], why }: Plan, version: Zxid): Step {
  const promoted = without(voters, ensemble.voters)
  const formerVoters = without(ensemble.voters, voters)
  // A voter that is linked but lags may still catch up.
  const isGone = (voter: Member) =>
    ensemble.isLeaving(voter) ||
    ensemble.cannotReturn(voter) ||
    (ensemble.isLost(voter) && ensemble.seen(voter).awayMs !== undefined)
  const removed = [...formerVoters.filter(isGone), ...cleared]
  const demoted = without(formerVoters, removed)
  const actions = Object.entries({ promotes: promoted, demotes: demoted, removes: removed })
    .filter(([, members]) => members.length > 0)
    .map(([action, members]) => `${action} ${named('member', members)}`)
  return {
    change: { join: [...promoted, ...demoted.map(asStandby)], leave: idsOf(removed), version },
    reason: `${actions.join(' and ')}: ${why}`,
    movesVotes: promoted.length + formerVoters.length > 0,
  }
}
