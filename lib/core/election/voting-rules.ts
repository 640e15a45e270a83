/**
 * Whose votes a candidate needs. The candidate's member list decides, not the voter's.
 * - If its log has a list, the vote names the electorates (quorum/member-lists.ts).
 * - Otherwise it has the same options as this peer. After a change by hand it also needs a quorum of the former voters
 *   (quorum/list-change.ts).
 */

import type { PeerId } from '../../model/ids.js'
import type { Electorate } from '../../model/members/ensemble-config.js'
import type { FormerLists } from '../../model/messages/log-summary.js'
import type { Quorum } from '../quorum/quorum.js'
import { quorumInEach } from '../quorum/quorum-of.js'
import { hasCandidate, type Vote } from './vote.js'

export class VotingRules {
  readonly #byOptions: Quorum
  readonly #listCommitted: boolean

  constructor(byOptions: Quorum, listCommitted: boolean) {
    this.#byOptions = byOptions
    this.#listCommitted = listCommitted
  }

  quorumFor({ electorates }: Vote): Quorum {
    return electorates === undefined ? this.#byOptions : quorumInEach(electorates)
  }

  /** Former lists in which the candidate also needs a quorum. Of two records of one epoch, the shorter is the later. */
  formerFor({ epoch, electorates }: Vote, records: readonly (FormerLists | undefined)[]): readonly Electorate[] {
    if (electorates !== undefined) return []
    let former: readonly Electorate[] | undefined
    for (const lists of records)
      if (lists?.epoch === epoch && !(former !== undefined && former.length <= lists.electorates.length))
        former = lists.electorates
    return former ?? []
  }

  /** Where the log has the list, every peer takes part: it may have become a voter without knowing it. */
  takesPart(peer: PeerId, { electorates }: Vote): boolean {
    return electorates !== undefined || this.#byOptions.voters.has(peer)
  }

  /** Once a list is committed, a log without one is outdated. */
  canWin(vote: Vote): boolean {
    return vote.electorates === undefined ? !this.#listCommitted : hasCandidate(vote)
  }
}
