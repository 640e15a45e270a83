/**
 * The options that matter to the whole fleet, and what holds if its members differ.
 * - Where two holders or lost data could follow, the safe value holds. `health()` names the other differences.
 * - The names and the forms of the values are part of the wire format (docs/internals/format.md).
 * test/unit/host/options/shared-options.test.ts asks for a decision on each option and variable.
 */
import type { MemberLimits } from '../../core/protocol-options.ts'
import { CRC_START, crcText, crcValue } from '../../model/crc32.ts'
import { parseAs } from '../../model/members/member-list.ts'
import type { OptionValues } from '../../platform/transport/report-frame.ts'
import { type FleetHistory, historyLimits, isFleetHistory, joinHistories } from '../../storage/znode-history.ts'
import type { ResolvedPeerOptions } from './peer-options.ts'

/** Undefined if the option does not apply to this peer. It is then compared with no other. */
type Read = (options: ResolvedPeerOptions) => OptionValues[string] | undefined

/** The safe value holds for all, so a difference needs no warning. */
const merged = {
  sessionTimeoutMaxMs: ({ protocol }) => protocol.sessionTimeoutMaxMs,
  sessionTimeoutMinMs: ({ protocol }) => protocol.sessionTimeoutMinMs,
  keepSessionTimeout: ({ protocol }) => protocol.keepSessionTimeout,
  // The record of the default folder has such clients one by one.
  clientPort: ({ clientPort, store }) => clientPort !== undefined && !store?.isDefaultFolder,
  storeBackupMs: ({ store }) => store?.backupMs,
  historyKept: ({ historyKept }) => historyKept && JSON.stringify(historyLimits(historyKept)),
} satisfies Record<string, Read>

/** `health()` names a difference. Some of these have a safe value too. */
const compared = {
  tickMs: ({ protocol }) => protocol.tickMs,
  initLimitTicks: ({ protocol }) => protocol.initLimitTicks,
  syncLimitTicks: ({ protocol }) => protocol.syncLimitTicks,
  probeTimeoutMs: ({ protocol }) => protocol.probeTimeoutMs,
  slowLeaderMs: ({ protocol }) => protocol.slowLeaderMs,
  dataBytesMax: ({ protocol }) => protocol.dataBytesMax,
  containerCheckIntervalMs: ({ protocol }) => protocol.containerCheckIntervalMs,
  containerMaxPerMinute: ({ protocol }) => protocol.containerMaxPerMinute,
  containerNeverUsedMs: ({ protocol }) => protocol.containerNeverUsedMs,
  extendedTypesEnabled: ({ protocol }) => protocol.extendedTypesEnabled,
  enforceQuota: ({ protocol }) => protocol.enforceQuota,
  localSessionsEnabled: ({ protocol }) => protocol.localSessionsEnabled,
  auditWrites: ({ protocol }) => protocol.auditWrites,
  reconfigEnabled: ({ protocol }) => protocol.reconfigEnabled,
  standaloneEnabled: ({ protocol }) => (protocol.reconfigEnabled ? protocol.standaloneEnabled : undefined),
  epochFromClock: ({ protocol }) => protocol.firstEpoch === 'clock',
  linkQueueBytesMax: ({ linkQueueBytesMax }) => linkQueueBytesMax,
  autopilot: ({ autopilot }) => autopilot !== undefined,
  'autopilot.voters': ({ autopilot }) => autopilot?.voters,
  'autopilot.replaceAfterMs': ({ autopilot }) => autopilot?.replaceAfterMs,
  'autopilot.promoteAfterMs': ({ autopilot }) => autopilot?.promoteAfterMs,
  store: ({ store }) => (store ? 'set' : 'none'),
  storeCopies: ({ store }) => store?.keepsCopies,
  storeLeaseMs: ({ store }) => store && (store.leaseMs ?? 'none'),
  'historyKept.paths': ({ historyKept }) => setOf(historyKept ? historyLimits(historyKept).paths : []),
  'historyKept.ageMs': ({ historyKept }) => historyKept && historyLimits(historyKept).ageMs,
  'historyKept.bytes': ({ historyKept }) => historyKept && historyLimits(historyKept).bytes,
  'historyKept.changes': ({ historyKept }) => historyKept && historyLimits(historyKept).changes,
  skipAcl: ({ skipAcl }) => skipAcl,
  digestAlgorithm: ({ digestAlgorithm }) => digestAlgorithm.toLowerCase().replace(/^sha-/, 'sha'),
  authSchemes: ({ authSchemes }) => setOf(authSchemes.map(({ name }) => name)),
  superDigest: ({ superDigest }) => (superDigest === undefined ? 'none' : checksumOf(superDigest)),
} satisfies Record<string, Read>

type Name = keyof typeof merged | keyof typeof compared

