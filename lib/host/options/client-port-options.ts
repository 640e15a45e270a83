/**
 * The option `clientPort` of Peer.open: the port for ZooKeeper's own clients, and its limits. ZooKeeper's names are in
 * brackets.
 */

import { isText, utf8Bytes } from '../../model/messages/request-check.ts'
import { chosen, type NumberOptions, type WithDefaults } from '../../model/option-types.ts'
import type {
  ClientSaslOptions,
  ClientTlsOptions,
  ResolvedClientSasl,
  ResolvedClientTls,
} from '../../platform/auth/client-tls.ts'
import {
  type Checks,
  checksFor,
  defined,
  isRecord,
  isWhole,
  must,
  nestedOptions,
  nonEmptyString,
  numberIn,
  optionErrors,
  trueOrFalse,
  wholeNumber,
} from '../../platform/option-checks.ts'
import { resolveClientSasl, resolveClientTls } from './client-tls-options.ts'

const MIB = 1024 * 1024
/** The usual secureClientPort. */
const TLS_PORT = 2281
/** The size of `sun_path`, less the 7 extra bytes of the socket's temporary name (zookeeper/server/listeners.ts). */
const PATH_BYTES_MAX = process.platform === 'linux' ? 100 : 96

/** The limits that are whole numbers. `cfg` is the key in a configuration file. */
export const clientPortNumbers = {
  /** Connections that wait to be accepted (clientPortListenBacklog). @default 511 */
  listenBacklog: { min: 1, max: 65_535, byDefault: 511, cfg: 'clientPortListenBacklog' },
  /** Connections from one address; 0 for no limit (maxClientCnxns). @default 60 */
  connectionsPerAddressMax: { min: 0, max: 1_000_000, byDefault: 60, cfg: 'maxClientCnxns' },
  /** Connections from all addresses; 0 for no limit (maxCnxns). @default 10_000 */
  connectionsMax: { min: 0, max: 1_000_000, byDefault: 10_000, cfg: 'maxCnxns' },
  /**
   * New connections per second, from all addresses; 0 for no limit. After an idle second, as many may come in a burst.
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
  /** Connections without a session; 0 for no limit. @default 100 */
  sessionlessMax: { min: 0, max: 10_000, byDefault: 100, cfg: 'vivarium.sessionlessMax' },
  /** A connection without a session is closed after this time (nio.sessionlessCnxnTimeout). @default 10_000 */
  sessionlessTimeoutMs: { min: 1, max: 3_600_000, byDefault: 10_000, cfg: 'nio.sessionlessCnxnTimeout' },
  /** Time from the first byte of a request to its last; after it the connection is closed. @default 10_000 */
  frameTimeoutMs: { min: 1, max: 3_600_000, byDefault: 10_000 },
  /** Bytes of a request; a longer one closes its connection (jute.maxbuffer). @default 1_048_575 */
  frameBytesMax: { min: 1024, max: 64 * MIB, byDefault: 1_048_575, cfg: 'jute.maxbuffer' },
  /**
   * Bytes of all incomplete requests together. Above it, the connection with the oldest one is closed.
   * @default 64 MiB
   */
  partialBytesMax: { min: MIB, max: 4096 * MIB, byDefault: 64 * MIB },
  /**
   * Unanswered requests of all connections. Above it, the peer stops reading from connections that have one
   * (globalOutstandingLimit).
   * @default 1000
   */
  outstandingMax: { min: 1, max: 1_000_000, byDefault: 1000, cfg: 'globalOutstandingLimit' },
  /** Unanswered requests of one connection. Above it, the peer stops reading from that connection. @default 1000 */
  connectionOutstandingMax: { min: 1, max: 1_000_000, byDefault: 1000 },
  /**
   * Requests in flight, of all connections. Further requests wait in the throttle queue. 0 for no limit
   * (request_throttle_max_requests).
   * @default 0
   */
  requestThrottleMax: { min: 0, max: 1_000_000, byDefault: 0, cfg: 'request_throttle_max_requests' },
  /** How often the throttle queue is checked for late requests (request_throttle_stall_time). @default 100 */
  requestThrottleStallMs: { min: 1, max: 3_600_000, byDefault: 100, cfg: 'request_throttle_stall_time' },
  /**
   * A request that was queued longer fails with THROTTLED_OP, without effect; 0 for never (throttled_op_wait_time).
   * @default 0
   */
  throttledOpWaitMs: { min: 0, max: 3_600_000, byDefault: 0, cfg: 'throttled_op_wait_time' },
  /**
   * The size of the token bucket for new and resumed sessions. A connection without a token is closed. 0 for no limit
   * (connection_throttle_tokens).
   * @default 0
   */
  connectionTokensMax: { min: 0, max: 1_000_000, byDefault: 0, cfg: 'connection_throttle_tokens' },
  /** `connectionTokensFillCount` tokens are refilled per this interval (connection_throttle_fill_time). @default 1 */
  connectionTokensFillMs: { min: 1, max: 3_600_000, byDefault: 1, cfg: 'connection_throttle_fill_time' },
  /** See `connectionTokensFillMs` (connection_throttle_fill_count). @default 1 */
  connectionTokensFillCount: { min: 1, max: 1_000_000, byDefault: 1, cfg: 'connection_throttle_fill_count' },
  /**
   * How often the drop probability, which refuses connections despite free tokens, is adjusted; −1 for never
   * (connection_throttle_freeze_time).
   * @default -1
   */
  connectionTokensFreezeMs: { min: -1, max: 3_600_000, byDefault: -1, cfg: 'connection_throttle_freeze_time' },
  /** A request above this size counts as large; 0 for none (largeRequestThreshold). @default 0 */
  largeRequestBytes: { min: 0, max: 64 * MIB, byDefault: 0, cfg: 'largeRequestThreshold' },
  /**
   * Bytes of all unanswered large requests. A request that exceeds it closes its connection (largeRequestMaxBytes).
   * @default 104_857_600
   */
  largeRequestBytesMax: { min: 1, max: 4096 * MIB, byDefault: 100 * MIB, cfg: 'largeRequestMaxBytes' },
  /**
   * Unsent bytes of a connection. Above it, its requests wait until the client has read. If events alone exceed it,
   * the connection is closed.
   * @default 16 MiB
   */
  outQueueBytesMax: { min: 1024, max: 1024 * MIB, byDefault: 16 * MIB },
} as const

