/** What the leader does in one round of its backups, as a pure function. Times are in ms. */

export interface RoundFacts {
  /** A caller waits for the store. */
  readonly isAwaited: boolean
  /** Until the pace allows the next changes. */
  readonly pacedMs: number
  /** The pause between two backups that no caller waits for. */
  readonly pauseMs: number
  /** Since the store last had the whole tree. */
  readonly backupAgeMs: number
  /** Since the last read of the index. Infinite if that has found no backup, or a round has failed since. */
  readonly indexAgeMs: number
  readonly isBehind: boolean
}

/** `inline`: only changes that fit into the index. `read`: a read of the index, and then what is due. */
export type RoundPlan = { readonly waitMs: number } | 'inline' | 'read' | 'upload'

export function planRound({ isAwaited, pacedMs, pauseMs, backupAgeMs, indexAgeMs, isBehind }: RoundFacts): RoundPlan {
  if (pacedMs > 0 && isAwaited) return { waitMs: pacedMs }
  // After large changes, small ones still go out in time.
  if (pacedMs > 0) return backupAgeMs >= pauseMs ? 'inline' : { waitMs: Math.min(pacedMs, pauseMs - backupAgeMs) }
  // The read makes a deleted or damaged backup again. Between two reads, the compare-and-set notices any change.
  return isBehind && indexAgeMs < 2 * pauseMs ? 'upload' : 'read'
}
