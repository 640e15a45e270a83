/**
 * Every member list that a leader has proposed, as an observer that sees everything knows them.
 * It reads only proposals, so it does not depend on the list that a peer uses.
 */

import type { PeerId } from '../../../lib/model/ids.ts'
import type { Member } from '../../../lib/model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { isAfter, isAtMost, ZERO, type Zxid } from '../../../lib/model/zxid.ts'
import { votersIn } from '../faults/quorum.ts'

export interface ProposedList extends DynamicConfig {
  /** Of its txn. The two lists of one change have the same version. */
  readonly zxid: Zxid
}

export class MemberLists {
  /** The logged lists of the committed sequence. */
  readonly committed: ProposedList[] = []
  readonly #first: ProposedList
  /** For each epoch, the list that its first proposal follows, and then those proposed in it. */
  readonly #epochs = new Map<number, ProposedList[]>()
  #pending: ProposedList[] = []

  constructor(first: DynamicConfig) {
    this.#first = { ...first, zxid: ZERO }
  }

  /** The last committed list, or that of the first start. */
  get present(): ProposedList {
    return this.committed.at(-1) ?? this.#first
  }

  /** The present list, and the proposed ones that a leader may still commit. */
  get possible(): readonly ProposedList[] {
    return [this.present, ...this.#pending]
  }

  /** The voters of all possible lists. */
  get voters(): readonly PeerId[] {
    return [...new Set(this.possible.flatMap(votersIn))]
  }

  /** The last list of a log that ends at `zxid`. */
  at(zxid: Zxid): ProposedList {
    return this.#epochs.get(zxid.epoch)?.findLast(each => isAtMost(each.zxid, zxid)) ?? this.#first
  }

  /** A peer logs the proposal. Returns its list, if it has one and no peer has logged it before. */
  logged({ zxid, previous, txn }: Proposal): ProposedList | undefined {
    if (!this.#epochs.has(zxid.epoch)) this.#epochs.set(zxid.epoch, [this.at(previous)])
    if (txn.kind !== 'reconfig') return undefined
    const lists = this.#epochs.get(zxid.epoch)!
    if (!isAfter(zxid, lists.at(-1)!.zxid)) return undefined
    const list = { ...txn.list, zxid }
    lists.push(list)
    this.#pending.push(list)
    return list
  }

  commit({ zxid, txn }: Proposal): void {
    if (txn.kind === 'reconfig') this.committed.push(this.at(zxid))
    if (this.#pending.length > 0) this.#pending = this.#pending.filter(each => isAfter(each.zxid, zxid))
  }
}

export function memberOf(id: number, role: Member['role'] = 'participant'): Member {
  return { id: id as PeerId, address: `memory://${id}`, role }
}

/** As `{1 2×3 4@1 (5)}`: member 2 has weight 3, member 4 is in group 1, and member 5 observes. */
export function describeMembers(members: readonly Member[]): string {
  const describe = ({ id, role, weight = 1, group }: Member): string =>
    role === 'observer'
      ? `(${id})`
      : `${id}${weight === 1 ? '' : `×${weight}`}${group === undefined ? '' : `@${group}`}`
  return `{${members.map(describe).join(' ')}}`
}

export function describeList({ members, former }: DynamicConfig): string {
  return describeMembers(members) + (former === undefined ? '' : `, former ${describeMembers(former)}`)
}
