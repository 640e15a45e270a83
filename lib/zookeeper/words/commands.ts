/**
 * The commands of ZooKeeper's AdminServer. Each answers with the facts of its four-letter word, as a JSON object.
 *
 * A command changes only statistics and the trace mask, and never reveals znode data.
 * ZooKeeper: Commands.
 */

import type { LeaderFigures } from '../../host/status/peer-figures.js'
import type { ServerFacts } from '../../host/status/server-facts.js'
import { formatZxid } from '../../model/zxid.js'
import { NO_ZXID } from '../jute/op-codes.js'
import { leader, observers, votingView, zabState } from './ensemble-answers.js'
import type { JsonObject } from './json-text.js'
import { monitored } from './mntr.js'
import { resetConnectionStats, resetServerStats, type ServerView } from './server-view.js'
import {
  briefConnection,
  connections,
  dump,
  fullConnection,
  watches,
  watchesByPath,
  watchSummary,
} from './session-answers.js'
import { Fraction, longOfDigest, longOfZxid } from './word-text.js'

export interface Command {
  /** The first one is the command's name in its answer. */
  readonly names: readonly string[]
  /** Answered even while the peer serves no clients. */
  readonly always?: boolean
  readonly answer: (view: ServerView, report: ServerFacts, query: URLSearchParams) => JsonObject | Promise<JsonObject>
}

/** ZooKeeper's digest version. vivarium reports the same number, although it computes its digests differently. */
const DIGEST_VERSION = 2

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
  { names: ['monitor', 'mntr'], answer: async (view, report) => Object.fromEntries(await monitored(view, report)) },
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
  const { min, average, max } = traffic.latency
  const { tree, log } = await lists.sizes()
  const responses = bufferSizes(traffic.sizes)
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
      uptime: Math.floor(report.uptimeMs),
    },
    client_response: responses,
    ...(report.leadership === undefined ? {} : { proposal_stats: bufferSizes(report.leadership.proposalSizes) }),
    node_count: report.znodes,
  }
}

function bufferSizes({ last, min, max }: LeaderFigures['proposalSizes']): JsonObject {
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
