/**
 * The gauges that `mntr`, the AdminServer and the metrics share, in the order of `mntr` and without the prefix `zk_`.
 * They come from counters, so their cost does not grow with the data.
 */
import type { StatusSource } from './status-report.ts'

export type PeerGauges = ReturnType<typeof peerGauges>
export type LeaderGauges = ReturnType<typeof leaderGauges>

export function peerGauges({ core: { replica, counts } }: StatusSource, uptimeMs: number) {
  return {
    // ZooKeeper has its root under two names, and counts both.
    znode_count: replica.tree.size + 1,
    watch_count: counts.watches,
    ephemerals_count: replica.tree.ephemerals.count,
    approximate_data_size: replica.tree.bytes,
    global_sessions: replica.sessions.size,
    local_sessions: counts.localSessions,
    uptime: Math.floor(uptimeMs),
  }
}

/** Proposal sizes are −1 before the first proposal and after a reset. */
export function leaderGauges({ core, monitors }: StatusSource, learners: number, now: number) {
  const { followers = 0, observers = 0, pendingSyncs = 0, since = now } = core.leadership ?? {}
  const { last, max, min } = monitors.proposalSizes.of(core.status.epoch)
  return {
    learners,
    synced_followers: followers,
    synced_observers: observers,
    pending_syncs: pendingSyncs,
    leader_uptime: Math.floor(now - since),
    last_proposal_size: last,
    max_proposal_size: max,
    min_proposal_size: min,
  }
}
