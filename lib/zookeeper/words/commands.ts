/**
 * The commands of ZooKeeper's AdminServer. Each answers with the facts of its four-letter word, as a JSON object.
 *
 * A command changes only statistics and the trace mask, and never reveals znode data.
 * ZooKeeper: Commands.
 */

import type { ServerFacts } from '../../host/status/server-facts.ts'
import type { MemberReport } from '../../host/status/status-report.ts'
import { formatZxid } from '../../model/zxid.ts'
import { NO_ZXID } from '../jute/op-codes.ts'
import { DIGEST_VERSION } from '../jute/snapshot-records.ts'
import type { ClientConnection } from '../server/client-connection.ts'
import { hostAndPort } from '../server/listening.ts'
import type { JsonObject } from './json-text.ts'
import { monitored } from './mntr.ts'
import {
  proposalSizes,
  resetConnectionStats,
  resetServerStats,
  type ServerView,
  sessionFacts,
  watchCounts,
  watchersByPath,
} from './server-view.ts'
import { Fraction, longOfDigest, longOfSession, longOfZxid } from './word-text.ts'

export interface Command {
  /** The first one is the command's name in its answer. */
  readonly names: readonly string[]
  /** Answered even while the peer serves no clients. */
  readonly always?: boolean
  readonly answer: (view: ServerView, report: ServerFacts, query: URLSearchParams) => JsonObject | Promise<JsonObject>
}

export const commands: readonly Command[] = [
  { names: ['configuration', 'conf', 'config'], answer: configuration },
  { names: ['connection_stat_reset', 'crst'], answer: action(resetConnectionStats) },
  { names: ['connections', 'cons'], answer: view => connections(view, fullConnection) },
  { names: ['dirs'], answer: directories },
  { names: ['dump'], answer: dump },
  {
    names: ['environment', 'env', 'envi'],
    always: true,
    answer: ({ lists }) => Object.fromEntries(lists.environment()),
  },
  { names: ['get_trace_mask', 'gtmk'], always: true, answer: ({ trace }) => ({ tracemask: trace.mask }) },
  { names: ['hash'], answer: digests },
  // A peer has options, but no configuration file.
  { names: ['initial_configuration', 'icfg'], answer: () => ({ initial_configuration: null }) },
  { names: ['is_read_only', 'isro'], answer: (_, { mode }) => ({ read_only: mode === 'read-only' }) },
  { names: ['last_snapshot', 'lsnp'], answer: lastSnapshot },
  { names: ['leader', 'lead'], answer: leader },
  { names: ['monitor', 'mntr'], answer: monitored },
  // vivarium keeps no statistics for observer links.
  { names: ['observer_connection_stat_reset', 'orst'], answer: () => ({}) },
  { names: ['observers', 'obsr'], answer: observers },
  { names: ['ruok'], answer: () => ({}) },
  { names: ['server_stats', 'srvr'], answer: statistics },
  { names: ['set_trace_mask', 'stmk'], always: true, answer: setTraceMask },
  { names: ['stat_reset', 'srst'], answer: action(resetServerStats) },
  {
    names: ['stats', 'stat'],
    answer: async (view, report) => ({ ...(await statistics(view, report)), ...connections(view, briefConnection) }),
  },
  // System properties exist only in Java.
  { names: ['system_properties', 'sysp'], always: true, answer: () => ({}) },
  { names: ['voting_view'], answer: votingView },
  { names: ['watch_summary', 'wchs'], answer: watchSummary },
  { names: ['watches', 'wchc'], answer: watches },
  { names: ['watches_by_path', 'wchp'], answer: watchesByPath },
  { names: ['zabstate'], answer: zabState },
]

function action(act: (view: ServerView) => void): Command['answer'] {
  return view => {
    act(view)
    return {}
  }
}

