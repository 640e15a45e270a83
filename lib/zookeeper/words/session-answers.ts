/** The AdminServer's commands about connections, sessions, ephemerals and watches. */
import { NO_ZXID } from '../jute/op-codes.js'
import type { ClientConnection } from '../server/client-connection.js'
import type { JsonObject } from './json-text.js'
import { type ServerView, sessionFacts, watchCounts, watchersByPath } from './server-view.js'
import { longOfSession, longOfZxid } from './word-text.js'

export function connections(
  view: ServerView,
  describe: (connection: ClientConnection, view: ServerView) => JsonObject,
): JsonObject {
  const all = [...view.connections()]
  const those = (secure: boolean) => all.filter(({ isSecure }) => isSecure === secure).map(each => describe(each, view))
  return { connections: those(false), secure_connections: those(true) }
}

export function briefConnection({ origin, interest, outstanding, traffic }: ClientConnection): JsonObject {
  return {
    remote_socket_address: origin.remote,
    interest_ops: interest,
    outstanding_requests: outstanding,
    packets_received: traffic.received,
    packets_sent: traffic.sent,
  }
}

export function fullConnection(connection: ClientConnection, { wallOf }: ServerView): JsonObject {
  const facts = sessionFacts(connection, wallOf)
  return {
    ...briefConnection(connection),
    session_id: facts.session === undefined ? 0 : longOfSession(facts.session),
    last_operation: facts.lastOperation ?? null,
    established: facts.establishedAt,
    session_timeout: facts.timeoutMs,
    last_cxid: facts.lastXid ?? -1,
    last_zxid: longOfZxid(facts.lastZxid ?? NO_ZXID),
    last_response_time: facts.lastAnswerAt,
    last_latency: facts.lastLatencyMs,
    min_latency: facts.minLatencyMs,
    avg_latency: facts.averageLatencyMs,
    max_latency: facts.maxLatencyMs,
  }
}

/** Only the leader knows when sessions expire. */
export function dump({ lists, wallOf }: ServerView): JsonObject {
  const ends = [...(lists.deadlines() ?? [])].map(
    ([at, sessions]) => [wallOf(at), [...sessions].map(longOfSession)] as const,
  )
  const owned = [...lists.ephemerals()].map(([session, paths]) => [String(longOfSession(session)), [...paths]] as const)
  return {
    expiry_time_to_session_ids: Object.fromEntries(ends.sort(([a], [b]) => a - b)),
    session_id_to_ephemeral_paths: Object.fromEntries(owned),
  }
}

export function watchSummary({ lists }: ServerView): JsonObject {
  const { connections, paths, watches } = watchCounts(lists)
  return { num_connections: connections, num_paths: paths, num_total_watches: watches }
}

export function watches({ lists }: ServerView): JsonObject {
  const all = [...lists.watched()].map(([session, paths]) => [String(longOfSession(session)), [...paths]] as const)
  return { session_id_to_watched_paths: Object.fromEntries(all) }
}

export function watchesByPath({ lists }: ServerView): JsonObject {
  const all = [...watchersByPath(lists)].map(([path, sessions]) => [path, sessions.map(longOfSession)] as const)
  return { path_to_session_ids: Object.fromEntries(all) }
}
