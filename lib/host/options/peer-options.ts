/** The options of Peer.open: their meaning, bounds and validation. One BAD_OPTIONS error lists all that are invalid. */

import {
  type ProtocolOptions,
  protocolNumbers,
  protocolOptions,
  protocolSwitches,
} from '../../core/protocol-options.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { isPeerId, MAX_PEER_ID, type PeerId } from '../../model/ids.ts'
import {
  type EnsembleConfig,
  isPlain,
  type Member,
  memberListErrors,
  votersOf,
} from '../../model/members/ensemble-config.ts'
import { type MemberEntries, type MemberOptions, readEntries } from '../../model/members/member-entries.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import { isText } from '../../model/messages/request-check.ts'
import { chosen, type NumberOptions, type SwitchOptions } from '../../model/option-types.ts'
import type { Random } from '../../model/random.ts'
import { START_CLOSE_MS } from '../../model/timing.ts'
import { validatePath } from '../../model/tree/path.ts'
import { ZERO } from '../../model/zxid.ts'
import { type Clock, systemClock } from '../../platform/clock.ts'
import { type Logger, logLevels, silentLogger } from '../../platform/logger.ts'
import {
  anyValue,
  type Checks,
  checksFor,
  defined,
  isRecord,
  isWhole,
  methods,
  must,
  nestedOptions,
  optionErrors,
  shortLine,
  throwIfAny,
  trueOrFalse,
  wholeNumber,
} from '../../platform/option-checks.ts'
import type { PoolSampler } from '../../platform/pool-sampler.ts'
import { systemRandom } from '../../platform/random.ts'
import type { Transport } from '../../platform/transport/transport.ts'
import { type LogRetention, type ResolvedRetention, retentionNumbers } from '../../storage/log-retention.ts'
import type { Storage } from '../../storage/storage.ts'
import { type FleetHistory, type HistoryKept, historyNumbers } from '../../storage/znode-history.ts'
import { type AuthOptions, authChecks, type ResolvedAuthOptions, resolveAuthOptions } from './auth-options.ts'
import {
  type AutopilotOptions,
  autopilotChecks,
  type ResolvedAutopilot,
  resolveAutopilot,
} from './autopilot-options.ts'
import { type ClientPortOptions, type ResolvedClientPort, resolveClientPort } from './client-port-options.ts'
import { type JoinOptions, joinChecks, type ResolvedJoin, resolveJoin } from './join-options.ts'
import { type ResolvedStore, resolveStore, type StoreOptions, storeChecks } from './store-options.ts'

/**
 * Options of `Peer.open`.
 *
 * @example { id: 1, dataDir: ':memory:' } // one peer, nothing on disk
 * @example
 * {
 *   id: 1, dataDir: './data/1', transport: tcp({ port: 2888 }),
 *   members: { 1: 'tcp://127.0.0.1:2888', 2: 'tcp://127.0.0.1:2889', 3: 'tcp://127.0.0.1:2890' },
 * }
 */
