/**
 * Explains a query that has found members, but none that serves. A voter that does not answer may be slow to return.
 * With a store, only fleet/store/ says that it is lost. Without one, it counts as lost on this evidence:
 * - An empty peer answers at its address.
 * - It was in memory, and its address refuses connections.
 * - Discovery lists an empty peer for each missing voter, and no address at which such a voter could be starting.
 *   A temporary peer does not replace a permanent voter: a fleet that grows has such peers, too.
 */

import type { MemberState } from '../../host/contracts/join-messages.ts'
import { addressState, judgeEnd } from '../../host/process-end.ts'
import { quorumCause, type SignsOfLoss } from '../../host/status/quorum-causes.ts'
import { blockingCause, type HealthCause, leaseCodes } from '../../model/health-causes.ts'
import { type Member, votersOf } from '../../model/members/ensemble-config.ts'
import { compareLists, type DynamicConfig } from '../../model/members/member-list.ts'
import type { QueryResult } from './peer-query.ts'

/** The cause of a joining peer. `view` has at least one member. */
export function missingQuorum(view: QueryResult, discovered: readonly string[]): HealthCause {
  const list = newestList(view)
  return quorumCause({
    list,
    present: view.members.map(({ id }) => id),
    lost: signsOfLoss(view, discovered).lostVoters,
    // With a store, this peer needs no operator to succeed voters that have ended.
    hasSuccessor: voterEntries(list).some(({ process }) => process === undefined),
    loss: view.members.find(member => member.loss !== undefined)?.loss,
  })
}

/** Why no leader gets a lease from the store, by the answers of these members. */
export function leaseCause(members: readonly MemberState[]): HealthCause | undefined {
  const told = members.some(({ serving }) => serving) ? undefined : members.find(({ noLease }) => noLease)?.noLease
  const code = leaseCodes.find(each => each === told?.code)
  return code && blockingCause(code, told!.message, told!.next)
}

/** @param view has at least one member. */
export function signsOfLoss(view: QueryResult, discovered: readonly string[]): SignsOfLoss {
  const { members, joiningPeers, answers } = view
  const missing = voterEntries(newestList(view)).filter(voter => !members.some(({ id }) => id === voter.id))
  // An initial voter answers as a joining peer until it has learned its id.
  const empty = joiningPeers.filter(
    ({ self }) => self.id === undefined && !missing.some(({ incarnation }) => incarnation === self.incarnation),
  )
  const addressesOf = ({ at, self }: (typeof empty)[number]) => [at, self.address]
  const answered = new Set([...members.map(({ at }) => at), ...joiningPeers.flatMap(addressesOf)])
  const successors = empty.filter(peer => addressesOf(peer).some(address => discovered.includes(address)))
  const haveAllAnswered = discovered.every(address => answered.has(address))
  const areAllReplaced =
    haveAllAnswered &&
    successors.length >= missing.length &&
    successors.filter(({ self }) => self.stay !== 'temporary').length >=
      missing.filter(({ stay }) => stay === 'permanent').length
  const taken = new Set(empty.flatMap(addressesOf))
  const isLost = ({ address, volatile, process }: Member) => {
    const store = process === undefined ? undefined : {}
    const end = judgeEnd({ address: addressState(answers.get(address)), isInMemory: volatile, store })
    return end === 'proof' || (store === undefined && (areAllReplaced || taken.has(address)))
  }
  const hasStore = missing.some(({ process }) => process !== undefined)
  return {
    lostVoters: missing.filter(isLost).map(({ id }) => id),
    hasSuccessor: !hasStore && haveAllAnswered && successors.length > 0,
  }
}

function newestList({ members }: QueryResult): DynamicConfig {
  return members.map(({ list }) => list).reduce((one, other) => (compareLists(one, other) < 0 ? other : one))
}

/** The present voters, and during a change the former ones. */
function voterEntries({ members, former = [] }: DynamicConfig): Member[] {
  const voters = [former, members].flatMap(entries => {
    const ids = votersOf({ members: entries })
    return entries.filter(({ id }) => ids.has(id))
  })
  return [...new Map(voters.map(voter => [voter.id, voter])).values()]
}
