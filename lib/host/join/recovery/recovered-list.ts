/** The first list of a recovered ensemble: one voter, and as standbys the members that keep their ids. */
import { epochAt, HIGH_EPOCH_MIN, nextEpoch, successorEpoch } from '../../../model/fence.js'
import type { Member } from '../../../model/members/ensemble-config.js'
import { successorOf } from '../../../model/members/lineage.js'
import type { DynamicConfig } from '../../../model/members/member-list.js'
import { type Zxid, zxid } from '../../../model/zxid.js'
import type { ResolvedPeerOptions } from '../../options/peer-options.js'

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
    founding: successorOf(replaced.founding!, recoveryId),
  }
}

function withoutVote({ weight: _, group: __, standby: ___, leaving: ____, ...entry }: Member): Member {
  return { ...entry, role: 'observer' }
}

/**
 * An epoch whose zxids and fences pass those that the lost members may have given out after `last`.
 * An ensemble that takes its epochs from the clock does not run ahead of it, so that a later one still passes it.
 */
export function epochAfter(last: Zxid, { protocol, clock }: Pick<ResolvedPeerOptions, 'protocol' | 'clock'>): number {
  const byClock = protocol.firstEpoch >= HIGH_EPOCH_MIN ? epochAt(clock.wall()) : 0
  return byClock > nextEpoch(last.epoch, last) ? byClock : successorEpoch(last)
}