export interface PeerOptions
  extends NumberOptions<typeof protocolNumbers>,
    SwitchOptions<typeof protocolSwitches>,
    LogRetention,
    NumberOptions<typeof hostNumbers>,
    AuthOptions,
    JoinOptions,
    StoreOptions {
  /** This peer's number in the ensemble, 1 … 254 (ZooKeeper's myid), fixed for a data directory. Not with `join`. */
  readonly id?: number | undefined
  /** This peer's own directory. With ':memory:' and no store, data survive only while most voters run. */
  readonly dataDir?: string | undefined
  /** A storage of your own, in place of `dataDir`. */
  readonly storage?: Storage | undefined
  /** How this peer reaches the others. A lone peer needs none. */
  readonly transport?: Transport | undefined
  /**
   * All peers of the ensemble by id, this one included; the same on all. At most 7 vote. A dynamic configuration in the
   * log (`reconfigEnabled`) takes precedence.
   * @default this peer alone
   */
  readonly members?: Readonly<Record<number, string | MemberOptions>> | undefined
  /** Keeps peers of different ensembles apart. @default 'vivarium' */
  readonly ensemble?: string | undefined
  /**
   * The name of the service that runs this peer, for status, metrics and the holders of locks.
   *
   * @example service: 'orders'
   * @default none
   */
  readonly service?: string | undefined
  /** Where ZooKeeper's own clients connect: a port of 127.0.0.1, or an object with host and limits. @default none */
  readonly clientPort?: number | ClientPortOptions | undefined
  /**
   * Runs the whole peer in a worker thread, so that it keeps running while the application blocks its event loop. The
   * application's own sessions still expire then. Needs `dataDir`, and `tcp()` or `ipc()` as a transport.
   * @default false; for a member of `start()`, true where that is possible
   */
  readonly thread?: boolean | undefined
  /**
   * Lets the leader maintain the quorum: it promotes standbys, replaces dead voters and removes leaving members. The
   * same on all members. It implies `reconfigEnabled`.
   * @default false
   */
  readonly autopilot?: boolean | AutopilotOptions | undefined
  /**
   * A new, restored or recovered ensemble takes its first epoch from the wall clock, so that its fences pass those of
   * every earlier one. The same on all members.
   * @default true
   */
  readonly epochFromClock?: boolean | undefined
  /** Whether the peer records counters and timings for `peer.metrics()`. Gauges work without it. @default true */
  readonly metrics?: boolean | undefined
  /** Receives the log messages. @default errors go to the console */
  readonly logger?: Logger | undefined
  /**
   * Free bytes below which writes are refused with STORAGE_LOW; 0 for never.
   * @default a tenth of the volume, at most 256 MiB
   */
  readonly diskFreeBytesMin?: number | undefined
  /**
   * Keeps the history of znodes, for `history`, `getAt`, `diff` and `restoreAt` of this peer's clients. The limits are
   * `changes`, `bytes` of data, and `ageMs`. The first limit that is reached applies, and `{}` keeps 64 MiB.
   * `paths` restricts it to some subtrees.
   * @default none
   */
  readonly historyKept?: HistoryKept | undefined
  /** For tests: another source of time. */
  readonly clock?: Clock | undefined
  /** For tests: another source of random numbers. */
  readonly random?: Random | undefined
  /** @internal From `start()`: without a disk, the defaults of the log follow the size of the tree. */
  readonly logFollowsTree?: boolean | undefined
}

export interface ResolvedPeerOptions extends ResolvedRetention, HostNumbers, ResolvedAuthOptions {
  /** A joining peer gets `id` and `config` from fleet/join/. */
  readonly id: PeerId
  readonly join?: ResolvedJoin | undefined
  readonly store?: ResolvedStore | undefined
  readonly ensemble: string
  readonly service?: string | undefined
  readonly dataDir: string | undefined
  readonly storage: Storage | undefined
  readonly transport: Transport | undefined
  readonly config: EnsembleConfig
  readonly inMemory: boolean
  /** Set under `start()`: the limits that log-budget.ts lowers for a small tree. */
  readonly followsTree?: { readonly keptLog: boolean; readonly checkpoints: boolean } | undefined
  /** The program has not set `checkpointLogBytes`. */
  readonly checkpointsByDefault?: boolean | undefined
  readonly protocol: ProtocolOptions
  /** The option `reconfigEnabled`. In `protocol` it is off for a standalone peer. */
  readonly reconfigRequested: boolean
  readonly clientPort: ResolvedClientPort | undefined
  readonly logger: Logger
  readonly metrics: boolean
  /** Undefined derives it from the size of the volume (disk-space.ts). */
  readonly diskFreeBytesMin: number | undefined
  readonly historyKept: HistoryKept | undefined
  readonly autopilot: ResolvedAutopilot | undefined
  readonly clock: Clock
  readonly random: Random
  /** The limit of a leave without a timeout, while the members are changing. */
  readonly leaveMsMax: number
  /** Further addresses at which members may be found, from the option `join`. */
  readonly seeds?: (() => Promise<readonly string[]>) | undefined
  /** The committed lists that the store and other members had just before this peer opened. */
  readonly foundLists?: readonly DynamicConfig[]
  /** The znode history in the store's record just before this peer opened. Undefined if it has read no record. */
  readonly recordedHistory?: FleetHistory | undefined
  /** Replaces the probe of libuv's pool. Virtual time has no pool to wait for. */
  readonly poolSampler?: PoolSampler
  /** Settings that are allowed, but deserve a warning. */
  readonly warnings: readonly string[]
}

const MIB = 1024 * 1024

