/** The first list of a recovered ensemble: one voter, and as standbys the members that keep their ids. */

import { withOnlyVoter } from '../../../model/members/changed-members.ts'
import type { Member } from '../../../model/members/ensemble-config.ts'
import { bootstrapIdField, bootstrapIdOf, successorOf } from '../../../model/members/lineage.ts'
import type { DynamicConfig } from '../../../model/members/member-list.ts'
import { zxid } from '../../../model/zxid.ts'

interface Recovered {
  readonly recoveryId: string
  readonly epoch: number
  readonly voter: Member
  readonly standbys: readonly Member[]
}

/** @param replaced has no bootstrap id at the first start of a fleet with a store */
export function recoveredList(
  replaced: Pick<DynamicConfig, 'lastId' | 'founding'>,
  recovered: Recovered,
): DynamicConfig {
  const { recoveryId, epoch, voter, standbys } = recovered
  const members = withOnlyVoter([voter, ...standbys], voter.id)
  return {
    version: zxid(epoch, 1),
    members: members.sort((one, other) => one.id - other.id),
    ...(replaced.lastId !== undefined && { lastId: replaced.lastId }),
    ...bootstrapIdField(successorOf(bootstrapIdOf(replaced), recoveryId)),
  }
}
