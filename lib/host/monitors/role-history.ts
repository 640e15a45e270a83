/**
 * Records and logs the changes of this peer's role and leader. The history, for the election timeline, is in memory.
 * A stall is not a change: the peer keeps its leader while it waits for a confirmation.
 */
import type { PeerStatus } from '../../core/peer-status.ts'
import type { RoleChange } from '../../model/messages/inspection.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'

const CHANGES_MAX = 200

export class RoleHistory {
  readonly #clock: Pick<Clock, 'wall'>
  readonly #logger: Logger
  readonly #changes: RoleChange[] = []
  /** Whether the current leader was logged. The core logs why an election starts. */
  #isLogged = false

  constructor(clock: Pick<Clock, 'wall'>, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** Oldest first. */
  get changes(): readonly RoleChange[] {
    return [...this.#changes]
  }

  statusChanged(status: Pick<PeerStatus, 'peer' | 'serving' | 'confirming' | 'role' | 'leader' | 'epoch'>): void {
    const { peer, role, epoch, serving } = status
    const leader = serving || status.confirming ? status.leader : undefined
    const last = this.#changes.at(-1)
    const isNewLeader = last === undefined || last.leader !== leader || (leader !== undefined && last.epoch !== epoch)
    // A member gains or loses its vote under the same leader.
    if (isNewLeader || (leader !== undefined && last.role !== role))
      this.#changes.push({ at: this.#clock.wall(), role: leader === undefined ? 'looking' : role, leader, epoch })
    if (isNewLeader) this.#isLogged = false
    if (this.#changes.length > CHANGES_MAX) this.#changes.shift()
    if (!serving || this.#isLogged) return
    this.#isLogged = true
    this.#logger.info(`serving: ${leader === peer ? 'this peer' : `peer ${leader}`} leads`, { epoch, role })
  }
}
