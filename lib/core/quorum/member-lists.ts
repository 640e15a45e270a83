/**
 * Which member list is in force at this peer (Z28).
 * - It is the last list in the log, committed or not. Without one it is the list of the options.
 * - A change of voters is two txns. Under the first, every decision needs a quorum of the old and of the new voters.
 *   The second names the new ones alone. It is proposed when the first is committed.
 * - So the quorums of successive lists meet, and a peer with an outdated list meets a voter that knows more.
 * Raft calls this joint consensus.
 */

import type { PeerId } from '../../model/ids.js'
import { type Electorate, type EnsembleConfig, electorateOf } from '../../model/members/ensemble-config.js'
import type { LoggedList } from '../../model/members/member-list.js'
import { sameZxid, ZERO } from '../../model/zxid.js'
import type { Quorum } from './quorum.js'
import { quorumInEach } from './quorum-of.js'

export interface ListSource {
  applied(): LoggedList | undefined
  /** In the order of the log. */
  unapplied(): readonly LoggedList[]
}

export class MemberLists {
  /** The list of the options. Its version is zero. */
  readonly configured: EnsembleConfig
  readonly #source: ListSource
  #heardOfCommit: boolean
  #kept: { readonly list: LoggedList; readonly quorum: Quorum } | undefined

  /** @param config with a version, it is a committed list that the host has heard of. */
  constructor(config: EnsembleConfig, source: ListSource) {
    this.configured = { version: ZERO, members: config.members }
    this.#source = source
    this.#heardOfCommit = !sameZxid(config.version, ZERO)
  }

  get logged(): LoggedList | undefined {
    return this.#source.unapplied().at(-1) ?? this.#source.applied()
  }
  get inForce(): LoggedList {
    return this.logged ?? this.configured
  }
  get applied(): LoggedList {
    return this.#source.applied() ?? this.configured
  }

  /** Of the list in force. It is the same object until that changes. */
  get quorum(): Quorum {
    const list = this.inForce
    if (this.#kept?.list !== list) this.#kept = { list, quorum: quorumInEach(electoratesOf(list)) }
    return this.#kept.quorum
  }

  /** Some list is committed. No peer whose log lacks one can lead any more. */
  get isCommitted(): boolean {
    return this.#heardOfCommit || this.#source.applied() !== undefined
  }
  hearOfCommit(): void {
    this.#heardOfCommit = true
  }

  /** The list of the options is in force, as far as this peer knows. */
  get isFixed(): boolean {
    return !this.#heardOfCommit && this.logged === undefined
  }

  /**
   * Whether a peer with this log stands for election. A removed voter does until it knows that its removal is
   * committed. The others may still need its vote, which it gives to no shorter log.
   */
  mayLead(peer: PeerId): boolean {
    const lists = [this.#source.applied() ?? [], this.#source.unapplied()].flat()
    return lists.flatMap(electoratesOf).some(voters => voters.some(({ id }) => id === peer))
  }
}

/** A decision under this list needs a quorum in each of them. */
export function electoratesOf({ members, former }: LoggedList): readonly Electorate[] {
  return (former === undefined ? [members] : [former, members]).map(each => electorateOf({ members: each }))
}
