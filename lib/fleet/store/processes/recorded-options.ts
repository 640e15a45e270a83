/**
 * The safe values of the members' options that a leader writes into the record, for restores and later leaders.
 * A new leader keeps those of the record for a minute, in which the other members link or restart.
 */
import { OPTIONS_KEPT_MS } from '../../../host/members/member-options.ts'
import { joinHistories } from '../../../storage/znode-history.ts'
import type { FleetRecord } from '../record.ts'
import type { StoreContext } from '../store-task.ts'

export type RecordedOptions = Pick<FleetRecord, 'sessionMs' | 'keepsCopies' | 'historyKept' | 'replaceAfterMs'> & {
  readonly hasClientPort: boolean
}

/** @param ledMs for how long this peer has led */
export function recordedOptions({ host }: StoreContext, base: FleetRecord | undefined, ledMs: number): RecordedOptions {
  const { safe } = host.memberOptions
  const { replica, status } = host.core
  const inherited = ledMs < OPTIONS_KEPT_MS ? base : undefined
  const hasDisks = status.appliedList.members.some(({ volatile }) => !volatile)
  // A session keeps its timeout after the member with the higher limit has left or lowered it.
  let sessionMs = safe.sessionTimeoutMaxMs
  for (const { timeoutMs } of replica.sessions.all()) sessionMs = Math.max(sessionMs, timeoutMs)
  return {
    sessionMs,
    hasClientPort: safe.leasesOutlive,
    keepsCopies: safe.storeCopies === 'some' || inherited?.keepsCopies,
    historyKept: joinHistories([safe.historyKept, inherited?.historyKept]),
    replaceAfterMs: hasDisks ? Math.max(safe.replaceAfterMs, inherited?.replaceAfterMs ?? 0) : undefined,
  }
}