async function configuration({ lists, address, secureAddress }: ServerView): Promise<JsonObject> {
  const all = new Map(lists.configuration({ address, secureAddress }, await lists.sizes()))
  const keys = {
    client_port: 'clientPort',
    data_dir: 'dataDir',
    data_log_dir: 'dataLogDir',
    tick_time: 'tickTime',
    max_client_cnxns: 'maxClientCnxns',
    min_session_timeout: 'minSessionTimeout',
    max_session_timeout: 'maxSessionTimeout',
    server_id: 'serverId',
    client_port_listen_backlog: 'clientPortListenBacklog',
  }
  return Object.fromEntries(Object.entries(keys).map(([name, key]) => [name, all.get(key)!]))
}

async function directories({ lists }: ServerView): Promise<JsonObject> {
  const { tree, log } = await lists.sizes()
  return { datadir_size: tree, logdir_size: log }
}

function digests({ lists }: ServerView): JsonObject {
  return {
    digests: [...lists.digests()].map(({ zxid, digest }) => ({
      zxid: longOfZxid(zxid),
      digest: longOfDigest(digest),
      // vivarium reports ZooKeeper's number, although it computes its digests differently.
      digest_version: DIGEST_VERSION,
    })),
  }
}

/** The timestamp is the time of the last change in the snapshot, in seconds. */
async function lastSnapshot({ lists }: ServerView): Promise<JsonObject> {
  const last = await lists.checkpoint()
  const zxid = formatZxid(last?.zxid ?? NO_ZXID).replace(/^0x/, '')
  return { zxid, timestamp: last === undefined ? -1 : Math.floor(last.time / 1000) }
}

async function statistics(view: ServerView, report: ServerFacts): Promise<JsonObject> {
  const { traffic, lists, outstanding } = view
  const { gauges, leadership } = report
  const { min, average, max } = traffic.latency
  const { tree, log } = await lists.sizes()
  const responses = bufferSizes(traffic.sizes.last, traffic.sizes.min, traffic.sizes.max)
  return {
    version: report.version,
    read_only: report.mode === 'read-only',
    server_stats: {
      packets_sent: traffic.sent,
      packets_received: traffic.received,
      client_response_stats: responses,
      server_state: report.mode ?? null,
      outstanding_requests: outstanding,
      min_latency: min,
      avg_latency: new Fraction(average),
      max_latency: max,
      data_dir_size: tree,
      log_dir_size: log,
      last_processed_zxid: longOfZxid(report.zxid),
      num_alive_client_connections: [...view.connections()].length,
      uptime: gauges.uptime,
    },
    client_response: responses,
    ...(leadership && { proposal_stats: bufferSizes(...proposalSizes(leadership)) }),
    node_count: gauges.znode_count,
  }
}

function bufferSizes(last: number, min: number, max: number): JsonObject {
  return { last_buffer_size: last, min_buffer_size: min, max_buffer_size: max }
}

const LONG_MAX = 2n ** 63n - 1n

function setTraceMask({ trace }: ServerView, _: ServerFacts, query: URLSearchParams): JsonObject {
  const text = query.get('traceMask')
  if (text === null) return { error: 'setTraceMask requires long traceMask argument' }
  const mask = /^[+-]?\d{1,19}$/.test(text) ? BigInt(text.replace(/^\+/, '')) : undefined
  if (mask === undefined || mask > LONG_MAX || mask < -LONG_MAX - 1n)
    return { error: `setTraceMask requires long traceMask argument, got ${text}` }
  trace.mask = mask
  return { tracemask: mask }
}

function connections(
  view: ServerView,
  describe: (connection: ClientConnection, view: ServerView) => JsonObject,
): JsonObject {
  const all = [...view.connections()]
  const those = (secure: boolean) => all.filter(({ isSecure }) => isSecure === secure).map(each => describe(each, view))
  return { connections: those(false), secure_connections: those(true) }
}

function briefConnection({ origin, interest, outstanding, traffic }: ClientConnection): JsonObject {
  return {
    remote_socket_address: origin.remote,
    interest_ops: interest,
    outstanding_requests: outstanding,
    packets_received: traffic.received,
    packets_sent: traffic.sent,
  }
}

