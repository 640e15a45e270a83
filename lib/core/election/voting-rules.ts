/**
 * Which votes a candidate needs. The candidate's configuration decides, not the voter's.
 * - If its log contains a configuration, the vote carries the voter sets (quorum/member-lists.ts).
 * - Otherwise it has the same static configuration as this peer. After an offline change it also needs a quorum of the
 *   former voters (quorum/list-change.ts).
 */

import type { PeerId } from '../../model/ids.js'
import type { VoterSet } from '../../model/members/ensemble-config.js'
import type { FormerVoterSets } from '../../model/messages/log-summary.js'
import { type Quorum, quorumInEach } from '../quorum/quorum.js'
import { hasCandidate, type Vote } from './vote.js'

export class VotingRules {
  readonly #staticQuorum: Quorum
  readonly #listCommitted: boolean

  constructor(staticQuorum: Quorum, listCommitted: boolean) {
    this.#staticQuorum = staticQuorum
    this.#listCommitted = listCommitted
  }

  quorumFor({ electorates }: Vote): Quorum {
    return electorates === undefined ? this.#staticQuorum : quorumInEach(electorates)
  }

  /** Former voter sets in which the candidate also needs a quorum. Of two records of an epoch, the shorter is newer. */
  formerFor({ epoch, electorates }: Vote, records: readonly (FormerVoterSets | undefined)[]): readonly VoterSet[] {
    if (electorates !== undefined) return []
    let former: readonly VoterSet[] | undefined
    for (const lists of records)
      if (lists?.epoch === epoch && !(former !== undefined && former.length <= lists.electorates.length))
        former = lists.electorates
    return former ?? []
  }

  /** With a dynamic configuration every peer takes part: it may have become a voter without knowing it. */
  takesPart(peer: PeerId, { electorates }: Vote): boolean {
    return electorates !== undefined || this.#staticQuorum.voters.has(peer)
  }

  /** Once a configuration is committed, a log without one is out of date. */
  canWin(vote: Vote): boolean {
    return vote.electorates === undefined ? !this.#listCommitted : hasCandidate(vote)
  }
}
