/**
 * Handles a data directory that has data but has never joined: it was restored, or it ran with a fixed list.
 * It keeps its id, and the voter set stays the one that committed its data.
 */

import type { PeerId } from '../../model/ids.js'
import { type Member, sameVoterSet, voterSetOf } from '../../model/members/ensemble-config.js'
import type { Epochs } from '../../model/messages/log-summary.js'
import { ZERO } from '../../model/zxid.js'
import { entryOf } from './entries.js'
import type { Membership } from './messages.js'
import type { ProbeResult } from './probe.js'

export interface EarlierData {
  readonly id: PeerId
  readonly incarnation: string
  readonly epochs: Epochs
}

/**
 * Returns the list of a running member, or else a list built from all former voters, which each of them builds alike.
 * A string is the reason to wait. Undefined means that there are members, and none of them lists this directory.
 */
export function membershipInFixedList(
  data: EarlierData,
  { members, joiningPeers }: ProbeResult,
): Membership | string | undefined {
  const { id, incarnation, epochs } = data
  const voters = epochs.electorates?.at(-1) ?? []
  // If this peer was the only voter, the voter set cannot have changed without it.
  const isLone = voters.length === 1 && voters[0]!.id === id
  const running = members
    .filter(member => member.id !== id && (!isLone || sameVoterSet(voterSetOf(member.list), voters)))
    .find(({ list }) => entryOf(list, { id, incarnation }) !== undefined)
  if (running !== undefined) return { id, list: running.list }
  if (members.length > 0) return undefined
  const waits = 'this directory had a fixed list, and waits for a member with reconfigEnabled'
  if (!voters.some(voter => voter.id === id)) return waits
  const found = voters.flatMap((voter): Member[] => {
    const holders = joiningPeers.filter(({ self, pledges }) => self.id === voter.id && pledges.witness)
    return holders.length === 1 ? [{ ...holders[0]!.self, ...voter, role: 'participant' }] : []
  })
  if (found.length === voters.length) return { id, list: { version: ZERO, members: found } }
  return `${waits}, or for one directory of each of the voters ${voters.map(voter => voter.id).join(', ')}`
}