/** The limits that are fractions, from 0 to 1. */
export const clientPortFractions = {
  /** The rise of the drop probability when no token is left (connection_throttle_drop_increase). @default 0.02 */
  connectionDropIncrease: { byDefault: 0.02, cfg: 'connection_throttle_drop_increase' },
  /** Its decrease when few tokens are in use (connection_throttle_drop_decrease). @default 0.002 */
  connectionDropDecrease: { byDefault: 0.002, cfg: 'connection_throttle_drop_decrease' },
  /** The share of the tokens that counts as few (connection_throttle_decrease_ratio). @default 0 */
  connectionDropDecreaseRatio: { byDefault: 0, cfg: 'connection_throttle_decrease_ratio' },
} as const

/**
 * The option `clientPort` of `Peer.open`: the port for ZooKeeper's clients, and its limits.
 *
 * - A host name stands for all its addresses that the machine has. If the port is taken at one, `Peer.open` rejects
 *   with PORT_IN_USE. Workers of `node:cluster` cannot share a port.
 * - `close()` removes a Unix socket, and a start replaces one that a killed process of this user has left. Another kind
 *   of file there is BAD_OPTIONS. Its clients have no identity, and the limits for one address do not apply.
 * - The plain port, the TLS port and the socket share all limits. At `sessionlessMax`, a new connection replaces the
 *   oldest that has been silent for 100 ms, or whose address has more of them. A TLS handshake is replaced only for the
 *   second reason. Past any other limit, a new connection is closed, so that its client tries the next server.
 * - Past `outstandingMax` or `outQueueBytesMax`, requests wait, and a slow reader keeps its session. Only events alone
 *   past `outQueueBytesMax` close a connection. A client has 64 possibly large reads and one `multiRead` in flight.
 * - Clients get THROTTLED_OP in place of OVERLOADED. Past the limit of identities, a Java client continues without the
 *   new one, and the C client and kazoo end.
 */
