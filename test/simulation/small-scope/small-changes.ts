/** The changes of members in the small world: peer 4 joins three voters, and then any of the four leaves. */
import type { PeerStatus } from '../../../lib/core/peer-status.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { EnsembleConfig } from '../../../lib/model/members/ensemble-config.ts'
import type { DynamicConfig, MemberChange } from '../../../lib/model/members/member-list.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'
import { memberOf } from '../world/member-lists.ts'

export const JOINER = 4 as PeerId
export const FIRST_LIST: EnsembleConfig = { version: ZERO, members: [1, 2, 3].map(id => memberOf(id)) }
/** A joining peer knows that the ensemble has committed a list. */
export const JOINERS_LIST: EnsembleConfig = {
  version: zxid(1, 1),
  members: [...FIRST_LIST.members, memberOf(JOINER, 'observer')],
}

/** The changes that an operator may request from this leader, by name. Another change may still be in flight. */
export function changesAt({ list }: PeerStatus, chain: readonly Proposal[]): [string, MemberChange][] {
  if (list.members.length === 4) return list.members.map(({ id }) => [`removes ${id}`, { leave: [id] }])
  return completedIn(chain) === 0 ? [[`adds ${JOINER}`, { join: [memberOf(JOINER)] }]] : []
}

/** The number of changes whose second txn is in the chain. */
export function completedIn(chain: readonly Proposal[]): number {
  const lists = chain.flatMap(({ txn }): DynamicConfig[] => (txn.kind === 'reconfig' ? [txn.list] : []))
  return lists.slice(0, -1).filter(({ former }) => former !== undefined).length
}
