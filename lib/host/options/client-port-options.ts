/**
 * The option `clientPort` of Peer.open: the port for ZooKeeper's own clients, and its limits. ZooKeeper's names are in
 * brackets.
 */

import { isText, utf8Bytes } from '../../model/messages/request-check.js'
import type {
  ClientSaslOptions,
  ClientTlsOptions,
  ResolvedClientSasl,
  ResolvedClientTls,
} from '../../platform/auth/client-tls.js'
import { checkNumber, chosen, isRecord } from '../../platform/option-checks.js'
import { type AdminServerOptions, type ResolvedAdminServer, resolveAdminServer } from './admin-server-options.js'
import { resolveClientSasl, resolveClientTls } from './client-tls-options.js'

const MIB = 1024 * 1024
/** The usual secureClientPort. */
const TLS_PORT = 2281
/** The room in `sockaddr_un`, less the 7 bytes of the socket's first name (zookeeper/server/unix-socket.ts). */
const PATH_BYTES_MAX = process.platform === 'linux' ? 100 : 96

/** The limits that are whole numbers. `cfg` is the key in a configuration file. */
export const clientPortNumbers = {
  /** Connections that wait to be accepted (clientPortListenBacklog). @default 511 */
  listenBacklog: { min: 1, max: 65_535, byDefault: 511, cfg: 'clientPortListenBacklog' },
  /** Connections from one address; 0 for any number (maxClientCnxns). @default 60 */
  connectionsPerAddressMax: { min: 0, max: 1_000_000, byDefault: 60, cfg: 'maxClientCnxns' },
  /** Connections from all addresses; 0 for any number (maxCnxns). @default 10_000 */
  connectionsMax: { min: 0, max: 1_000_000, byDefault: 10_000, cfg: 'maxCnxns' },
  /**
   * New connections a second, from all addresses; 0 for any number. After a second without any, as many at once.
   * @default 1000
   */
  connectionsPerSecondMax: { min: 0, max: 1_000_000, byDefault: 1000, cfg: 'vivarium.connectionsPerSecondMax' },
  /** The same from one address. @default 200, or 0 if `connectionsPerAddressMax` is 0 */
  connectionsPerSecondPerAddressMax: {
    min: 0,
    max: 1_000_000,
    byDefault: 200,
    cfg: 'vivarium.connectionsPerSecondPerAddressMax',
  },
  /** Connections without a session; 0 for any number. @default 100 */
  sessionlessMax: { min: 0, max: 10_000, byDefault: 100, cfg: 'vivarium.sessionlessMax' },
  /** A connection without a session is closed after this time (nio.sessionlessCnxnTimeout). @default 10_000 */
  sessionlessTimeoutMs: { min: 1, max: 3_600_000, byDefault: 10_000, cfg: 'nio.sessionlessCnxnTimeout' },
  /** Time from the first byte of a request to its last; after it the connection is closed. @default 10_000 */
  frameTimeoutMs: { min: 1, max: 3_600_000, byDefault: 10_000 },
  /** Bytes of a request; a longer one closes its connection (jute.maxbuffer). @default 1_048_575 */
  frameBytesMax: { min: 1024, max: 64 * MIB, byDefault: 1_048_575, cfg: 'jute.maxbuffer' },
  /**
   * Bytes of all incomplete requests together. Past it the connection with the oldest one is closed.
   * @default 64 MiB
   */
  partialBytesMax: { min: MIB, max: 4096 * MIB, byDefault: 64 * MIB },
  /**
   * Unanswered requests of all connections. Past it the peer stops reading from those that have one
   * (globalOutstandingLimit).
   * @default 1000
   */
  outstandingMax: { min: 1, max: 1_000_000, byDefault: 1000, cfg: 'globalOutstandingLimit' },
  /** Unanswered requests of one connection. Past it the peer stops reading from it. @default 1000 */
  connectionOutstandingMax: { min: 1, max: 1_000_000, byDefault: 1000 },
  /**
   * Requests of all connections in the peer at once; the others wait in one queue. 0 for any number
   * (request_throttle_max_requests).
   * @default 0
   */
  requestThrottleMax: { min: 0, max: 1_000_000, byDefault: 0, cfg: 'request_throttle_max_requests' },
  /** How often that queue is checked for late requests (request_throttle_stall_time). @default 100 */
  requestThrottleStallMs: { min: 1, max: 3_600_000, byDefault: 100, cfg: 'request_throttle_stall_time' },
  /**
   * A request that waited there longer gets THROTTLED_OP, without effect; 0 for never (throttled_op_wait_time).
   * @default 0
   */
  throttledOpWaitMs: { min: 0, max: 3_600_000, byDefault: 0, cfg: 'throttled_op_wait_time' },
  /**
   * Sessions that may begin or continue at once. One more is closed and comes back later. 0 for any number
   * (connection_throttle_tokens).
   * @default 0
   */
  connectionTokensMax: { min: 0, max: 1_000_000, byDefault: 0, cfg: 'connection_throttle_tokens' },
  /** `connectionTokensFillCount` tokens come back in this time (connection_throttle_fill_time). @default 1 */
  connectionTokensFillMs: { min: 1, max: 3_600_000, byDefault: 1, cfg: 'connection_throttle_fill_time' },
  /** See `connectionTokensFillMs` (connection_throttle_fill_count). @default 1 */
  connectionTokensFillCount: { min: 1, max: 1_000_000, byDefault: 1, cfg: 'connection_throttle_fill_count' },
  /**
   * How often the chance of a refusal despite free tokens is adjusted; −1 for never (connection_throttle_freeze_time).
   * @default -1
   */
  connectionTokensFreezeMs: { min: -1, max: 3_600_000, byDefault: -1, cfg: 'connection_throttle_freeze_time' },
  /** A request of more bytes is a large one; 0 for none (largeRequestThreshold). @default 0 */
  largeRequestBytes: { min: 0, max: 64 * MIB, byDefault: 0, cfg: 'largeRequestThreshold' },
  /**
   * Bytes of all unanswered large requests. A request past it closes its connection (largeRequestMaxBytes).
   * @default 104_857_600
   */
  largeRequestBytesMax: { min: 1, max: 4096 * MIB, byDefault: 100 * MIB, cfg: 'largeRequestMaxBytes' },
  /**
   * Unsent bytes of a connection. Past it its next requests wait until the client has read. Events alone past it close
   * the connection.
   * @default 16 MiB
   */
  outQueueBytesMax: { min: 1024, max: 1024 * MIB, byDefault: 16 * MIB },
} as const

