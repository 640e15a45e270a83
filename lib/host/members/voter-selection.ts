/**
 * Chooses which standby gets a vote, and which voter gives one up.
 *
 * - Votes go to the zones with the fewest votes. Members without a zone count as one zone.
 * - The leader keeps its vote, so no choice causes an election.
 */
import type { Member } from '../../model/members/ensemble-config.js'
import { type EnsembleHealth, without } from './voter-safety.js'

export function votesInZone(voters: readonly Member[], { zone }: Member): number {
  return voters.filter(voter => voter.zone === zone).length
}

/** `voters` and up to `count` of the standbys. */
export function withMore(voters: readonly Member[], standbys: readonly Member[], count: number): readonly Member[] {
  const next = least(without(standbys, voters), standby => votesInZone(voters, standby))
  return count === 0 || next === undefined ? voters : withMore([...voters, asVoter(next)], standbys, count - 1)
}

/** Replaces `departing` by standbys, while there are any. A successor inherits weight and group. */
export function withSuccessors(
  ensemble: EnsembleHealth,
  departing: readonly Member[],
  standbys: readonly Member[],
): Member[] {
  const voters = without(ensemble.voters, departing)
  for (const former of departing) {
    // A group usually represents a location, so prefer a successor in the same zone.
    const cost = (standby: Member) =>
      !ensemble.isPlain && standby.zone === former.zone ? -1 : votesInZone(voters, standby)
    const next = least(without(standbys, voters), cost)
    if (next !== undefined) voters.push(asVoter(next, former))
  }
  return voters
}

/** The voter to remove first: the one that has been down longest, or else one in the zone with the most votes. */
export function mostDispensable(ensemble: EnsembleHealth, voters: readonly Member[]): Member | undefined {
  const others = voters.filter(({ id }) => id !== ensemble.leader).reverse()
  const down = others.filter(voter => !ensemble.isUp(voter))
  return least(down, voter => -ensemble.seen(voter).forMs) ?? least(others, voter => -votesInZone(voters, voter))
}

/** 3 voters survive as many failures as 4. Two voters are kept, so that each write is on two disks. */
export function madeOdd(ensemble: EnsembleHealth, voters: readonly Member[]): readonly Member[] {
  if (!ensemble.isPlain || voters.length % 2 === 1 || voters.length < 4) return voters
  return without(voters, [mostDispensable(ensemble, voters)!])
}

export function asStandby({ weight: _weight, group: _group, ...member }: Member): Member {
  return { ...member, role: 'observer', standby: true }
}

function asVoter({ standby: _, ...member }: Member, { weight, group }: Partial<Member> = {}): Member {
  return {
    ...member,
    role: 'participant',
    ...(weight !== undefined && { weight }),
    ...(group !== undefined && { group }),
  }
}

/** The first of the members with the least cost. */
function least(members: readonly Member[], cost: (member: Member) => number): Member | undefined {
  return members.toSorted((a, b) => cost(a) - cost(b))[0]
}
