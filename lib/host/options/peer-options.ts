/**
 * The options of Peer.open: their meaning, bounds and checks. One BAD_OPTIONS error has every complaint, unknown names
 * included.
 */
import {
  type ProtocolChoices,
  type ProtocolOptions,
  protocolNumbers,
  protocolOptions,
  protocolSwitches,
} from '../../core/protocol-options.js'
import { ZooKeeperError } from '../../model/errors.js'
import { isPeerId, MAX_PEER_ID, type PeerId } from '../../model/ids.js'
import { type EnsembleConfig, votersOf } from '../../model/members/ensemble-config.js'
import { isText } from '../../model/messages/request-check.js'
import type { Random } from '../../model/random.js'
import { ZERO } from '../../model/zxid.js'
import { type Clock, systemClock } from '../../platform/clock.js'
import { type Logger, logLevels, silentLogger } from '../../platform/logger.js'
import { checkNumber, chosen, isRecord, methods, switchComplaint } from '../../platform/option-checks.js'
import type { PoolProbe } from '../../platform/pool-probe.js'
import { systemRandom } from '../../platform/random.js'
import type { Transport } from '../../platform/transport/transport.js'
import { type LogRetention, retentionNumbers } from '../../storage/log-retention.js'
import type { Storage } from '../../storage/storage.js'
import { type HistoryKept, historyNumbers } from '../../storage/znode-history.js'
import { type AuthOptions, authShapes, type ResolvedAuthOptions, resolveAuthOptions } from './auth-options.js'
import {
  type AutopilotOptions,
  autopilotComplaint,
  type ResolvedAutopilot,
  resolveAutopilot,
} from './autopilot-options.js'
import { type ClientPortOptions, type ResolvedClientPort, resolveClientPort } from './client-port-options.js'
import { type JoinOptions, joinShapes, type ResolvedJoin, resolveJoin } from './join-options.js'
import { type MemberOptions, resolveMembers } from './member-options.js'

/**
 * @example one peer, nothing on disk: { id: 1, dataDir: ':memory:' }
 * @example { id: 1, dataDir: './data/1', transport: tcp({ port: 2888 }),
 *   members: { 1: 'tcp://10.0.0.1:2888', 2: 'tcp://10.0.0.2:2888', 3: 'tcp://10.0.0.3:2888' } }
 */
export interface PeerOptions
  extends Partial<ProtocolChoices>,
    LogRetention,
    Partial<HostNumbers>,
    AuthOptions,
    JoinOptions {
  /** This peer's number in the ensemble, 1 … 254 (ZooKeeper's myid), fixed for a data directory. Not with `join`. */
  readonly id?: number
  /** A directory of this peer alone. ':memory:' keeps data only while a majority of the processes lives. */
  readonly dataDir?: string
  /** A storage of your own, in place of `dataDir`. */
  readonly storage?: Storage
  /** How this peer reaches the others. A lone peer needs none. */
  readonly transport?: Transport
  /**
   * All peers of the ensemble by id, this one included; the same on all. At most 7 vote. Once the log has a list
   * (`reconfigEnabled`), that one counts.
   * @default this peer alone
   */
  readonly members?: Readonly<Record<number, string | MemberOptions>>
  /** Keeps peers of different ensembles apart. @default 'vivarium' */
  readonly ensemble?: string
  /** Where ZooKeeper's own clients connect: a port of 127.0.0.1, or an object with host and limits. @default none */
  readonly clientPort?: number | ClientPortOptions
  /**
   * Runs the whole peer in a worker thread, so that it goes on while the application blocks its event loop. The
   * application's own sessions still expire then. Needs `dataDir`, and `tcp()` or `ipc()` as a transport.
   * @default false
   */
  readonly thread?: boolean
  /**
   * Lets the leader keep the quorum: it promotes standbys, replaces dead voters and releases members that leave. The
   * same on all members. It implies `reconfigEnabled`.
   * @default false
   */
  readonly autopilot?: boolean | AutopilotOptions
  /** Whether the peer counts and times its work for `peer.metrics()`. Gauges need no counting. @default true */
  readonly metrics?: boolean
  /** Gets the messages for operators. @default silent */
  readonly logger?: Logger
  /**
   * Free bytes below which writes are refused with STORAGE_LOW; 0 for never.
   * @default a tenth of the volume, at most 256 MiB
   */
  readonly diskFreeBytesMin?: number
  /**
   * Keeps past states of znodes, for `history`, `getAt`, `diff` and `restoreAt` of this peer's clients: so many
   * `changes`, `bytes` of data, and `ageMs`. The first limit that is reached decides, and `{}` keeps 64 MiB.
   * @default none
   */
  readonly historyKept?: HistoryKept
  /** For tests: another source of time. */
  readonly clock?: Clock
  /** For tests: another source of random numbers. */
  readonly random?: Random
}

