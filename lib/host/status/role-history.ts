/**
 * The last changes of this peer's role and leader, for the time line of elections. It is in memory only.
 * A stall changes nothing here: the peer keeps its leader while it waits for a confirmation.
 */
import type { PeerStatus } from '../../core/peer-status.js'
import type { RoleChange } from '../../model/messages/inspection.js'
import type { Clock } from '../../platform/clock.js'

const CHANGES_MAX = 200

export class RoleHistory {
  readonly #clock: Pick<Clock, 'wall'>
  readonly #changes: RoleChange[] = []

  constructor(clock: Pick<Clock, 'wall'>) {
    this.#clock = clock
  }

  /** The oldest first. */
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
