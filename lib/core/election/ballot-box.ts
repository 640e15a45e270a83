/** The votes of one kind, one per voter. A newer vote of a voter replaces the one before (E5). */
import type { PeerId } from '../../model/ids.js'
import type { Notification } from '../../model/messages/messages.js'
import type { Quorum } from '../quorum/quorum.js'
import { isDamaged } from './damaged-voter.js'

export class BallotBox {
  readonly #quorum: Quorum
  readonly #ballots = new Map<PeerId, Notification>()

  constructor(quorum: Quorum) {
    this.#quorum = quorum
  }

  /**
   * Ignores votes of peers that are no voters, and votes for such peers, unless the vote says itself who the voters
   * are. A damaged voter loses its vote (E7).
   */
  put(from: PeerId, ballot: Notification): void {
    if (isDamaged(ballot)) this.#ballots.delete(from)
    else if (ballot.electorates !== undefined) this.#ballots.set(from, ballot)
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
