/** The figures of `mntr`, with ZooKeeper's names and in its order: those of the port, of the peer and of a leader. */
import type { LeaderGauges } from '../../host/status/peer-figures.ts'
import type { ServerFacts } from '../../host/status/server-facts.ts'
import type { ServerView } from './server-view.ts'
import { Fraction } from './word-text.ts'

type Figures = Readonly<Record<string, string | number | Fraction>>

export async function monitored(view: ServerView, report: ServerFacts): Promise<Figures> {
  const { min, average, max } = view.traffic.latency
  const descriptors = await view.lists.descriptors()
  const { sizes } = view.traffic
  return {
    version: report.version,
    server_state: report.mode ?? 'null',
    ...peerState(report),
    avg_latency: new Fraction(average),
    max_latency: max,
    min_latency: min,
    packets_received: view.traffic.received,
    packets_sent: view.traffic.sent,
    num_alive_connections: [...view.connections()].length,
    connection_rejected: view.refused,
    throttled_ops: view.traffic.throttledOps,
    stale_requests_dropped: view.traffic.dropped,
    connection_drop_probability: new Fraction(view.dropProbability),
    last_client_response_size: sizes.last,
    max_client_response_size: sizes.max,
    min_client_response_size: sizes.min,
    outstanding_requests: view.outstanding,
    ...report.gauges,
    ...(descriptors && { open_file_descriptor_count: descriptors.open, max_file_descriptor_count: descriptors.max }),
    ...(report.mode !== 'standalone' && { quorum_size: report.quorumSize }),
    ...(report.leadership && leaderFigures(report.leadership)),
  }
}

/** A peer that serves clients is always in the last phase of Zab. */
function peerState({ mode, leader }: ServerFacts): Figures {
  if (mode === 'leader') return { peer_state: 'leading - broadcast' }
  if (mode === 'follower') return { peer_state: 'following - broadcast' }
  if (mode === 'observer') return { peer_state: 'observing - broadcast', observer_master_id: leader ?? -1 }
  return {}
}

function leaderFigures({ learners, synced_followers, ...others }: LeaderGauges): Figures {
  return { learners, synced_followers, synced_non_voting_followers: 0, ...others }
}
