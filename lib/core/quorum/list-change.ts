/**
 * A member list that was changed while the members were stopped needs a quorum of the former list and of the new one.
 * So the next leader knows everything that was committed before (Z32). Raft calls this joint consensus.
 * - Each voter stores, with its current epoch, the electorates that this epoch rests on (`Epochs.electorates`).
 * - A candidate needs a quorum in each of them, until an epoch is established with the present list.
 * - If two voters have different records for one epoch, the shorter record is the later one.
 */

import type { PeerId } from '../../model/ids.js'
import type { Electorate } from '../../model/members/ensemble-config.js'
import type { ListChangeWait } from '../peer-status.js'
import type { Quorum } from './quorum.js'
import { quorumAmong } from './quorum-of.js'

/** True when `ids` have a quorum in each electorate. `ids` is read once. */
export function isQuorumInEach(electorates: readonly Electorate[], ids: Iterable<PeerId>): boolean {
  if (electorates.length === 0) return true
  const distinct = new Set(ids)
  return electorates.every(each => quorumAmong(each).isQuorum(distinct))
}

/** The quorum system of a leader: the present list and, until that is in effect, each former list. */
export function jointQuorum(present: Quorum, former: () => readonly Electorate[]): Quorum {
  return {
    voters: present.voters,
    isQuorum(ids) {
      const electorates = former()
      if (electorates.length === 0) return present.isQuorum(ids)
      const distinct = new Set(ids)
      return present.isQuorum(distinct) && isQuorumInEach(electorates, distinct)
    },
  }
}

/**
 * What a changed member list waits for, as far as this peer knows. Undefined when it waits for nothing.
 *
 * @param heard voters of the present list that are linked, this peer included.
 */
export function waitsForFormer(
  former: readonly Electorate[],
  voters: ReadonlySet<PeerId>,
  heard: ReadonlySet<PeerId>,
): ListChangeWait | undefined {
  const electorate = former.find(each => !quorumAmong(each).isQuorum(heard))
  if (electorate === undefined) return undefined
  const ids = electorate.map(({ id }) => id)
  const missing = ids.filter(id => voters.has(id) && !heard.has(id))
  return { former: ids, missing, possible: quorumAmong(electorate).isQuorum(voters) }
}

/** The message for the operator. */
export function describeListChange(present: Iterable<PeerId>, { former, missing, possible }: ListChangeWait): string {
  const voters = [...present]
  const change = `the voters were ${former.join(', ')} and are now ${voters.join(', ')}`
  const missed = `${missing.length === 1 ? 'voter' : 'voters'} ${missing.join(', ')}`
  return possible
    ? `${change}: the new list takes effect with a majority of the former voters, and waits for ${missed}`
    : `${change}, which leaves no majority of the former ones, so the last writes could be missing: ` +
        'put more of them back into the list, or first give those that stay more weight than all others together'
}
