/**
 * Records and logs the changes of this peer's role and leader. The history, for the election timeline, is in memory.
 * A stall is not a change: the peer keeps its leader while it waits for a confirmation.
 */
import type { PeerStatus } from '../../core/peer-status.js'
import type { RoleChange } from '../../model/messages/inspection.js'
import type { Clock } from '../../platform/clock.js'
import type { Logger } from '../../platform/logger.js'

const CHANGES_MAX = 200

export class RoleHistory {
  readonly #clock: Pick<Clock, 'wall'>
  readonly #changes: RoleChange[] = []

  constructor(clock: Pick<Clock, 'wall'>) {
    this.#clock = clock
  }

  /** Oldest first. */
  get changes(): readonly RoleChange[] {
    return [...this.#changes]
  }

  statusChanged(status: Pick<PeerStatus, 'serving' | 'confirming' | 'role' | 'leader' | 'epoch'>): void {
    const { role, epoch } = status
    const leader = status.serving || status.confirming ? status.leader : undefined
    const last = this.#changes.at(-1)
    if (last !== undefined && last.leader === leader && (leader === undefined || last.epoch === epoch)) return
    this.#changes.push({ at: this.#clock.wall(), role: leader === undefined ? 'looking' : role, leader, epoch })
    if (this.#changes.length > CHANGES_MAX) this.#changes.shift()
  }
}

/** Logs one line when this peer starts serving, and one for each new leader. The core logs why an election starts. */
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
