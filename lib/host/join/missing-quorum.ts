/**
 * Explains a probe that has found members, but none that serves. A voter that does not answer may be slow to return.
 * It counts as lost only if an empty peer has taken its place, which shows in one of two ways:
 * - The empty peer answers at the voter's address.
 * - Discovery lists an empty peer for each missing voter, and no address at which such a voter could be starting.
 */
import type { HealthCause } from '../../model/health-causes.js'
import { votersOf } from '../../model/members/ensemble-config.js'
import { isAfter } from '../../model/zxid.js'
import { quorumCause } from '../status/quorum-causes.js'
import type { ProbeResult } from './probe.js'

/** @param view has at least one member. */
export function missingQuorum(
  { members, joiningPeers }: Pick<ProbeResult, 'members' | 'joiningPeers'>,
  discovered: readonly string[],
): HealthCause {
  const list = members
    .map(each => each.list)
    .reduce((one, other) => (isAfter(other.version, one.version) ? other : one))
  const present = members.map(({ id }) => id)
  const missing = [list.members, list.former ?? []]
    .flatMap(entries => entries.filter(({ id }) => votersOf({ members: entries }).has(id)))
    .filter(({ id }, index, all) => !present.includes(id) && all.findIndex(each => each.id === id) === index)
  // An initial voter answers as a joining peer until it has learned its id.
  const empty = joiningPeers.filter(
    ({ self }) => self.id === undefined && !missing.some(({ incarnation }) => incarnation === self.incarnation),
  )
  const isAt = (address: string, { at, self }: (typeof empty)[number]) => address === at || address === self.address
  const answers = (address: string) =>
    members.some(({ at }) => at === address) || joiningPeers.some(peer => isAt(address, peer))
  const successors = empty.filter(peer => discovered.some(address => isAt(address, peer)))
  const areAllReplaced = discovered.every(answers) && successors.length >= missing.length
  const emptied = missing.filter(({ address }) => areAllReplaced || empty.some(peer => isAt(address, peer)))
  return quorumCause({ list, present, emptied: emptied.map(({ id }) => id) })
}