/** Those from 0 to 1. */
export const clientPortFractions = {
  /** How much that chance grows when no token is left (connection_throttle_drop_increase). @default 0.02 */
  connectionDropIncrease: { byDefault: 0.02, cfg: 'connection_throttle_drop_increase' },
  /** How much it falls when few tokens are missing (connection_throttle_drop_decrease). @default 0.002 */
  connectionDropDecrease: { byDefault: 0.002, cfg: 'connection_throttle_drop_decrease' },
  /** The part of the tokens that counts as few (connection_throttle_decrease_ratio). @default 0 */
  connectionDropDecreaseRatio: { byDefault: 0, cfg: 'connection_throttle_decrease_ratio' },
} as const

type Numbers = { readonly [Name in keyof typeof clientPortNumbers]?: number }
type Fractions = { readonly [Name in keyof typeof clientPortFractions]?: number }

export interface ClientPortOptions extends Numbers, Fractions {
  /** 0 takes a free one; `peer.clientPort` tells which. @default 2281 with `tls` and no `tls.port`, else none */
  readonly port?: number
  /** TLS. `port` then takes no plain connections, unless `tls.port` or `tls.portUnification` is given. @default none */
  readonly tls?: ClientTlsOptions
  /** Users for SASL DIGEST-MD5. @default none */
  readonly sasl?: ClientSaslOptions
  /**
   * A Unix socket, beside `port` or in its place: `connect('unix:/run/app.sock')`. At most 100 bytes (96 outside Linux),
   * in a directory that exists. It speaks no TLS. On Windows a pipe: `\\.\pipe\name`.
   * @default none
   */
  readonly path?: string
  /** The permissions of that socket. `0o660` admits its group too. @default 0o600 */
  readonly pathMode?: number
  /** The interface to listen at. `'0.0.0.0'` is every IPv4 address, `'::'` every address. @default '127.0.0.1' */
  readonly host?: string
  /** `false`: a leader leaves clients to the other members (leaderServes). @default true */
  readonly leaderServes?: boolean
  /** Whether TCP probes silent clients (clientTcpKeepAlive). @default false */
  readonly keepAlive?: boolean
  /**
   * Four-letter words that are answered; `'*'` for all (4lw.commands.whitelist).
   * @default ['srvr'], in read-only mode also 'isro'
   */
  readonly fourLetterWords?: readonly string[]
  /** ZooKeeper's AdminServer: `GET /commands/NAME` answers in JSON. A port, or options. @default none */
  readonly adminServer?: number | AdminServerOptions
  /**
   * Drops a request that waited there longer than its session's timeout, and its connection
   * (request_stale_latency_check).
   * @default false
   */
  readonly requestThrottleDropLate?: boolean
  /**
   * Tokens for a new session, a continued one and a new local one, in place of 1 (connection_throttle_weight_enabled).
   * @default none
   */
  readonly connectionTokenWeights?: { readonly global: number; readonly renew: number; readonly local: number }
}

