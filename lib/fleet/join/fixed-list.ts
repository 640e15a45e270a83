/** A directory that ran with a fixed list starts with `join`. It keeps its id, and needs only the member list. */

import type { MemberConfig, MemberState } from '../../host/contracts/join-messages.ts'
import { blockingCause, type HealthCause } from '../../model/health-causes.ts'
import { type Member, sameVoterSet, voterSetOf } from '../../model/members/ensemble-config.ts'
import { storedVoterSets } from '../../model/messages/log-summary.ts'
import { ZERO } from '../../model/zxid.ts'
import type { EarlierData, JoiningContext } from './context.ts'
import { entryOf } from './entries.ts'
import { named } from './initial-voters.ts'
import { addressesIn, PeerQuery, type QueryResult } from './peer-query.ts'
import { foreignData } from './returning-member.ts'

const WAITS = 'this directory had a fixed list, and waits for a member with reconfigEnabled'
const NEXT = 'Start a member with reconfigEnabled, or all former voters'

/**
 * Resolves with the list of a running member, or else one of all former voters, which each of them builds alike.
 * Undefined means that an ensemble serves, and does not list this directory.
 */
export async function resumeFixedList(
  context: JoiningContext,
  data: EarlierData,
  signal: AbortSignal,
): Promise<MemberConfig | HealthCause | undefined> {
  const { id, epochs } = data
  const listsIt = ({ list }: MemberState) => entryOf(list, data) !== undefined
  const query = new PeerQuery(context, { seeks: member => member.serving && listsIt(member) })
  const view = await query.of([context.self().address], signal)
  const voters = storedVoterSets(epochs)?.at(-1) ?? []
  // If this peer was the only voter, the voter set cannot have changed without it.
  const isLone = voters.length === 1 && voters[0]!.id === id
  const running = view.members
    .filter(member => member.id !== id && (!isLone || sameVoterSet(voterSetOf(member.list), voters)))
    .find(listsIt)
  if (running !== undefined) return { id, list: running.list }
  if (view.members.length > 0) {
    // The data of a single voter exist nowhere else, so they must not be set aside.
    if (voters.length <= 1) throw foreignData(view.members[0]!.at)
    return reasonToKeepData(view)
  }
  if (!voters.some(voter => voter.id === id)) return blockingCause('list-change', WAITS, NEXT)
  const members = voters.flatMap((voter): Member[] => {
    const holders = view.joiningPeers.filter(each => each.self.id === voter.id && each.acceptor.witness)
    return holders.length === 1 ? [{ ...holders[0]!.self, ...voter, role: 'participant' }] : []
  })
  if (members.length === voters.length) return { id, list: { version: ZERO, members } }
  const ids = voters.map(voter => voter.id).join(', ')
  return blockingCause('list-change', `${WAITS}, or for one directory of each of the voters ${ids}`, NEXT)
}

function reasonToKeepData({ members, answers }: QueryResult): HealthCause | undefined {
  const serving = members.find(each => each.serving)
  if (serving === undefined) return blockingCause('no-quorum', 'the members do not list it, and have no quorum')
  // Those members may be another ensemble of the same name, and its own may be at a silent address.
  const listed = new Set(addressesIn(serving.list))
  const silent = [...answers].flatMap(([at, { kind }]) => (kind === 'refused' && !listed.has(at) ? [at] : [])).sort()
  if (silent.length === 0) return undefined
  return blockingCause(
    'seed-silent',
    `the ensemble at ${serving.at} does not list it, and no answer from ${named(silent)}`,
  )
}
