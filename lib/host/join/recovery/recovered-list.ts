/** The first list of a recovered ensemble: one voter, and as standbys the members that keep their ids. */

import { epochAt, successorEpoch } from '../../../model/fence.js'
import type { Member } from '../../../model/members/ensemble-config.js'
import { bootstrapIdField, bootstrapIdOf, successorOf } from '../../../model/members/lineage.js'
import type { DynamicConfig } from '../../../model/members/member-list.js'
import { type Zxid, zxid } from '../../../model/zxid.js'

interface Recovered {
  readonly recoveryId: string
  readonly epoch: number
  readonly voter: Member
  readonly standbys: readonly Member[]
}

/** @param replaced has a bootstrap id */
export function recoveredList(replaced: DynamicConfig, recovered: Recovered): DynamicConfig {
  const { recoveryId, epoch, voter, standbys } = recovered
  const members = [
    { ...withoutVote(voter), role: 'participant' as const },
    // An observer that autopilot must not promote stays one.
    ...standbys.map(each => (each.role === 'observer' ? each : { ...withoutVote(each), standby: true })),
  ]
  return {
    version: zxid(epoch, 1),
    members: members.sort((one, other) => one.id - other.id),
    ...(replaced.lastId !== undefined && { lastId: replaced.lastId }),
    ...bootstrapIdField(successorOf(bootstrapIdOf(replaced)!, recoveryId)),
  }
}

function withoutVote({ weight: _, group: __, standby: ___, leaving: ____, ...entry }: Member): Member {
  return { ...entry, role: 'observer' }
}

/**
 * An epoch whose zxids and fences pass those that the lost members may have given out, and those of any ensemble since.
 * @param last the newest zxid or epoch of the copy
 * @param takesClock false keeps an ensemble in low epochs there, unless the copy is very old
 */
export function epochAfter(last: Zxid, copiedAt: number, wall: number, takesClock: boolean): number {
  const seconds = Math.max(0, Math.ceil((wall - copiedAt) / 1000))
  return Math.max(successorEpoch(last, wall, seconds), takesClock ? epochAt(wall) - 1 : 0)
}
