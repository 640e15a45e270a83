/**
 * A second definition of a quorum: more than half of the weight in each of more than half of the groups.
 * It is independent of lib/core/quorum.
 */

import type { PeerId } from '../../../lib/model/ids.ts'
import type { Member } from '../../../lib/model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'

/** Whether the peers are a quorum of each list that is in force or may still come into force. */
export function isQuorum({ lists }: { lists: { possible: readonly DynamicConfig[] } }, ids: Iterable<PeerId>): boolean {
  const present = [...ids]
  return lists.possible.every(list => isQuorumOf(list, present))
}

/** A joint configuration needs a quorum of its former members, too. */
export function isQuorumOf({ members, former }: DynamicConfig, present: readonly PeerId[]): boolean {
  return isQuorumAmong(members, present) && (former === undefined || isQuorumAmong(former, present))
}

export function isQuorumAmong(members: readonly Member[], present: readonly PeerId[]): boolean {
  const groups: { readonly group: number; total: number; present: number }[] = []
  for (const { id, weight = 1, group = 0 } of members.filter(votes)) {
    let sums = groups.find(each => each.group === group)
    if (sums === undefined) {
      sums = { group, total: 0, present: 0 }
      groups.push(sums)
    }
    sums.total += weight
    if (present.includes(id)) sums.present += weight
  }
  const held = groups.filter(sums => sums.present > sums.total / 2)
  return held.length > groups.length / 2
}

export function votes({ role, weight }: Member): boolean {
  return role === 'participant' && weight !== 0
}

/** The voters of both halves of a joint configuration. An id may occur twice. */
export function votersIn({ members, former = [] }: DynamicConfig): PeerId[] {
  return [...members, ...former].filter(votes).map(({ id }) => id)
}