export interface ClientPortOptions
  extends NumberOptions<typeof clientPortNumbers>,
    NumberOptions<typeof clientPortFractions> {
  /** 0 picks a free port, which `peer.clientPort` reports. @default 2281 with `tls` and no `tls.port`, else none */
  readonly port?: number | undefined
  /** TLS. `port` then takes no plain connections, unless `tls.port` or `tls.portUnification` is given. @default none */
  readonly tls?: ClientTlsOptions | undefined
  /** Users for SASL DIGEST-MD5. @default none */
  readonly sasl?: ClientSaslOptions | undefined
  /**
   * The names that a client may send by the scheme `ensemble`. Any other closes its connection; `[]` admits all
   * (ensembleAuthName).
   * @example { port: 2181, ensembleNames: ['shop'] }
   * @default none: the scheme is unknown
   */
  readonly ensembleNames?: readonly string[] | undefined
  /**
   * A Unix socket, with or without `port`: `connect('unix:/run/app.sock')`. At most 100 bytes (96 outside Linux), in a
   * directory that exists. It has no TLS. On Windows it is a pipe: `\\.\pipe\name`.
   * @default none
   */
  readonly path?: string | undefined
  /** The permissions of that socket. `0o660` admits its group too. @default 0o600 */
  readonly pathMode?: number | undefined
  /** The address to listen on. `'0.0.0.0'` is every IPv4 address, `'::'` every address. @default '127.0.0.1' */
  readonly host?: string | undefined
  /** With `false`, this port accepts no clients while the peer leads (leaderServes). @default true */
  readonly leaderServes?: boolean | undefined
  /** Enables TCP keep-alive on client connections (clientTcpKeepAlive). @default false */
  readonly keepAlive?: boolean | undefined
  /**
   * Four-letter words that are answered; `'*'` for all (4lw.commands.whitelist).
   * @default ['srvr'], in read-only mode also 'isro'
   */
  readonly fourLetterWords?: readonly string[] | undefined
  /** ZooKeeper's AdminServer: `GET /commands/NAME` answers in JSON. A port, or options. @default none */
  readonly adminServer?: number | AdminServerOptions | undefined
  /**
   * Drops a request that was in the throttle queue longer than its session's timeout, and closes its connection
   * (request_stale_latency_check).
   * @default false
   */
  readonly requestThrottleDropLate?: boolean | undefined
  /**
   * The token cost of a new, a resumed and a new local session, instead of 1 (connection_throttle_weight_enabled).
   * @default none
   */
  readonly connectionTokenWeights?:
    | { readonly global: number; readonly renew: number; readonly local: number }
    | undefined
}

/**
 * ZooKeeper's AdminServer. It is off by default, since every client that can connect may use its commands.
 *
 * - If its port is taken, the peer warns and serves without it. `peer.adminServer` is then undefined.
 * - A failed command has its reason in `error`, with status 200. Statistics of observers' links are left out.
 * - A snapshot has all that this peer has answered, with the password hashes of ACLs. Sessions are in it without their
 *   passwords, so they time out. ZooKeeper 3.9 and later take it by POST to their `/commands/restore`.
 * - There is no `restore` here, because a peer takes state only from its own ensemble.
 */
export interface AdminServerOptions {
  /** 0 picks a free port, which `peer.adminServer` reports (admin.serverPort). */
  readonly port: number
  /**
   * The address to listen on. `'0.0.0.0'` is every IPv4 address, `'::'` every address (admin.serverAddress).
   * @default '127.0.0.1'
   */
  readonly host?: string | undefined
  /** The path prefix of the commands (admin.commandURL). @default '/commands' */
  readonly path?: string | undefined
  /** An idle connection is closed after this time (admin.idleTimeout). @default 30_000 */
  readonly idleTimeoutMs?: number | undefined
  /**
   * Whether `snapshot` returns all data, in the format of Apache ZooKeeper, to clients with every permission on the
   * root (admin.snapshot.enabled).
   * @default false
   */
  readonly snapshots?: boolean | undefined
}

type ResolvedAdminServer = WithDefaults<AdminServerOptions>

type Weights = ClientPortOptions['connectionTokenWeights']

/** The options without a default. */
interface Absent {
  readonly port: number | undefined
  readonly path: string | undefined
  readonly tls: ResolvedClientTls | undefined
  readonly sasl: ResolvedClientSasl | undefined
  readonly ensembleNames: readonly string[] | undefined
  readonly connectionTokenWeights: Weights | undefined
  readonly adminServer: ResolvedAdminServer | undefined
}

export type ResolvedClientPort = WithDefaults<Omit<ClientPortOptions, keyof Absent>> & Absent

