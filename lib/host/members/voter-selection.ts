/**
 * Chooses which standby gets a vote, and which voter gives one up.
 *
 * - Votes go to permanent members until those are a quorum.
 * - Then they go to the zones with the fewest votes. Members without a zone count as one zone.
 * - Then they go to the nodes with the fewest votes. A member whose node is unknown shares it with no other.
 * - Where neither decides, permanent members come first and temporary ones last.
 * - With a store, a disk comes before memory while the other voters have disks.
 * - Then come members that have run for long, the services with the fewest votes, and the longest run.
 * - A voter that restarts hands over to the newest member that has run for long. A rolling restart has most likely
 *   passed that one, whereas the oldest is still to restart, and would hand the vote on again.
 * - Where another voter will do, the leader keeps its vote, which saves an election.
 */
import type { Member } from '../../model/members/ensemble-config.ts'
import { type EnsembleHealth, hasDisk, isTemporary, nodesOf, without } from './voter-safety.ts'

export function votesInZone(voters: readonly Member[], { zone }: Member): number {
  return voters.filter(voter => voter.zone === zone).length
}

export function votesOnNode(voters: readonly Member[], { node }: Member): number {
  return node === undefined ? 0 : voters.filter(voter => voter.node === node).length
}

/** Whether the zones are no worse off if `standby` takes the vote of `former`. */
export function keepsZones(voters: readonly Member[], standby: Member, former: Member): boolean {
  const isInEmptierZone = standby.zone !== undefined && votesInZone(voters, standby) < votesInZone(voters, former)
  return standby.zone === former.zone || isInEmptierZone
}

/** The same for the nodes. */
export function keepsNodes(voters: readonly Member[], standby: Member, former: Member): boolean {
  const others = without(voters, [former])
  return votesOnNode(others, standby) <= votesOnNode(others, former)
}

/** Members without a service count as one service. */
export function votesInService(voters: readonly Member[], { service }: Member): number {
  return voters.filter(voter => voter.service === service).length
}

/** `voters` and up to `count` of the standbys. */
export function withMore(
  ensemble: EnsembleHealth,
  voters: readonly Member[],
  standbys: readonly Member[],
  count: number,
): readonly Member[] {
  const isShort = voters.filter(ensemble.isPermanent).length <= (voters.length + count) / 2
  const next = least(without(standbys, voters), standby => [
    isShort ? stayCost(standby) : 0,
    votesInZone(voters, standby),
    ...costsAfterZone(ensemble, voters, standby),
    -ensemble.seen(standby).forMs,
  ])
  if (count === 0 || next === undefined) return voters
  return withMore(ensemble, [...voters, asVoter(next)], standbys, count - 1)
}

/**
 * Replaces each of `departing` for which a standby fits. The others stay. A successor inherits weight and group.
 * @param fits a further condition for a successor
 */
export function withSuccessors(
  ensemble: EnsembleHealth,
  departing: readonly Member[],
  standbys: readonly Member[],
  fits: (standby: Member, former: Member) => boolean = () => true,
): readonly Member[] {
  let voters = ensemble.voters
  for (const former of departing) {
    const [others, staying] = [without(voters, [former]), without(voters, departing)]
    // A successor would give its node the majority, and then lose the vote again.
    if (ensemble.keepsTwoVoters && nodesOf(staying.filter(ensemble.isUp)).size === 2) break
    const withVote = (standby: Member) => [...others, asVoter(standby, former)]
    const isShort = !ensemble.hasPermanentQuorum(voters, departing)
    const able = without(standbys, voters).filter(
      standby =>
        fits(standby, former) && ensemble.mayVote(standby, former) && ensemble.keepsPermanentQuorum(withVote(standby)),
    )
    const next = least(able, standby => [
      isShort ? stayCost(standby) : 0,
      Number(ensemble.isCrashLooping(standby)),
      Number(!ensemble.isSteady(standby)),
      // A group usually represents a location, so prefer a successor in the same zone.
      !ensemble.isPlain && standby.zone === former.zone ? -1 : votesInZone(staying, standby),
      ...costsAfterZone(ensemble, staying, standby),
      ensemble.seen(standby).forMs * (ensemble.isStopping(former) && ensemble.hasRunLong(standby) ? 1 : -1),
    ])
    if (next !== undefined) voters = withVote(next)
  }
  return voters
}

/** The voter to remove first: the one that has been down longest, or else one in the zone with the most votes. */
export function mostDispensable(ensemble: EnsembleHealth, voters: readonly Member[]): Member | undefined {
  const others = voters.filter(({ id }) => id !== ensemble.leader).reverse()
  const down = others.filter(voter => !ensemble.isUp(voter))
  return (
    least(down, voter => [Number(ensemble.seen(voter).caughtUp), -ensemble.seen(voter).forMs]) ??
    least(others, voter => [
      -votesInZone(voters, voter),
      -votesOnNode(without(voters, [voter]), voter),
      -stayCost(voter),
      -votesInService(voters, voter),
      ensemble.seen(voter).forMs,
    ])
  )
}

/** The voter that remains of all: one that is up, and permanent if possible. */
export function onlyVoter(ensemble: EnsembleHealth): Member | undefined {
  return least(ensemble.voters.filter(ensemble.isUp), voter => [stayCost(voter), Number(voter.id !== ensemble.leader)])
}

/** The temporary voters in the order in which they give up their votes: those that are down first, the leader last. */
export function temporaryAmong(ensemble: EnsembleHealth, voters: readonly Member[]): Member[] {
  const cost = (voter: Member) => Number(ensemble.isUp(voter)) + Number(voter.id === ensemble.leader)
  return voters.filter(isTemporary).sort((a, b) => cost(a) - cost(b))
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

function costsAfterZone(ensemble: EnsembleHealth, voters: readonly Member[], standby: Member): number[] {
  const isRecent = !ensemble.hasRunLong(standby)
  const makesWritesWait = ensemble.breaksTies && !hasDisk(standby) && voters.every(hasDisk)
  return [
    votesOnNode(voters, standby),
    stayCost(standby),
    Number(makesWritesWait),
    Number(isRecent),
    votesInService(voters, standby),
  ]
}

/** A member that states no stay is between the two. */
export function stayCost({ stay }: Member): number {
  return Number(stay === 'temporary') - Number(stay === 'permanent')
}

/** The first of the members with the least costs. A later cost only decides between equals. */
function least(members: readonly Member[], costs: (member: Member) => readonly number[]): Member | undefined {
  const compare = (a: readonly number[], b: readonly number[]) => a.map((cost, at) => cost - b[at]!).find(Boolean) ?? 0
  return members.map(member => ({ member, costs: costs(member) })).sort((a, b) => compare(a.costs, b.costs))[0]?.member
}
