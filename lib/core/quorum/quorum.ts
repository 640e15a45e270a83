/**
 * Quorum systems: a plain majority, or a weighted one if any member has a weight or a group. Election, discovery,
 * synchronisation, broadcast and sync all use the same interface.
 * - Any two quorums of one system intersect.
 * - Ids of non-voters, and repeated ids, change no answer (E5).
 */

import type { PeerId } from '../../model/ids.ts'
import { type EnsembleConfig, type VoterSet, voterSetOf } from '../../model/members/ensemble-config.ts'
import { isAfter, type Zxid } from '../../model/zxid.ts'

export interface Quorum {
  readonly voters: ReadonlySet<PeerId>
  /** `ids` may name a voter twice, and may name observers and unknown peers. Each voter counts once. */
  isQuorum(ids: Iterable<PeerId>): boolean
}

export function quorumOf(config: Pick<EnsembleConfig, 'members'>): Quorum {
  return quorumAmong(voterSetOf(config))
}

export function quorumAmong(voters: VoterSet): Quorum {
  const plain = voters.every(({ weight = 1, group }) => weight === 1 && group === undefined)
  if (plain) return majority(voters.map(({ id }) => id))
  return weighted(voters.map(({ id, weight = 1, group = 1 }) => ({ id, weight, group })))
}

/** The joint quorum system: it needs a quorum in each voter set. Without voter sets there is no quorum. */
export function quorumInEach(voterSets: readonly VoterSet[]): Quorum {
  if (voterSets.length < 2) return quorumAmong(voterSets[0] ?? [])
  const systems = voterSets.map(quorumAmong)
  return {
    voters: new Set(voterSets.flat().map(({ id }) => id)),
    isQuorum(ids) {
      const distinct = new Set(ids)
      return systems.every(each => each.isQuorum(distinct))
    },
  }
}

/**
 * More than half of the voters. Without voters there is no quorum. ZooKeeper: QuorumMaj.
 * @param voters is copied.
 * @example majority([1, 2, 3] as PeerId[]).isQuorum([1, 3] as PeerId[]) // true
 */
export function majority(voters: Iterable<PeerId>): Quorum {
  const members: ReadonlySet<PeerId> = new Set(voters)
  const needed = Math.floor(members.size / 2) + 1
  return {
    voters: members,
    isQuorum(ids) {
      // Any other iterable may name a voter twice.
      const distinct = ids instanceof Set ? (ids as ReadonlySet<PeerId>) : new Set(ids)
      let present = 0
      for (const id of distinct) if (members.has(id)) present += 1
      return present >= needed
    },
  }
}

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

/**
 * The commit point: the highest zxid that a quorum has acknowledged, or undefined if none is later than `above`.
 * Acknowledgements are cumulative, and those of non-voters are ignored. zab/leader-broadcast.ts decides whether a
 * leader may commit the result (its own epoch, in order: Z9, Z10).
 *
 * The cost is quadratic in the number of voters (at most 7), with one Set per call. Taking the median of the sorted
 * zxids would work only for a plain majority.
 */
export function committedBy(quorum: Quorum, acked: ReadonlyMap<PeerId, Zxid>, above?: Zxid): Zxid | undefined {
  let highest = above
  const reached = new Set<PeerId>()
  for (const candidateOf of quorum.voters) {
    const candidate = acked.get(candidateOf)
    if (candidate === undefined || (highest !== undefined && !isAfter(candidate, highest))) continue
    reached.clear()
    for (const voter of quorum.voters) {
      const last = acked.get(voter)
      if (last !== undefined && !isAfter(candidate, last)) reached.add(voter)
    }
    if (quorum.isQuorum(reached)) highest = candidate
  }
  return highest === above ? undefined : highest
}
