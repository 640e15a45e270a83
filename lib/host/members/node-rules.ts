/** The rules of autopilot that let a fleet survive the loss of a node. rules.ts has their place among the others. */
import type { Member } from '../../model/members/ensemble-config.ts'
import { type EnsembleHealth, nodesOf, without } from './voter-safety.ts'
import { keepsZones, votesInService, votesInZone, votesOnNode, withMore, withSuccessors } from './voter-selection.ts'

const TWO_NODES = 'the members run on two nodes, and one of those would have the majority of 3 voters'
const NO_THIRD_NODE = 'a third voter needs a third node. On two nodes, each has one vote, and the store breaks a tie'

/** A move is never worse for the zones or a permanent quorum, so no other rule takes it back. */
export function spreadNodes(ensemble: EnsembleHealth) {
  const { voters, leader, seen } = ensemble
  if (!ensemble.isPlain || !voters.every(ensemble.isUp)) return undefined
  const able = ensemble.ready.filter(standby => standby.node !== undefined && ensemble.isReliable(standby))
  const votes = (member: Member) => votesOnNode(voters, member)
  const fits = (standby: Member, former: Member) =>
    votes(standby) < votes(former) - 1 &&
    keepsZones(voters, standby, former) &&
    (votes(former) > voters.length / 2 || ensemble.hasRunLong(standby)) &&
    (ensemble.isPermanent(standby) || !ensemble.isPermanent(former) || ensemble.hasPermanentQuorum(voters, [former]))
  // A rollout stops the oldest member next, so that one is the least likely to need its vote back.
  const [crowded] = voters
    .filter(voter => able.some(standby => fits(standby, voter)))
    .sort(
      (a, b) =>
        votes(b) - votes(a) ||
        Number(a.id === leader) - Number(b.id === leader) ||
        votesInService(voters, b) - votesInService(voters, a) ||
        seen(b).forMs - seen(a).forMs,
    )
  if (crowded === undefined) return undefined
  const next = withSuccessors(ensemble, [crowded], able, fits)
  const why = `${votes(crowded)} of ${voters.length} voters are on node ${JSON.stringify(crowded.node)}`
  return next === voters ? undefined : { voters: next, why }
}

/** Leaves one voter on each of two nodes. The store then lets either go on alone. */
export function shrinkToTwo(ensemble: EnsembleHealth) {
  const { voters, leader } = ensemble
  if (!ensemble.keepsTwoVoters) return undefined
  if (voters.length < 3) return nodesOf([...voters, ...ensemble.standbys]).size === 2 ? NO_THIRD_NODE : undefined
  if (!voters.every(voter => ensemble.isUp(voter) && ensemble.isSteady(voter))) return undefined
  const [third] = voters
    .filter(voter => voter.id !== leader && votesOnNode(voters, voter) === 2)
    .sort(
      (a, b) =>
        votesInZone(voters, b) - votesInZone(voters, a) || votesInService(voters, b) - votesInService(voters, a),
    )
  return third && { voters: without(voters, [third]), why: TWO_NODES }
}

/**
 * The standby that gets the third vote if the store fails. The record must name it while the store still works.
 * @param recorded whether the record names a member already
 */
export function thirdVoter(ensemble: EnsembleHealth, recorded: (member: Member) => boolean): Member | undefined {
  const { voters } = ensemble
  if (!ensemble.keepsTwoVoters || voters.length !== 2) return undefined
  const able = ensemble.standbys.filter(ensemble.isReliable)
  return able.find(recorded) ?? withMore(ensemble, voters, able, 1)[2]
}
