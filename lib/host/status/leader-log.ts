/**
 * Logs which peer leads and that this one serves: one line when it begins to serve, and one when the leader changes.
 * The core reports why a peer returns to the election.
 */
import type { PeerStatus } from '../../core/peer-status.js'
import type { Logger } from '../../platform/logger.js'

export class LeaderLog {
  readonly #logger: Logger
  /** The epoch that was logged last. Undefined while this peer does not serve. */
  #epoch: number | undefined

  constructor(logger: Logger) {
    this.#logger = logger
  }

  /** @example 'serving: peer 2 leads' { epoch: 3, role: 'following' } */
  statusChanged({ serving, confirming, peer, leader, epoch, role }: PeerStatus): void {
    if (confirming) return
    const before = this.#epoch
    this.#epoch = serving ? epoch : undefined
    if (!serving || epoch === before) return
    this.#logger.info(`serving: ${leader === peer ? 'this peer' : `peer ${leader}`} leads`, { epoch, role })
  }
}