export interface ResolvedPeerOptions extends Required<LogRetention>, HostNumbers, ResolvedAuthOptions {
  /** A peer that joins gets `id` and `config` from host/join/open-joining.ts. */
  readonly id: PeerId
  readonly join?: ResolvedJoin | undefined
  readonly ensemble: string
  readonly dataDir: string | undefined
  readonly storage: Storage | undefined
  readonly transport: Transport | undefined
  readonly config: EnsembleConfig
  readonly protocol: ProtocolOptions
  /** The option `reconfigEnabled`. In `protocol` it is off for a standalone peer. */
  readonly reconfigAsked: boolean
  readonly clientPort: ResolvedClientPort | undefined
  readonly logger: Logger
  readonly metrics: boolean
  /** Undefined: by the size of the volume, see disk-space.ts. */
  readonly diskFreeBytesMin: number | undefined
  readonly historyKept: HistoryKept | undefined
  readonly autopilot: ResolvedAutopilot | undefined
  readonly clock: Clock
  readonly random: Random
  /** Addresses at which members may be found, beside those of the list. From the option `join`. */
  readonly seeds?: (() => Promise<readonly string[]>) | undefined
  /** Replaces the probe of libuv's pool. Virtual time has no pool to wait for. */
  readonly poolProbe?: PoolProbe
  /** Settings that are allowed, but deserve a warning. */
  readonly warnings: readonly string[]
}

const MIB = 1024 * 1024

/**
 * Whole numbers of the host. Those of the core are in core/protocol-options.ts. `cfg` is the key in a configuration
 * file.
 */
const hostNumbers = {
  /** The tree is written to disk after this many bytes of log. @default 16 MiB */
  checkpointLogBytes: { min: 1024, max: 1024 * MIB, byDefault: 16 * MIB },
  /** Unsent bytes to one peer. Past it the link closes, and the peer catches up later. @default 64 MiB */
  linkQueueBytesMax: { min: MIB, max: 1024 * MIB, byDefault: 64 * MIB },
  /** How long a graceful close may take, in ms. @default 5000 */
  closeTimeoutMs: { min: 1, max: 3_600_000, byDefault: 5000 },
  /** With more watches at this peer, `health()` says `too-many-watches`. None is refused. 0: never. @default 1000000 */
  watchesWarnAbove: { min: 0, max: 1_000_000_000, byDefault: 1_000_000, cfg: 'vivarium.watchesWarnAbove' },
} as const

export const peerNumbers = {
  ...protocolNumbers,
  ...hostNumbers,
  ...retentionNumbers,
  diskFreeBytesMin: { min: 0, max: 1024 * 1024 * MIB, cfg: 'vivarium.diskFreeBytesMin' },
} as const
type NumberName = keyof typeof peerNumbers
type HostNumbers = { readonly [Name in keyof typeof hostNumbers]: number }

const shapes = {
  id: (value: unknown) => (isPeerId(value) ? undefined : `must be a whole number from 1 to ${MAX_PEER_ID}`),
  dataDir: (value: unknown) =>
    typeof value === 'string' && value.length > 0 && !value.includes('\0') ? undefined : 'must be a non-empty string',
  storage: methods('open', 'append', 'truncate', 'saveEpochs', 'checkpoint', 'readHistory', 'readSnapshot', 'close'),
  transport: methods('listen', 'dial', 'understands', 'close'),
  members: (value: unknown) =>
    isRecord(value) ? undefined : "must be an object such as { 1: 'tcp://10.0.0.1:2888' }, by peer id",
  ensemble: (value: unknown) =>
    isText(value) && value.length > 0 && Buffer.byteLength(value) <= 255
      ? undefined
      : 'must be a string of 1 to 255 bytes of UTF-8',
  clientPort: () => undefined, // resolved below, with complaints of its own
  thread: switchComplaint,
  metrics: switchComplaint,
  autopilot: autopilotComplaint,
  logger: methods(...logLevels),
  historyKept: historyComplaint,
  clock: methods('now', 'wall', 'schedule', 'afterLoop'),
  random: methods('uint32', 'bytes'),
  ...authShapes,
  ...joinShapes,
} as const

