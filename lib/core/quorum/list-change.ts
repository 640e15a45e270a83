/**
 * An offline change of the static configuration needs a quorum of the former voters and of the new ones. So the next
 * leader has everything that was committed before (Z32). Raft calls this joint consensus.
 * - Each voter stores, with its current epoch, the voter sets of that epoch (`Epochs.electorates`).
 * - A candidate needs a quorum in each of them, until an epoch is established with the new configuration.
 * - If two voters have different records for one epoch, the shorter record is the newer one.
 */

import { namedIds, type PeerId } from '../../model/ids.ts'
import type { VoterSet } from '../../model/members/ensemble-config.ts'
import type { ListChangeWait } from '../peer-status.ts'
import { type Quorum, quorumAmong } from './quorum.ts'

/** True when `ids` have a quorum in each voter set. `ids` is iterated once. */
export function isQuorumInEach(voterSets: readonly VoterSet[], ids: Iterable<PeerId>): boolean {
  if (voterSets.length === 0) return true
  const distinct = new Set(ids)
  return voterSets.every(each => quorumAmong(each).isQuorum(distinct))
}

/** A leader's quorum system: the current voter set and, until that is in effect, each former one. */
export function jointQuorum(present: Quorum, former: () => readonly VoterSet[]): Quorum {
  return {
    voters: present.voters,
    isQuorum(ids) {
      const voterSets = former()
      if (voterSets.length === 0) return present.isQuorum(ids)
      const distinct = new Set(ids)
      return present.isQuorum(distinct) && isQuorumInEach(voterSets, distinct)
    },
  }
}

/**
 * What blocks a changed static configuration, as far as this peer knows. Undefined when nothing does.
 * @param heard the current voters that are linked, this peer included.
 */
export function waitsForFormer(
  former: readonly VoterSet[],
  voters: ReadonlySet<PeerId>,
  heard: ReadonlySet<PeerId>,
): ListChangeWait | undefined {
  const voterSet = former.find(each => !quorumAmong(each).isQuorum(heard))
  if (voterSet === undefined) return undefined
  const ids = voterSet.map(({ id }) => id)
  const missing = ids.filter(id => voters.has(id) && !heard.has(id))
  return { former: ids, missing, possible: quorumAmong(voterSet).isQuorum(voters) }
}

/**
 * A new voter does not count before it has synchronized with a leader (Z29), so too many of them block the election.
 * Undefined if the other voters are a quorum.
 */
export function tooManyAdded(
  voterSets: readonly VoterSet[],
  quorum: Quorum,
  unsynced: readonly PeerId[],
): ListChangeWait | undefined {
  const former = [...new Set(voterSets.flat().map(({ id }) => id))].sort((a, b) => a - b)
  const added = unsynced.filter(id => !former.includes(id))
  if (quorum.isQuorum([...quorum.voters].filter(id => !added.includes(id)))) return undefined
  return { former, missing: [], possible: true, added }
}

/** The message for the operator. */
export function describeListChange(
  present: Iterable<PeerId>,
  { former, missing, possible, added }: ListChangeWait,
): string {
  const voters = [...present]
  const change = `the voters were ${former.join(', ')} and are now ${voters.join(', ')}`
  if (added !== undefined)
    return (
      `${change}: the new list has no majority without ${namedIds('voter', added)}, and a new voter does not count ` +
      'before it has the data. Add new members as observers first'
    )
  const missed = `${missing.length === 1 ? 'voter' : 'voters'} ${missing.join(', ')}`
  return possible
    ? `${change}: the new list takes effect with a majority of the former voters, and waits for ${missed}`
    : `${change}, which leaves no majority of the former ones, so the last writes could be missing: ` +
        'put more of them back into the list, or first give those that stay more weight than all others together'
}