const checks: Checks = {
  ...checksFor(clientPortNumbers, wholeNumber),
  ...checksFor(clientPortFractions, () => numberIn({ min: 0, max: 1 })),
  port: wholeNumber({ min: 0, max: 65_535 }),
  host: nonEmptyString,
  path: value =>
    isText(value) && /[^/]$/.test(value) && !value.includes('\0') && utf8Bytes(value) <= PATH_BYTES_MAX
      ? undefined
      : `must name a file, in at most ${PATH_BYTES_MAX} bytes`,
  pathMode: must(value => isWhole(value, 0o600, 0o777), 'an octal mode from 0o600 to 0o777'),
  keepAlive: trueOrFalse,
  leaderServes: trueOrFalse,
  requestThrottleDropLate: trueOrFalse,
  connectionTokenWeights: must(areWeights, '{ global, renew, local }, whole numbers, none below local'),
  ensembleNames: must(value => Array.isArray(value) && value.every(isText), "a list of names, such as ['shop']"),
  fourLetterWords: must(
    value => Array.isArray(value) && value.every(word => word === '*' || /^[a-z]{4}$/.test(String(word))),
    "a list of four-letter words, or ['*']",
  ),
}

/** Undefined if the option is missing or invalid. Validation errors are added to `errors`. */
export function resolveClientPort(
  given: number | ClientPortOptions | undefined,
  errors: string[],
  readOnlyMode: boolean,
): ResolvedClientPort | undefined {
  if (given === undefined) return undefined
  const options: unknown = typeof given === 'number' ? { port: given } : given
  if (!isRecord(options)) return void errors.push('clientPort must be a port, or an object such as { port: 2181 }')
  const { adminServer, tls, sasl, ...plain } = defined(options)
  const found = optionErrors(plain, checks, { prefix: 'clientPort.' })
  const resolved = {
    host: '127.0.0.1',
    fourLetterWords: readOnlyMode ? ['srvr', 'isro'] : ['srvr'],
    keepAlive: false,
    leaderServes: true,
    requestThrottleDropLate: false,
    connectionTokenWeights: undefined,
    ensembleNames: undefined,
    adminServer: adminServer === undefined ? undefined : resolveAdminServer(adminServer, found),
    port: undefined,
    path: undefined,
    pathMode: 0o600,
    tls: tls === undefined ? undefined : resolveClientTls(tls, found),
    sasl: sasl === undefined ? undefined : resolveClientSasl(sasl, found),
    ...chosen(clientPortNumbers, {}),
    ...chosen(clientPortFractions, {}),
    // Without that limit, many clients may share one address and reconnect at once.
    ...((options as ClientPortOptions).connectionsPerAddressMax === 0 && { connectionsPerSecondPerAddressMax: 0 }),
    ...plain,
  } as ResolvedClientPort
  const port = resolved.port ?? (resolved.tls !== undefined && resolved.tls.port === undefined ? TLS_PORT : undefined)
  const needsPort = resolved.tls?.portUnification ?? resolved.path === undefined
  if (port === undefined && needsPort && found.length === 0) found.push('clientPort.port is missing')
  errors.push(...found)
  return found.length === 0 ? { ...resolved, port } : undefined
}

const ADMIN_DEFAULTS = { host: '127.0.0.1', path: '/commands', idleTimeoutMs: 30_000, snapshots: false }

const adminChecks: Checks<AdminServerOptions> = {
  port: wholeNumber({ min: 0, max: 65_535 }),
  host: nonEmptyString,
  path: must(value => /^(\/[\w.-]+)+$/.test(String(value)), 'a path such as /commands'),
  idleTimeoutMs: wholeNumber({ min: 1, max: 3_600_000 }),
  snapshots: trueOrFalse,
}

/** Undefined for invalid options. Validation errors are added to `errors`. */
export function resolveAdminServer(given: unknown, errors: string[]): ResolvedAdminServer | undefined {
  const name = 'clientPort.adminServer'
  const options = typeof given === 'number' ? { port: given } : given
  if (!isRecord(options)) return void errors.push(`${name} must be a port, or an object such as { port: 8080 }`)
  const valid = nestedOptions<AdminServerOptions>(name, options, adminChecks, errors, ['port'])
  return valid && { ...ADMIN_DEFAULTS, ...valid }
}

function areWeights(value: unknown): boolean {
  if (!isRecord(value)) return false
  const { global, renew, local, ...others } = value
  const all = [local, renew, global].map(Number)
  return Object.keys(others).length === 0 && all.every(each => Number.isInteger(each) && each >= Math.max(1, all[0]!))
}
