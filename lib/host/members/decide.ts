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
import { type Plan, rules } from './rules.js'
import { EnsembleHealth, idsOf, named, type Situation, without } from './voter-safety.js'
import { asStandby } from './voter-selection.js'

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
