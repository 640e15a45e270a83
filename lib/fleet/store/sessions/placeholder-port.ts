/**
 * Makes a restore by release 0.4 wait for leases, also after a leader of 0.4 has written the record.
 * That leader drops the placeholder among the processes (record.ts), but copies the member list. So beside members of
 * 0.4, a member whose clients hold leases lists a client address. It does so only in a fleet without client ports, in
 * which no client dials those addresses.
 */

import { submitChange } from '../../../host/members/member-changes.js'
import type { DynamicConfig } from '../../../model/members/member-list.js'
import { RECORD_READ_MS } from '../../../model/timing.js'
import { isAfter } from '../../../model/zxid.js'
import type { MemberContext } from '../../join/context.js'
import { entryOf } from '../../join/entries.js'
import { type FleetRecord, listsClientPort, PLACEHOLDER_ADDRESS, readsChanges } from '../record.js'

export function needsPlaceholder({ members }: DynamicConfig): boolean {
  return !members.some(listsClientPort) && members.some(each => each.process !== undefined && !readsChanges(each))
}

/** A record with an earlier list may show a placeholder that the member has removed since. */
export function lacksPlaceholder({ list }: FleetRecord, applied: DynamicConfig, self: MemberContext['self']): boolean {
  if (!needsPlaceholder(applied)) return false
  return isAfter(applied.version, list.version) || entryOf(list, self)?.secureClientAddress !== PLACEHOLDER_ADDRESS
}

/** Adds the placeholder to this member's entry, or removes it. Resolves with false if that change has failed. */
export async function listPlaceholder(
  { host, options, self }: MemberContext,
  hasHolders: boolean,
  signal: AbortSignal,
): Promise<boolean> {
  const { appliedList } = host.core.status
  const own = entryOf(appliedList, self)
  if (own === undefined) return true
  const { secureClientAddress, ...plain } = own
  const isWanted = hasHolders && needsPlaceholder(appliedList)
  if (isWanted === (secureClientAddress === PLACEHOLDER_ADDRESS)) return true
  const join = [isWanted ? { ...plain, secureClientAddress: PLACEHOLDER_ADDRESS } : plain]
  try {
    await submitChange(host, options, { join, version: appliedList.version }, { signal, timeout: RECORD_READ_MS })
    return true
  } catch (error) {
    host.logger.debug('the entry of this member has not changed; trying again', { error })
    return false
  }
}
