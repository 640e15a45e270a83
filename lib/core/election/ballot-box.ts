/** A tally with the latest vote of each voter (E5). ZooKeeper: recvset and outofelection in FastLeaderElection. */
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
   * Ignores votes from and for non-voters, unless the vote carries its own voter sets. The vote of a damaged voter is
   * removed (E7).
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