function fullConnection(connection: ClientConnection, { wallOf }: ServerView): JsonObject {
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
function dump({ lists, wallOf }: ServerView): JsonObject {
  const ends = [...(lists.deadlines() ?? [])].map(
    ([at, sessions]) => [wallOf(at), [...sessions].map(longOfSession)] as const,
  )
  const owned = [...lists.ephemerals()].map(([session, paths]) => [String(longOfSession(session)), [...paths]] as const)
  return {
    expiry_time_to_session_ids: Object.fromEntries(ends.sort(([a], [b]) => a - b)),
    session_id_to_ephemeral_paths: Object.fromEntries(owned),
  }
}

function watchSummary({ lists }: ServerView): JsonObject {
  const { connections, paths, watches } = watchCounts(lists)
  return { num_connections: connections, num_paths: paths, num_total_watches: watches }
}

function watches({ lists }: ServerView): JsonObject {
  const all = [...lists.watched()].map(([session, paths]) => [String(longOfSession(session)), [...paths]] as const)
  return { session_id_to_watched_paths: Object.fromEntries(all) }
}

function watchesByPath({ lists }: ServerView): JsonObject {
  const all = [...watchersByPath(lists)].map(([path, sessions]) => [path, sessions.map(longOfSession)] as const)
  return { path_to_session_ids: Object.fromEntries(all) }
}

function leader(view: ServerView, report: ServerFacts): JsonObject {
  const members = membersOf(view, report)
  if (members.length === 0) return { error: 'server is not initialized' }
  const leading = members.find(({ id }) => id === report.leader)
  return {
    is_leader: leading?.self === true,
    leader_id: leading?.id ?? -1,
    leader_ip: leading === undefined ? '' : peerAddress(leading).replace(/:\d+$/, ''),
  }
}

/** The observers that are sent every commit. Only the leader knows them. */
function observers({ lists }: ServerView, { leadership }: ServerFacts): JsonObject {
  if (leadership === undefined) return { synced_observers: 0, observers: [] }
  const linked = [...lists.members()].filter(({ role, connected }) => role === 'observer' && connected)
  return {
    synced_observers: leadership.synced_observers,
    observers: linked.map(each => ({ remote_socket_address: peerAddress(each), sid: each.id })),
  }
}

/** A peer knows only the address of its own client port. */
function votingView(view: ServerView, report: ServerFacts): JsonObject {
  const voters = membersOf(view, report).filter(({ role }) => role === 'participant')
  const entries = voters.map(each => {
    const at = [peerAddress(each)]
    const client = each.self ? clientAddress(view) : ''
    return [
      each.id,
      { server_addresses: at, election_addresses: at, client_address: client, learner_type: each.role },
    ] as const
  })
  return { current_config: Object.fromEntries(entries) }
}

/** A peer that serves clients is always in the last phase of Zab. */
function zabState(view: ServerView, report: ServerFacts): JsonObject {
  const { leader, zxid } = report
  const own = membersOf(view, report).find(({ self }) => self)
  if (own === undefined) return { voting: false, zabstate: '' }
  return {
    myid: own.id,
    is_leader: own.id === leader,
    quorum_address: { all_addresses: [peerAddress(own)] },
    election_address: { all_addresses: [peerAddress(own)] },
    client_address: clientAddress(view),
    voting: own.role === 'participant',
    last_zxid: formatZxid(zxid),
    zab_epoch: zxid.epoch,
    zab_counter: zxid.counter,
    zabstate: 'broadcast',
  }
}

/** In read-only mode a peer answers as if it had no ensemble. */
function membersOf({ lists }: ServerView, { mode }: ServerFacts): readonly MemberReport[] {
  return mode === 'read-only' ? [] : [...lists.members()]
}

function clientAddress({ address }: ServerView): string {
  return address === undefined ? '' : hostAndPort(address)
}

/** Without the scheme: `127.0.0.1:2888`. */
function peerAddress({ address }: MemberReport): string {
  return address.replace(/^\w+:\/\//, '')
}