type Weights = ClientPortOptions['connectionTokenWeights']

/** The options without a default. */
interface Absent {
  readonly port: number | undefined
  readonly path: string | undefined
  readonly tls: ResolvedClientTls | undefined
  readonly sasl: ResolvedClientSasl | undefined
  readonly connectionTokenWeights: Weights | undefined
  readonly adminServer: ResolvedAdminServer | undefined
}

export type ResolvedClientPort = Required<Omit<ClientPortOptions, keyof Absent>> & Absent

/** The options that have options of their own. */
const parts = new Map<string, (given: unknown, complaints: string[]) => unknown>([
  ['adminServer', resolveAdminServer],
  ['tls', resolveClientTls],
  ['sasl', resolveClientSasl],
])

/** Undefined without the option, and with a wrong one, which adds its complaints. */
export function resolveClientPort(
  given: number | ClientPortOptions | undefined,
  complaints: string[],
  readOnlyMode: boolean,
): ResolvedClientPort | undefined {
  if (given === undefined) return undefined
  const options: unknown = typeof given === 'number' ? { port: given } : given
  if (typeof options !== 'object' || options === null || Array.isArray(options)) {
    complaints.push('clientPort must be a port, or an object such as { port: 2181 }')
    return undefined
  }
  const found: string[] = []
  const resolved: Record<string, unknown> = {
    host: '127.0.0.1',
    fourLetterWords: readOnlyMode ? ['srvr', 'isro'] : ['srvr'],
    keepAlive: false,
    leaderServes: true,
    requestThrottleDropLate: false,
    connectionTokenWeights: undefined,
    adminServer: undefined,
    port: undefined,
    path: undefined,
    pathMode: 0o600,
    tls: undefined,
    sasl: undefined,
    ...chosen(clientPortNumbers, {}),
    ...chosen(clientPortFractions, {}),
  }
  // Clients behind one address all reconnect at once.
  if ((options as ClientPortOptions).connectionsPerAddressMax === 0)
    Object.assign(resolved, { connectionsPerSecondPerAddressMax: 0 })
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined) continue
    const resolvePart = parts.get(name)
    if (resolvePart !== undefined) {
      resolved[name] = resolvePart(value, found)
      continue
    }
    const complaint = complaintAbout(name, value)
    if (complaint === undefined) resolved[name] = value
    else found.push(`clientPort.${name} ${complaint}`)
  }
  const limits = resolved as unknown as ResolvedClientPort
  const { tls, path } = limits
  const port = limits.port ?? (tls !== undefined && tls.port === undefined ? TLS_PORT : undefined)
  const needsPort = tls === undefined ? path === undefined : tls.portUnification
  if (port === undefined && needsPort && found.length === 0) found.push('clientPort.port is missing')
  complaints.push(...found)
  return found.length === 0 ? { ...limits, port } : undefined
}

function complaintAbout(name: string, value: unknown): string | undefined {
  if (name === 'port') return checkNumber({ min: 0, max: 65_535 }, value)
  if (Object.hasOwn(clientPortNumbers, name))
    return checkNumber(clientPortNumbers[name as keyof typeof clientPortNumbers], value)
  if (Object.hasOwn(clientPortFractions, name))
    return typeof value === 'number' && value >= 0 && value <= 1 ? undefined : 'must be a number from 0 to 1'
  switch (name) {
    case 'keepAlive':
    case 'leaderServes':
    case 'requestThrottleDropLate':
      return typeof value === 'boolean' ? undefined : 'must be true or false'
    case 'connectionTokenWeights':
      return areWeights(value) ? undefined : 'must be { global, renew, local }, whole numbers, none below local'
    case 'path':
      return isText(value) && /[^/]$/.test(value) && !value.includes('\0') && utf8Bytes(value) <= PATH_BYTES_MAX
        ? undefined
        : `must name a file, in at most ${PATH_BYTES_MAX} bytes`
    case 'pathMode':
      return checkNumber({ min: 0o600, max: 0o777 }, value) && 'must be an octal mode from 0o600 to 0o777'
    case 'host':
      return typeof value === 'string' && value.length > 0 ? undefined : 'must be a non-empty string'
    case 'fourLetterWords':
      return Array.isArray(value) && value.every(word => word === '*' || /^[a-z]{4}$/.test(String(word)))
        ? undefined
        : "must be a list of four-letter words, or ['*']"
    default:
      return 'is not an option'
  }
}

function areWeights(value: unknown): boolean {
  if (!isRecord(value)) return false
  const { global, renew, local, ...others } = value
  const all = [local, renew, global].map(Number)
  return Object.keys(others).length === 0 && all.every(each => Number.isInteger(each) && each >= Math.max(1, all[0]!))
}
