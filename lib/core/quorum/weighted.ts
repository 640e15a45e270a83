import type { PeerId } from '../../model/ids.js'
import type { Quorum } from './quorum.js'

export interface WeightedVoter {
  readonly id: PeerId
  readonly group: number
  /** A whole number above 0. */
  readonly weight: number
}

/**
 * More than half of the weight in each of more than half of the groups. With one group per site, the ensemble survives
 * the loss of a site. ZooKeeper: QuorumHierarchical.
 * - Any two quorums intersect: they share a group, and each has more than half of its weight.
 * - A member with weight 0 is not a voter (model/members/ensemble-config.ts). Without voters there is no quorum.
 * @param members is copied.
 * @example weighted([{ id: 1, group: 1, weight: 2 }, { id: 2, group: 1, weight: 1 }]).isQuorum([1]) // true
 */
export function weighted(members: Iterable<WeightedVoter>): Quorum {
  const byId = new Map<PeerId, WeightedVoter>()
  const totals = new Map<number, number>()
  for (const { id, group, weight } of members) {
    byId.set(id, { id, group, weight })
    totals.set(group, (totals.get(group) ?? 0) + weight)
  }
  return {
    voters: new Set(byId.keys()),
    isQuorum(ids) {
      const present = new Map<number, number>()
      for (const id of new Set(ids)) {
        const voter = byId.get(id)
        if (voter !== undefined) present.set(voter.group, (present.get(voter.group) ?? 0) + voter.weight)
      }
      let groups = 0
      for (const [group, weight] of present) if (weight * 2 > totals.get(group)!) groups += 1
      return groups * 2 > totals.size
    },
  }
}