/** Throws BAD_OPTIONS with every complaint. */
export function resolvePeerOptions(options: PeerOptions): ResolvedPeerOptions {
  if (!isRecord(options as unknown)) throw new ZooKeeperError('BAD_OPTIONS', 'options must be an object')
  const complaints: string[] = []
  const given = new Map<string, unknown>(Object.entries(options).filter(([, value]) => value !== undefined))
  for (const [name, value] of given) {
    const complaint = complaintAbout(name, value)
    if (complaint !== undefined) complaints.push(`${name} ${complaint}`)
  }
  const join = resolveJoin(options, complaints)
  if (!given.has('id') && (join?.isListed ?? true)) complaints.push('id is missing')
  if (join !== undefined && options.reconfigEnabled === false)
    complaints.push('join and bootstrap need reconfigEnabled')
  if (given.has('dataDir') === given.has('storage')) {
    complaints.push("one of dataDir (a path, or ':memory:') and storage must be given")
  }

  if (options.autopilot && options.reconfigEnabled === false) complaints.push('autopilot needs reconfigEnabled')
  if (options.autopilot || join) given.set('reconfigEnabled', true)

  const protocol = protocolOptions({
    // Values of other types have a complaint already.
    ...Object.fromEntries([...given].filter(([, value]) => typeof value === 'number' || typeof value === 'boolean')),
    auditWrites: options.auditWrites === true && options.audit !== undefined,
  })
  if (protocol.sessionTimeoutMinMs > protocol.sessionTimeoutMaxMs) {
    complaints.push(
      `sessionTimeoutMinMs (${protocol.sessionTimeoutMinMs}) is above sessionTimeoutMaxMs (${protocol.sessionTimeoutMaxMs})`,
    )
  }
  if (protocol.notificationMinMs > protocol.notificationMaxMs) {
    complaints.push(
      `notificationMinMs (${protocol.notificationMinMs}) is above notificationMaxMs (${protocol.notificationMaxMs})`,
    )
  }

  const warnings: string[] = [...(options.transport?.warnings ?? [])]
  const id = options.id as PeerId
  const members = resolveMembers(options.members, id, complaints, warnings)
  if (members.length > 1 && options.transport === undefined) {
    complaints.push('transport is missing: an ensemble of several members needs one')
  }
  if (members.length > 1 && complaints.length === 0) {
    for (const { id, address } of members) {
      if (options.transport?.understands(address) === false) {
        complaints.push(
          `members.${id}: ${address} is no address of this transport, whose own is ${options.transport.address}`,
        )
      }
    }
  }
  const clientPort = resolveClientPort(options.clientPort, complaints, options.readOnlyModeEnabled === true)
  const hasOwnSasl = Array.isArray(options.authSchemes) && options.authSchemes.some(scheme => scheme?.name === 'sasl')
  if (hasOwnSasl && clientPort?.sasl !== undefined)
    complaints.push('clientPort.sasl cannot be used with a scheme of your own named sasl')
  if (complaints.length > 0) throw new ZooKeeperError('BAD_OPTIONS', complaints.join('; '))

  // It has no address that could go into the log.
  const isStandalone = join === undefined && (options.members === undefined || options.transport === undefined)
  const host = chosen(hostNumbers, options)
  return {
    id,
    join,
    ensemble: options.ensemble ?? 'vivarium',
    dataDir: options.dataDir,
    storage: options.storage,
    transport: options.transport,
    config: { version: ZERO, members },
    // A leader sends each follower what the clients of all peers have under way.
    protocol: {
      ...protocol,
      underWayBytesMax: host.linkQueueBytesMax / 8,
      ownThread: options.thread === true,
      reconfigEnabled: protocol.reconfigEnabled && !isStandalone,
    },
    reconfigAsked: protocol.reconfigEnabled,
    clientPort,
    logger: options.logger ?? silentLogger,
    metrics: options.metrics ?? true,
    ...host,
    ...chosen(retentionNumbers, options),
    diskFreeBytesMin: options.diskFreeBytesMin,
    historyKept: options.historyKept,
    autopilot: resolveAutopilot(options.autopilot, {
      firstVoters: join?.expect ?? votersOf({ members }).size,
      neverReturns: options.dataDir === ':memory:' && !given.has('id'),
    }),
    ...resolveAuthOptions(options),
    clock: options.clock ?? systemClock(),
    random: options.random ?? systemRandom(),
    warnings,
  }
}

function complaintAbout(name: string, value: unknown): string | undefined {
  if (Object.hasOwn(peerNumbers, name)) return checkNumber(peerNumbers[name as NumberName], value)
  if (Object.hasOwn(protocolSwitches, name)) return switchComplaint(value)
  return Object.hasOwn(shapes, name) ? shapes[name as keyof typeof shapes](value) : 'is not an option'
}

function historyComplaint(value: unknown): string | undefined {
  if (!isRecord(value)) return 'must be an object, such as { changes: 10_000 }'
  for (const [name, limit] of Object.entries(value)) {
    if (!Object.hasOwn(historyNumbers, name)) return `has no option ${name}`
    const complaint = limit === undefined ? undefined : checkNumber(historyNumbers[name as keyof HistoryKept], limit)
    if (complaint !== undefined) return `has a wrong limit: ${name} ${complaint}`
  }
  return undefined
}
