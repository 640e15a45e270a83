/**
 * Votes: their order, which of them count, and their tally.
 * A vote names a candidate and the end of its log. All peers use the same total order on votes (E1): the later epoch
 * wins, then the higher zxid, then the larger id. ZooKeeper: totalOrderPredicate.
 */

import type { PeerId } from '../../model/ids.ts'
import type { VoterSet } from '../../model/members/ensemble-config.ts'
import type { FormerVoterSets } from '../../model/messages/log-summary.ts'
import type { Notification } from '../../model/messages/messages.ts'
import { compareZxid, sameZxid, type Zxid } from '../../model/zxid.ts'
import { type Quorum, quorumInEach } from '../quorum/quorum.ts'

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
  readonly voterSets?: readonly VoterSet[]
}

export function hasCandidate({ voterSets }: Vote): boolean {
  return voterSets?.length !== 0
}

/** The vote in a notification. */
export function voteOf({ leader, zxid, epoch, voterSets }: Vote): Vote {
  return { leader, zxid, epoch, ...(voterSets && { voterSets }) }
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

  quorumFor({ voterSets }: Vote): Quorum {
    return voterSets === undefined ? this.#staticQuorum : quorumInEach(voterSets)
  }

  /** Former voter sets in which the candidate also needs a quorum. Of two records of an epoch, the shorter is newer. */
  formerFor({ epoch, voterSets }: Vote, records: readonly (FormerVoterSets | undefined)[]): readonly VoterSet[] {
    if (voterSets !== undefined) return []
    let former: readonly VoterSet[] | undefined
    for (const lists of records)
      if (lists?.epoch === epoch && !(former !== undefined && former.length <= lists.voterSets.length))
        former = lists.voterSets
    return former ?? []
  }

  /** With a dynamic configuration every peer takes part: it may have become a voter without knowing it. */
  takesPart(peer: PeerId, { voterSets }: Vote): boolean {
    return voterSets !== undefined || this.#staticQuorum.voters.has(peer)
  }

  /** Once a configuration is committed, a log without one is out of date. */
  canWin(vote: Vote): boolean {
    return vote.voterSets === undefined ? !this.#listCommitted : hasCandidate(vote)
  }
}

/**
 * True when a voter announces that it is damaged: as 'repairing' without a leader, as 'observing' with one. Call it for
 * voters only, since configured observers announce 'observing' too.
 *
 * A damaged voter has kept its epochs but lost log entries that it had acknowledged (D3, E7).
 * - It does not vote, and its promises and acknowledgements do not count. It syncs as an observer.
 * - So only intact voters elect a leader. One of them has each entry that the damaged voter helped to commit.
 * - While a majority is damaged, no new leader can be elected.
 * - It is repaired once it has persisted the committed log of an established leader, and then that leader's epoch.
 *
 * A repaired voter may count again, because its log has every entry for which its acknowledgement ever counted.
 * - Older epochs: the leader's initial history is committed by then, and contains all that they committed. The quorum
 *   that follows the leader commits nothing more in them.
 * - The same epoch: an acknowledgement counts at the moment of the commit, and the leader sends all committed entries.
 *
 * The disk then equals that of a voter that has acknowledged NEWLEADER. The damage flag is cleared only after the log
 * is durable, so an earlier crash leaves the voter damaged.
 */
export function isDamaged(voter: Pick<Notification, 'role'> | undefined): boolean {
  return voter?.role === 'repairing' || voter?.role === 'observing'
}

/** A tally with the latest vote of each voter (E5). ZooKeeper: recvset and outofelection in FastLeaderElection. */
export class BallotBox {
  readonly #quorum: Quorum
  readonly #ballots = new Map<PeerId, Notification>()

  constructor(quorum: Quorum) {
    this.#quorum = quorum
  }

  /**
   * Ignores votes from and for non-voters, unless the vote carries its own voter sets. The vote of a damaged voter is
   * removed (E7).
   */
  put(from: PeerId, ballot: Notification): void {
    if (isDamaged(ballot)) this.#ballots.delete(from)
    else if (ballot.voterSets !== undefined) this.#ballots.set(from, ballot)
    else if (this.#quorum.voters.has(from) && this.#quorum.voters.has(ballot.leader)) this.#ballots.set(from, ballot)
  }

  get(from: PeerId): Notification | undefined {
    return this.#ballots.get(from)
  }

  remove(from: PeerId): void {
    this.#ballots.delete(from)
  }

  clear(): void {
    this.#ballots.clear()
  }

  /** The voters whose vote passes the test. */
  agreeing(test: (ballot: Notification) => boolean): PeerId[] {
    return [...this.#ballots].filter(([, ballot]) => test(ballot)).map(([peer]) => peer)
  }
}
