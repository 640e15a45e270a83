/** The figures that `mntr`, the AdminServer and the metrics share, and their names in ZooKeeper. */
import { votersOf } from '../../model/members/ensemble-config.js'
import type { StatusSource } from './status-source.js'

type PeerFigures = ReturnType<typeof peerFigures>
export type LeaderFigures = ReturnType<typeof leaderFigures>

/** Reads counters only, so its cost does not grow with the data. */
export function peerFigures({ core: { replica, counts, status } }: StatusSource, uptimeMs: number) {
  return {
    ...counts,
    // ZooKeeper has its root under two names, and counts both.
    znodes: replica.tree.size + 1,
    dataBytes: replica.tree.bytes,
    ephemerals: replica.tree.ephemerals.count,
    sessions: replica.sessions.size,
    quorumSize: votersOf(status.appliedList).size,
    uptimeMs,
  }
}

export function leaderFigures({ core, monitors }: StatusSource, learners: number, now: number) {
  const { followers = 0, observers = 0, pendingSyncs = 0, since = now } = core.leadership ?? {}
  const proposalSizes = monitors.proposalSizes.of(core.status.epoch)
  return { learners, followers, observers, pendingSyncs, uptimeMs: now - since, proposalSizes }
}

/** In the order of `mntr`, without the prefix `zk_`. */
export function peerGauges(figures: Omit<PeerFigures, 'clients' | 'outstanding'>) {
  return [
    ['znode_count', figures.znodes],
    ['watch_count', figures.watches],
    ['ephemerals_count', figures.ephemerals],
    ['approximate_data_size', figures.dataBytes],
    ['global_sessions', figures.sessions],
    ['local_sessions', figures.localSessions],
    ['uptime', Math.floor(figures.uptimeMs)],
  ] as const
}

/** Likewise for a leader. Proposal sizes are −1 before the first proposal and after a reset. */
export function leaderGauges(figures: LeaderFigures) {
  return [
    ['learners', figures.learners],
    ['synced_followers', figures.followers],
    ['synced_observers', figures.observers],
    ['pending_syncs', figures.pendingSyncs],
    ['leader_uptime', Math.floor(figures.uptimeMs)],
    ['last_proposal_size', figures.proposalSizes.last],
    ['max_proposal_size', figures.proposalSizes.max],
    ['min_proposal_size', figures.proposalSizes.min],
  ] as const
}
