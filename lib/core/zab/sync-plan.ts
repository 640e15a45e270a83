/**
 * Chooses how to sync a learner, from the summary of the leader's log and the learner's last zxid. Within an epoch
 * every log is a prefix of its leader's proposals, so equal zxids mean equal entries (Z6, Raft's log matching):
 * - The learner's last entry is in the leader's log: DIFF from there.
 * - It is not, but the leader has something earlier: TRUNC to the last entry that both have, then DIFF.
 * - The leader's log begins later: SNAP.
 * leader-synchronization.ts may still send a snapshot in place of a DIFF.
 * Zab paper, phase 2; ZooKeeper: LearnerHandler.syncFollower.
 */
import type { HistorySummary } from '../../model/messages/log-summary.ts'
import { compareZxid, isAfter, sameZxid, type Zxid, zxid } from '../../model/zxid.ts'

export type SyncPlan =
  | { readonly kind: 'diff'; readonly after: Zxid }
  | { readonly kind: 'truncate'; readonly after: Zxid }
  | { readonly kind: 'snapshot' }

export function planSync(leader: HistorySummary, learnerLast: Zxid): SyncPlan {
  const { base, ranges } = leader
  if (sameZxid(learnerLast, base)) return { kind: 'diff', after: learnerLast }
  if (!isAfter(learnerLast, base)) return { kind: 'snapshot' }
  let common = base
  for (const { epoch, first, last } of ranges) {
    if (learnerLast.epoch === epoch && learnerLast.counter >= first && learnerLast.counter <= last) {
      return { kind: 'diff', after: learnerLast }
    }
    const end = zxid(epoch, last)
    if (compareZxid(end, learnerLast) < 0) common = end
  }
  return { kind: 'truncate', after: common }
}

/** How many entries the log has up to `last`. */
export function entriesUpTo({ ranges }: HistorySummary, last: Zxid): number {
  let entries = 0
  for (const range of ranges) {
    if (range.epoch > last.epoch) break
    const end = range.epoch === last.epoch ? Math.min(range.last, last.counter) : range.last
    entries += Math.max(0, end - range.first + 1)
  }
  return entries
}