/** The host's integer options; the core's are in core/protocol-options.ts. `cfg` is the key in a `zoo.cfg`. */
const hostNumbers = {
  /**
   * The tree is written to disk after this many bytes of log. The default is at most a 64th of the heap, and up to
   * four times as much while large values overwrite each other. Under `start()` without a disk, it follows the size of
   * the tree, from 512 KiB. @default 16 MiB
   */
  checkpointLogBytes: { min: 1024, max: 1024 * MIB, byDefault: 16 * MIB },
  /** Unsent bytes to one peer. Above it, the link closes and that peer catches up later. @default 64 MiB */
  linkQueueBytesMax: { min: MIB, max: 1024 * MIB, byDefault: 64 * MIB },
  /**
   * How long a graceful close may take, in ms. A member of `start()` has 10,000 by default, and so has a leave while
   * the members are changing.
   * @default 5000
   */
  closeTimeoutMs: { min: 1, max: 3_600_000, byDefault: 5000 },
  /** Above this many watches, `health()` reports `too-many-watches`. None is refused. 0: never. @default 1000000 */
  watchesWarnAbove: { min: 0, max: 1_000_000_000, byDefault: 1_000_000, cfg: 'vivarium.watchesWarnAbove' },
} as const

export const peerNumbers = {
  ...protocolNumbers,
  ...hostNumbers,
  ...retentionNumbers,
  diskFreeBytesMin: { min: 0, max: 1024 * 1024 * MIB, cfg: 'vivarium.diskFreeBytesMin' },
} as const
type HostNumbers = { readonly [Name in keyof typeof hostNumbers]: number }

const isPath = (path: unknown) => typeof path === 'string' && validatePath(path) === undefined
const historyChecks: Checks = {
  ...checksFor(historyNumbers, wholeNumber),
  paths: must(
    paths => Array.isArray(paths) && paths.length > 0 && [...paths].every(isPath),
    "a list such as ['/config']",
  ),
}

const checks: Checks = {
  ...checksFor(peerNumbers, wholeNumber),
  ...checksFor(protocolSwitches, () => trueOrFalse),
  id: must(isPeerId, `a whole number from 1 to ${MAX_PEER_ID}`),
  dataDir: must(value => typeof value === 'string' && value !== '' && !value.includes('\0'), 'a non-empty string'),
  storage: methods('open', 'append', 'truncate', 'saveEpochs', 'checkpoint', 'readHistory', 'readSnapshot', 'close'),
  transport: methods('listen', 'dial', 'understands', 'close'),
  members: must(isRecord, "an object such as { 1: 'tcp://10.0.0.1:2888' }, by peer id"),
  ensemble: must(
    value => isText(value) && isWhole(Buffer.byteLength(value), 1, 255),
    'a string of 1 to 255 bytes of UTF-8',
  ),
  service: shortLine,
  clientPort: anyValue,
  thread: trueOrFalse,
  logFollowsTree: trueOrFalse,
  epochFromClock: trueOrFalse,
  metrics: trueOrFalse,
  autopilot: must(
    value => typeof value === 'boolean' || isRecord(value),
    'true, false or an object such as { voters: 5 }',
  ),
  logger: methods(...logLevels),
  historyKept: must(isRecord, 'an object, such as { changes: 10_000 }'),
  clock: methods('now', 'wall', 'schedule', 'afterLoop'),
  random: methods('uint32', 'bytes'),
  ...authChecks,
  ...joinChecks,
  ...storeChecks,
}

/** The manual has a row for each. */
export const peerOptionNames = Object.keys(checks)

