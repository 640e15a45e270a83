/**
 * Checks each change of autopilot against the true state of the machines.
 * - No change lowers the number of failures survived (P3).
 * - A member is removed only after its graceful leave, or after `replaceAfterMs` (P4).
 * The leader learns of a fault late. So a member whose state has changed lately counts as whatever suits the change.
 */

import type { PeerId } from '../../../lib/model/ids.ts'
import { votersOf } from '../../../lib/model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import type { Fleet } from './fleet.ts'
import { REPLACE_AFTER_MS, TICK_MS } from './fleet-scenario.ts'

/** A leader without a quorum steps down within 5 ticks. A decision may be queued for that long. */
const LATELY_MS = 8 * TICK_MS
const NEVER = Number.NEGATIVE_INFINITY

export class AutopilotChecker {
  readonly #fleet: Fleet
  readonly #ranAt = new Map<PeerId, number>()
  /** When each member had last been healthy for LATELY_MS. */
  readonly #steadyAt = new Map<PeerId, number>()
  #wellSince = new Map<PeerId, number>()
  #lookedAt = 0

  constructor(fleet: Fleet) {
    this.#fleet = fleet
    if (fleet.scenario.kind !== 'listed') fleet.history.onProposed = (before, next) => this.#verify(before, next)
  }

  look(): void {
    const { leader, machines, ensemble, time } = this.#fleet
    const [earlier, now] = [this.#wellSince, time.now()]
    this.#wellSince = new Map()
    this.#lookedAt = now
    for (const { host, process, addressNumber } of machines) {
      if (host === undefined) continue
      const { peer, serving, epoch } = host.core.status
      this.#ranAt.set(peer, now)
      if (host.lifecycle.state !== 'running') continue
      if (!serving || epoch !== leader?.host?.core.status.epoch || process!.paused || leader.process!.paused) continue
      if (!ensemble.network.joins(addressNumber, leader.addressNumber)) continue
      const since = earlier.get(peer) ?? now
      this.#wellSince.set(peer, since)
      if (now - since >= LATELY_MS && !host.departure?.isLeaving) this.#fleet.notices.delete(peer)
      if (now - since >= LATELY_MS) this.#steadyAt.set(peer, now)
    }
  }

  #isStopping(id: PeerId): boolean {
    return [...this.#fleet.machines].some(({ host }) => host?.core.status.peer === id && host.departure?.departs(id))
  }

  #verify(before: DynamicConfig, next: DynamicConfig): void {
    const { verdict, time } = this.#fleet
    const ago = (times: Map<PeerId, number>, id: PeerId) => time.now() - (times.get(id) ?? NEVER)
    const hasAskedToLeave = (id: PeerId) => this.#fleet.notices.has(id)
    const staying = before.members.filter(({ id, leaving }) => !leaving && !hasAskedToLeave(id)).map(({ id }) => id)
    for (const id of staying) {
      if (next.members.some(member => member.id === id) || ago(this.#steadyAt, id) > REPLACE_AFTER_MS - TICK_MS)
        continue
      verdict.report('P4', `member ${id} is removed ${Math.round(ago(this.#steadyAt, id))} ms after it was well`)
    }
    if (next.former === undefined) return
    const up = staying.filter(id => this.#steadyAt.get(id) === this.#lookedAt && !this.#isStopping(id))
    const unsure = staying.filter(id => !up.includes(id) && ago(this.#ranAt, id) < LATELY_MS)
    const [former, voters] = [[...votersOf(before)], [...votersOf(next)]]
    const alive = [...up, ...unsure.filter(id => voters.includes(id))]
    const survived = (ids: PeerId[]) => ids.filter(id => alive.includes(id)).length - Math.floor(ids.length / 2) - 1
    if (survived(voters) < survived(former))
      verdict.report('P3', `voters ${voters} survive fewer failures than ${former}, while ${alive} are up`)
  }
}
