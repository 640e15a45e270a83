/**
 * The active configuration (member list) of this peer (Z28). Reconfiguration uses Raft's joint consensus.
 * - The last configuration in the log is active, committed or not. Without one, the static one of the options is.
 * - A change of voters takes two txns. The first is the joint configuration: every decision needs a quorum of the old
 *   and of the new voters. The second has only the new voters, and is proposed when the first is committed.
 * - So the quorums of successive configurations intersect, and a peer with a stale one meets a voter with a newer log.
 */

import type { PeerId } from '../../model/ids.ts'
import { type EnsembleConfig, type VoterSet, voterSetOf } from '../../model/members/ensemble-config.ts'
import { succeeds } from '../../model/members/lineage.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import { sameZxid, ZERO } from '../../model/zxid.ts'
import { type Quorum, quorumInEach } from './quorum.ts'

interface ListSource {
  applied(): DynamicConfig | undefined
  /** In the order of the log. */
  unapplied(): readonly DynamicConfig[]
}

export class MemberLists {
  /** The static configuration, from the options. Its version is zero. */
  readonly configured: EnsembleConfig
  readonly #source: ListSource
  #heardOfCommit: boolean
  /** The newest list of a recovered ensemble that the host knows, or else the list at the start. */
  #recovered: DynamicConfig
  #cached: { readonly list: DynamicConfig; readonly quorum: Quorum } | undefined

  /** @param config a version other than zero means that the host knows of a committed configuration. */
  constructor(config: EnsembleConfig, source: ListSource) {
    this.configured = { version: ZERO, members: config.members }
    this.#source = source
    this.#recovered = config
    this.#heardOfCommit = !sameZxid(config.version, ZERO)
  }

  get logged(): DynamicConfig | undefined {
    return this.#source.unapplied().at(-1) ?? this.#source.applied()
  }
  get inForce(): DynamicConfig {
    return this.logged ?? this.configured
  }
  get applied(): DynamicConfig {
    return this.#source.applied() ?? this.configured
  }

  /** The quorum system of the active configuration. It is the same object until that changes. */
  get quorum(): Quorum {
    const list = this.inForce
    if (this.#cached?.list !== list) this.#cached = { list, quorum: quorumInEach(voterSetsOf(list)) }
    return this.#cached.quorum
  }

  /** Some configuration is committed, so a peer whose log has none can never lead. */
  get isCommitted(): boolean {
    return this.#heardOfCommit || this.#source.applied() !== undefined
  }
  hearOfCommit(): void {
    this.#heardOfCommit = true
  }
  hearOfRecovery(list: DynamicConfig): void {
    this.#heardOfCommit = true
    this.#recovered = list
  }

  /** The static configuration is active, as far as this peer knows. */
  get isFixed(): boolean {
    return !this.#heardOfCommit && this.logged === undefined
  }

  /**
   * Whether a peer with this log is a candidate. A removed voter is one until it knows that its removal is committed.
   * The others may still need its vote, which it does not give to a shorter log. The log of an ensemble that
   * a recovery has replaced elects no leader.
   */
  mayLead(peer: PeerId): boolean {
    if (succeeds(this.#recovered, this.inForce)) return false
    const lists = [this.#source.applied() ?? [], this.#source.unapplied()].flat()
    return lists.flatMap(voterSetsOf).some(voters => voters.some(({ id }) => id === peer))
  }
}

/** The voter sets of a configuration: two if it is joint. A decision needs a quorum in each. */
export function voterSetsOf({ members, former }: DynamicConfig): readonly VoterSet[] {
  return (former === undefined ? [members] : [former, members]).map(each => voterSetOf({ members: each }))
}
