/**
 * A voter that starts from a copy of its files. It may have acknowledged later writes, so its log proves nothing (E7).
 * - It abstains as a damaged voter does, and counts again once it has synced with a leader.
 * - While all voters look for a leader, one of them has every committed write. It then backs no worse candidate than
 *   the best of them. So an ensemble whose directories were all copied starts.
 */
import type { PeerId } from '../../model/ids.ts'
import type { HeardNotifications } from './heard-notifications.ts'
import { hasCandidate, isBetter, sameVote, type Vote, voteOf } from './vote.ts'

/** For the log and `health()`. */
export const COPY_WAITS =
  'the data directory is a copy of files, and may lack acknowledged writes. This voter counts after it has synced ' +
  'with a leader, or when all voters run. If a voter is gone for good, stop this member, and delete the file "inode" ' +
  'in the copy. That loses the writes which only the gone voters and the original had'

export class CopiedVoter {
  /** The best vote of all voters, from when they were all looking until one of them is gone. */
  floor: Vote | undefined
  readonly #heard: Pick<HeardNotifications, 'get'>

  constructor(heard: Pick<HeardNotifications, 'get'>) {
    this.#heard = heard
  }

  /**
   * Call it while this peer is looking. Returns true if `floor` has changed.
   * @param own the vote for its own log
   */
  review(own: Vote, voters: ReadonlySet<PeerId>): boolean {
    const before = this.floor
    const othersIn = (vote: Vote | undefined) =>
      [...voters, ...(vote?.voterSets?.flat().map(({ id }) => id) ?? [])].filter(id => id !== own.leader)
    if (before === undefined) this.floor = this.#best(own, othersIn)
    else if (othersIn(before).some(id => this.#heard.get(id) === undefined)) this.floor = undefined
    return this.floor !== before
  }

  #best(own: Vote, othersIn: (vote: Vote) => readonly PeerId[]): Vote | undefined {
    let best = own
    // A later member list may have further voters.
    for (let before: Vote | undefined; before !== best;) {
      before = best
      for (const id of othersIn(before)) {
        const heard = this.#heard.get(id)
        if (heard?.role !== 'looking' && heard?.role !== 'repairing') return undefined
        if (isBetter(heard, best)) best = voteOf(heard)
      }
    }
    // A vote may describe a disk that its candidate has lost since.
    const ofCandidate = best.leader === own.leader ? own : this.#heard.get(best.leader)
    return ofCandidate !== undefined && sameVote(ofCandidate, best) && hasCandidate(best) ? best : undefined
  }
}
