/**
 * A vote names a candidate and the end of its log. All peers use the same total order on votes (E1): the later epoch
 * wins, then the higher zxid, then the larger id. ZooKeeper: totalOrderPredicate.
 */

import type { PeerId } from '../../model/ids.js'
import type { VoterSet } from '../../model/members/ensemble-config.js'
import type { FormerVoterSets } from '../../model/messages/log-summary.js'
import { compareZxid, sameZxid, type Zxid } from '../../model/zxid.js'
import { type Quorum, quorumInEach } from '../quorum/quorum.js'

export interface Vote {
  readonly leader: PeerId
  readonly zxid: Zxid
  /** The candidate's current epoch. */
  readonly epoch: number
  /**
   * The voter sets of the last configuration in the candidate's log. It needs a quorum in each, and a peer can vote
   * without knowing that configuration. Absent if the log has none. Empty if the peer is not a candidate and only
   * reports the end of its log.
   */
  readonly electorates?: readonly VoterSet[]
}

export function hasCandidate({ electorates }: Vote): boolean {
  return electorates?.length !== 0
}

/** The vote in a notification. */
export function voteOf({ leader, zxid, epoch, electorates }: Vote): Vote {
  return { leader, zxid, epoch, ...(electorates && { electorates }) }
}

export function isBetter(a: Vote, b: Vote): boolean {
  if (a.epoch !== b.epoch) return a.epoch > b.epoch
  const order = compareZxid(a.zxid, b.zxid)
  if (order === 0 && hasCandidate(a) !== hasCandidate(b)) return hasCandidate(a)
  return order !== 0 ? order > 0 : a.leader > b.leader
}

export function sameVote(a: Vote, b: Vote): boolean {
  return a.leader === b.leader && a.epoch === b.epoch && sameZxid(a.zxid, b.zxid) && hasCandidate(a) === hasCandidate(b)
}

/**
 * Which votes a candidate needs. The candidate's configuration decides, not the voter's.
 * - If its log contains a configuration, the vote carries the voter sets (quorum/member-lists.ts).
 * - Otherwise it has the same static configuration as this peer. After an offline change it also needs a quorum of the
 *   former voters (quorum/list-change.ts).
 */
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