/** Throws BAD_OPTIONS with all validation errors. */
export function resolvePeerOptions(options: PeerOptions): ResolvedPeerOptions {
  if (!isRecord(options as unknown)) throw new ZooKeeperError('BAD_OPTIONS', 'options must be an object')
  const given = new Map(Object.entries(defined(options)))
  const errors = optionErrors(defined(options), checks)
  if (isRecord(options.autopilot)) nestedOptions('autopilot', options.autopilot, autopilotChecks, errors)
  if (isRecord(options.historyKept))
    errors.push(...optionErrors(options.historyKept, historyChecks, { prefix: 'historyKept.' }))
  const join = resolveJoin(options, errors)
  const store = resolveStore(options, errors)
  if (!given.has('id') && (join?.isListed ?? true)) errors.push('id is missing')
  if (join !== undefined && options.reconfigEnabled === false) errors.push('join and bootstrap need reconfigEnabled')
  if (given.has('dataDir') === given.has('storage')) {
    errors.push("one of dataDir (a path, or ':memory:') and storage must be given")
  }

  if (options.autopilot && options.reconfigEnabled === false) errors.push('autopilot needs reconfigEnabled')
  if (options.autopilot || join) given.set('reconfigEnabled', true)

  const protocol = protocolOptions({
    // Values of other types already have a validation error.
    ...Object.fromEntries([...given].filter(([, value]) => typeof value === 'number' || typeof value === 'boolean')),
    auditWrites: options.auditWrites === true && options.audit !== undefined,
  })
  for (const range of ['sessionTimeout', 'notification'] as const) {
    const [min, max] = [`${range}MinMs`, `${range}MaxMs`] as const
    if (protocol[min] > protocol[max]) errors.push(`${min} (${protocol[min]}) is above ${max} (${protocol[max]})`)
  }

  const warnings: string[] = [...(options.transport?.warnings ?? [])]
  const id = options.id as PeerId
  const members = resolveMembers(options.members, id, errors, warnings)
  if (members.length > 1 && options.transport === undefined) {
    errors.push('transport is missing: an ensemble of several members needs one')
  }
  if (members.length > 1 && errors.length === 0) {
    for (const { id, address } of members) {
      if (options.transport?.understands(address) === false) {
        errors.push(
          `members.${id}: ${address} is no address of this transport, whose own is ${options.transport.address}`,
        )
      }
    }
  }
  const clientPort = resolveClientPort(options.clientPort, errors, options.readOnlyModeEnabled === true)
  const hasOwnSasl = Array.isArray(options.authSchemes) && options.authSchemes.some(scheme => scheme?.name === 'sasl')
  if (hasOwnSasl && clientPort?.sasl !== undefined)
    errors.push('clientPort.sasl cannot be used with a scheme of your own named sasl')
  throwIfAny('', errors)

  // A standalone peer has no address to put into a dynamic configuration.
  const isStandalone = join === undefined && (options.members === undefined || options.transport === undefined)
  const host = chosen(hostNumbers, options)
  const { clock = systemClock(), epochFromClock = true } = options
  return {
    id,
    join,
    store,
    ensemble: options.ensemble ?? 'vivarium',
    service: options.service,
    dataDir: options.dataDir,
    storage: options.storage,
    transport: options.transport,
    config: { version: ZERO, members },
    // A leader sends each follower the in-flight writes of all peers' clients.
    protocol: {
      ...protocol,
      inFlightBytesMax: host.linkQueueBytesMax / 8,
      needsLease: store?.leaseMs !== undefined,
      ownThread: options.thread === true,
      firstEpoch: epochFromClock ? 'clock' : protocol.firstEpoch,
      reconfigEnabled: protocol.reconfigEnabled && !isStandalone,
    },
    reconfigRequested: protocol.reconfigEnabled,
    clientPort,
    logger: options.logger ?? silentLogger,
    metrics: options.metrics ?? true,
    ...host,
    leaveMsMax: options.closeTimeoutMs ?? START_CLOSE_MS,
    ...chosen(retentionNumbers, options),
    diskFreeBytesMin: options.diskFreeBytesMin,
    historyKept: options.historyKept,
    inMemory: options.dataDir === ':memory:',
    followsTree: resolveFollowsTree(options),
    checkpointsByDefault: options.checkpointLogBytes === undefined,
    autopilot: resolveAutopilot(options.autopilot ?? store !== undefined, {
      firstVoters: join?.expect ?? votersOf({ members }).size,
      inMemory: options.dataDir === ':memory:',
      neverReturns: options.dataDir === ':memory:' && !given.has('id'),
    }),
    ...resolveAuthOptions(options),
    clock,
    random: options.random ?? systemRandom(),
    warnings,
  }
}

/** A program that limits the log by entries or by age counts on the default of the bytes. */
function resolveFollowsTree(options: PeerOptions): ResolvedPeerOptions['followsTree'] {
  if (!options.logFollowsTree) return undefined
  if (options.dataDir !== ':memory:') return { keptLog: false, checkpoints: false }
  return {
    keptLog: (options.logBytesKept ?? options.logEntriesKept ?? options.logAgeMsKept) === undefined,
    checkpoints: true,
  }
}

/** Sorted by id. A valid list has each address once, this peer, and at least one voter. */
function resolveMembers(
  given: MemberEntries | undefined,
  self: PeerId,
  errors: string[],
  warnings: string[],
): Member[] {
  if (given === undefined) return isPeerId(self) ? [{ id: self, address: 'memory://alone', role: 'participant' }] : []
  if (!isRecord(given)) return []
  const members = readEntries(given, 'members', errors)
  for (const { id, address } of members)
    if (members.some(other => other.id < id && other.address === address))
      errors.push(`members.${id}: the address ${address} is given twice`)
  if (isPeerId(self) && !members.some(({ id }) => id === self)) errors.push(`members does not name this peer (${self})`)
  if (members.length === 0) return members
  errors.push(...memberListErrors(members))
  const voters = votersOf({ members }).size
  if (voters % 2 === 0 && members.every(isPlain))
    warnings.push(`${voters} voters tolerate no more failures than ${voters - 1}: use an odd number`)
  return members
}
