/**
 * A directory that has data but has never joined: it was restored, or it ran with a fixed list.
 * It keeps its id, and the voters stay those that its data rest on.
 */

import type { PeerId } from '../../model/ids.js'
import { electorateOf, type Member, sameElectorate } from '../../model/members/ensemble-config.js'
import type { Epochs } from '../../model/messages/log-summary.js'
import { ZERO } from '../../model/zxid.js'
import { entryOf } from './entries.js'
import type { Seat } from './messages.js'
import type { View } from './probe.js'

export interface EarlierData {
  readonly id: PeerId
  readonly incarnation: string
  readonly epochs: Epochs
}

/**
 * The list of a running member, or else the list that all former voters put together. Each of them gets the same one.
 * A text says what is missing. Undefined: there are members, and their lists do not have this directory.
 */
export function seatInFixedList(data: EarlierData, { members, newcomers }: View): Seat | string | undefined {
  const { id, incarnation, epochs } = data
  const voters = epochs.electorates?.at(-1) ?? []
  // The voters cannot have changed without a lone voter.
  const isLone = voters.length === 1 && voters[0]!.id === id
  const running = members
    .filter(member => member.id !== id && (!isLone || sameElectorate(electorateOf(member.list), voters)))
    .find(({ list }) => entryOf(list, { id, incarnation }) !== undefined)
  if (running !== undefined) return { id, list: running.list }
  if (members.length > 0) return undefined
  const waits = 'this directory had a fixed list, and waits for a member with reconfigEnabled'
  if (!voters.some(voter => voter.id === id)) return waits
  const found = voters.flatMap((voter): Member[] => {
    const holders = newcomers.filter(({ self, pledges }) => self.id === voter.id && pledges.witness)
    return holders.length === 1 ? [{ ...holders[0]!.self, ...voter, role: 'participant' }] : []
  })
  if (found.length === voters.length) return { id, list: { version: ZERO, members: found } }
  return `${waits}, or for one directory of each of the voters ${voters.map(voter => voter.id).join(', ')}`
}