export const mergedOptions = Object.keys(merged) as Name[]
export const comparedOptions = Object.keys(compared) as Name[]

/** An operator of `start()` may know an option only by its variable. */
export const variablesOfOptions: Partial<Record<Name, string>> = {
  keepSessionTimeout: 'VIVARIUM_KEEP_SESSION_TIMEOUT',
  clientPort: 'VIVARIUM_CLIENT_PORT',
  epochFromClock: 'VIVARIUM_EPOCH_FROM_CLOCK',
  'autopilot.voters': 'VIVARIUM_VOTERS',
  'autopilot.replaceAfterMs': 'VIVARIUM_REPLACE_AFTER_MS',
  store: 'VIVARIUM_STORE',
  storeBackupMs: 'VIVARIUM_STORE_BACKUP_MS',
  storeCopies: 'VIVARIUM_STORE_COPIES',
  storeLeaseMs: 'VIVARIUM_STORE_LEASE_MS',
  'historyKept.paths': 'VIVARIUM_HISTORY_PATHS',
}

export interface SafeOptions {
  readonly core: MemberLimits
  readonly sessionTimeoutMaxMs: number
  /** Other processes may work under the leases of a member after its end. */
  readonly leasesOutlive: boolean
  readonly replaceAfterMs: number
  readonly storeBackupMs: number
  /** How many of the members with a store keep copies. */
  readonly storeCopies: 'all' | 'some' | 'none'
  /** All their paths, for the longest time. Undefined if no member has a history of its own. */
  readonly historyKept: FleetHistory | undefined
}

const TEXT_MAX = 200
const PEERS_SHOWN = 3

export function sharedOptionsOf(options: ResolvedPeerOptions): OptionValues {
  const values = Object.entries<Read>({ ...merged, ...compared }).map(([name, read]) => [name, read(options)])
  return Object.fromEntries(values.filter(([, value]) => value !== undefined))
}

/** @param members include this peer */
export function safeOptionsOf(members: readonly OptionValues[]): SafeOptions {
  const has = (name: Name, value: boolean | number) => members.some(each => each[name] === value)
  const numbers = (name: Name) => members.map(each => each[name]).filter(value => typeof value === 'number')
  const longest = (name: Name) => Math.max(0, ...numbers(name))
  const shortest = (name: Name) => Math.min(...numbers(name).filter(value => value > 0))
  const histories = members.flatMap(({ historyKept }) => parseAs(isFleetHistory, `${historyKept ?? null}`) ?? [])
  return {
    core: {
      shortestTickMs: shortest('tickMs'),
      longestTickMs: longest('tickMs'),
      sessionTimeoutMinMs: shortest('sessionTimeoutMinMs'),
      containerNeverUsedMs: has('containerNeverUsedMs', 0) ? 0 : longest('containerNeverUsedMs'),
    },
    sessionTimeoutMaxMs: longest('sessionTimeoutMaxMs'),
    leasesOutlive: has('keepSessionTimeout', true) || has('clientPort', true),
    replaceAfterMs: longest('autopilot.replaceAfterMs'),
    storeBackupMs: shortest('storeBackupMs'),
    storeCopies: !has('storeCopies', true) ? 'none' : has('storeCopies', false) ? 'some' : 'all',
    historyKept: joinHistories(histories),
  }
}

/** @example describeDifferences({ tickMs: 2000 }, [[2, { tickMs: 500 }]]) // ['tickMs is 2000 here, 500 at peer 2'] */
export function describeDifferences(own: OptionValues, others: readonly (readonly [number, OptionValues])[]): string[] {
  return comparedOptions.flatMap(name => {
    const differing = others.filter(([, values]) => name in own && name in values && values[name] !== own[name])
    if (differing.length === 0) return []
    const shown = differing.slice(0, PEERS_SHOWN)
    const more = differing.length > shown.length ? `, and differs at ${differing.length - shown.length} more` : ''
    // Even a checksum would help to guess the password.
    if (name === 'superDigest') return `${name} differs at ${shown.map(([id]) => `peer ${id}`).join(', ')}${more}`
    const subject = variablesOfOptions[name] === undefined ? name : `${name} (${variablesOfOptions[name]})`
    const elsewhere = shown.map(([id, values]) => `${values[name]} at peer ${id}`)
    return `${subject} is ${own[name]} here, ${elsewhere.join(', ')}${more}`
  })
}

function setOf(items: readonly string[]): string {
  const text =
    [...new Set(items)]
      .sort()
      .join()
      .replace(/\p{Cc}/gu, ' ') || 'none'
  return text.length <= TEXT_MAX ? text : `${text.slice(0, TEXT_MAX)}… ${checksumOf(text)}`
}

function checksumOf(text: string): string {
  return (crcValue(crcText(CRC_START, text)) >>> 0).toString(16)
}
