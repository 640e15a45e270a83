/**
 * A vote names a candidate and the end of its log. All peers use the same total order on votes (E1): the later epoch
 * wins, then the higher zxid, then the larger id. ZooKeeper: totalOrderPredicate.
 */

import type { PeerId } from '../../model/ids.js'
import type { VoterSet } from '../../model/members/ensemble-config.js'
import { compareZxid, sameZxid, type Zxid } from '../../model/zxid.js'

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
