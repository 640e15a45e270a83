import { type Electorate, type EnsembleConfig, electorateOf } from '../../model/members/ensemble-config.js'
import { majority } from './majority.js'
import type { Quorum } from './quorum.js'
import { weighted } from './weighted.js'

export function quorumOf(config: Pick<EnsembleConfig, 'members'>): Quorum {
  return quorumAmong(electorateOf(config))
}

export function quorumAmong(voters: Electorate): Quorum {
  const plain = voters.every(({ weight = 1, group }) => weight === 1 && group === undefined)
  if (plain) return majority(voters.map(({ id }) => id))
  return weighted(voters.map(({ id, weight = 1, group = 1 }) => ({ id, weight, group })))
}

/** The joint quorum system: it needs a quorum in each voter set. Without voter sets there is no quorum. */
export function quorumInEach(electorates: readonly Electorate[]): Quorum {
  if (electorates.length < 2) return quorumAmong(electorates[0] ?? [])
  const systems = electorates.map(quorumAmong)
  return {
    voters: new Set(electorates.flat().map(({ id }) => id)),
    isQuorum(ids) {
      const distinct = new Set(ids)
      return systems.every(each => each.isQuorum(distinct))
    },
  }
}
