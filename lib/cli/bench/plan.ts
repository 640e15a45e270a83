/** Turns the arguments of `vivarium bench` into its measurements. Each refusal comes before anything starts. */
import { accessSync, constants, existsSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname } from 'node:path'
import { refuse } from '../command.ts'
import { connectionFlags } from '../server-flags.ts'
import type { BenchCall } from './flags.ts'

const DEFAULT_LOADS = ['read', 'write', 'lock', 'subscribers'] as const
export const BUILT_IN_LOADS = [...DEFAULT_LOADS, 'update'] as const
const BUILT_IN_TRANSPORTS = ['tcp', 'ipc', 'memory'] as const

/** One point of a curve. */
export interface Settings {
  readonly voters: number
  readonly observers: number
  /** One of `BUILT_IN_TRANSPORTS`, or the path of a module. */
  readonly transport: string
  /** The folder below which the members keep their data. Undefined for memory. */
  readonly disk: string | undefined
  readonly roundTripMs: number
  /** Of each member. */
  readonly inFlight: number
  /** Calls a second, of all members. Undefined for a closed loop. */
  readonly rate: number | undefined
  /** Of the built-in loads. */
  readonly valueBytes: number
  readonly forMs: number
  readonly warmUpMs: number
}

export interface Plan {
  /** Names of `BUILT_IN_LOADS`, and paths of modules. */
  readonly loads: readonly string[]
  /** The flag that has a list. */
  readonly varied: string | undefined
  /** `value` is the entry of that list. */
  readonly points: readonly { readonly value: string | undefined; readonly settings: Settings }[]
  /** The same for all points, so that a curve shows only the effect of its flag. */
  readonly hasThreads: boolean
  readonly isFleet: boolean
  /** The members are those of `start()`. */
  readonly hasStore: boolean
  readonly killsLeader: boolean
  readonly sessionTimeoutMs: number
  /** The longest that a setup or a teardown may take, and that calls may wait while none ends. */
  readonly callMsMax: number
  readonly p99MsMax: number | undefined
  /** On arguments that may not mean what they seem to. */
  readonly notes: readonly string[]
}

const OF_ENSEMBLE = ['voters', 'observers', 'transport', 'disk', 'round-trip'] as const
const OF_CURVE = [...OF_ENSEMBLE, 'in-flight', 'rate', 'size', 'for'] as const
type Given = { readonly [Name in (typeof OF_CURVE)[number]]?: string }

const OWN_MEMBERS = { rate: undefined, inFlightAtRate: 1000, for: '6s', warmUpMsMax: 15_000 }
/** Its members are warm, and have other work. */
const RUNNING_FLEET = { rate: '50', inFlightAtRate: 8, for: '10s', warmUpMsMax: 1000 }
const UNIT_MS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 }
const UNIT_BYTES = { b: 1, k: 1000, kb: 1000, kib: 1024, mb: 1_000_000 }
const VALUE_BYTES_MAX = 1_000_000

export function planOf({ operands, flags }: Pick<BenchCall, 'operands' | 'flags'>): Plan {
  const isFleet = flags.server !== undefined
  for (const name of isFleet ? [...OF_ENSEMBLE, 'store', 'kill-leader'] : [])
    if (name in flags) refuse(`--${name} does not go with --server: the members of a running fleet stay as they are`)
  for (const name of isFleet ? [] : Object.keys(connectionFlags))
    if (name in flags && !name.endsWith('timeout')) refuse(`--${name} needs --server`)
  if (flags.out !== undefined) requireWritable(flags.out)
  const folder = flags.disk === true ? operands.find(isFolder) : undefined
  if (folder !== undefined)
    refuse(`${folder} is a folder, and no workload. For the members' data, write --disk=${folder}`)

  const given = { ...flags, disk: flags.disk === true ? tmpdir() : flags.disk } as Given
  const [varied, second] = OF_CURVE.filter(name => `${flags[name]}`.includes(','))
  if (second !== undefined) refuse(`only one flag may be a list, and both --${varied} and --${second} are`)
  const points = (varied === undefined ? [undefined] : given[varied]!.split(',')).map(value => ({
    value,
    settings: settingsOf({ ...given, ...(varied && { [varied]: value }) }, isFleet ? RUNNING_FLEET : OWN_MEMBERS),
  }))
  const killsLeader = flags['kill-leader'] ?? false
  for (const { settings } of killsLeader ? points : []) {
    if (settings.voters < 3) refuse('--kill-leader needs at least 3 voters, so that a majority is left')
    if (settings.transport === 'memory') refuse('--kill-leader needs a process for each member, and memory has one')
  }
  const hasStore = flags.store ?? false
  for (const { voters, observers, transport } of hasStore ? points.map(({ settings }) => settings) : []) {
    if (transport !== 'tcp' || 'round-trip' in flags)
      refuse('--store goes with neither --transport nor --round-trip, because start() makes its own links over tcp')
    if (voters < 3 ? observers > 0 : voters % 2 === 0)
      refuse(`--store takes 3, 5 or 7 voters, or fewer without observers, because autopilot would not keep ${voters}`)
  }
  const { timeout = 10_000, 'session-timeout': sessionTimeoutMs = 10_000 } = flags
  return {
    loads: operands.length > 0 ? [...new Set(operands)] : DEFAULT_LOADS,
    varied,
    points,
    // A thread can make only tcp() and ipc() themselves, and no wrapper around them.
    hasThreads: !('round-trip' in flags) && points.every(({ settings }) => ['tcp', 'ipc'].includes(settings.transport)),
    isFleet,
    hasStore,
    killsLeader,
    sessionTimeoutMs,
    // The locks of a killed member last until its session expires.
    callMsMax: timeout + (killsLeader ? sessionTimeoutMs : 0),
    p99MsMax: flags.p99 === undefined ? undefined : timeIn('p99', flags.p99, '0ms', '1h'),
    notes: notesOn(given, operands),
  }
}

function notesOn(given: Given, operands: readonly string[]): string[] {
  const bare = given.for?.split(',').find(time => /\d$/.test(time))
  const likeThousands = (['rate', 'size'] as const).find(name => /^\d\d?,\d{3}$/.test(given[name] ?? ''))
  const list = likeThousands && given[likeThousands]
  const hasValues = operands.length === 0 || BUILT_IN_LOADS.some(load => load !== 'lock' && operands.includes(load))
  return [
    bare && `--for ${bare} means ${bare} ms. For seconds, write ${bare}s`,
    list && `--${likeThousands} ${list} is a list of two values. For one, write ${list.replace(',', '')}`,
    given.size && !hasValues && '--size has no effect on this load',
  ].filter(note => typeof note === 'string')
}

function settingsOf(given: Given, defaults: typeof OWN_MEMBERS | typeof RUNNING_FLEET): Settings {
  const { voters = '3', observers = '0', transport = 'tcp', disk = 'none', rate = defaults.rate } = given
  if (!BUILT_IN_TRANSPORTS.some(name => name === transport) && !existsSync(transport))
    refuse(`--transport is ${BUILT_IN_TRANSPORTS.join(', ')} or the file of a module, and not ${transport}`)
  if (disk !== 'none' && !isFolder(disk)) refuse(`--disk= takes a folder or none, and not ${disk}`)
  const roundTripMs = timeIn('round-trip', given['round-trip'] ?? '0', '0ms', '1s')
  if (!Number.isInteger(roundTripMs)) refuse(`--round-trip takes whole milliseconds, and not ${given['round-trip']}`)
  const inFlight = given['in-flight'] ?? `${rate === undefined ? 1 : defaults.inFlightAtRate}`
  const forMs = timeIn('for', given.for ?? defaults.for, '100ms', '24h')
  return {
    voters: countIn('voters', voters, 1, 7),
    observers: countIn('observers', observers, 0, 32),
    transport,
    disk: disk === 'none' ? undefined : disk,
    roundTripMs,
    inFlight: countIn('in-flight', inFlight, 1, 10_000),
    rate: rate === undefined ? undefined : countIn('rate', rate, 1, 10_000_000),
    valueBytes: bytesIn(given.size ?? '100'),
    forMs,
    warmUpMs: Math.min(forMs / 2, defaults.warmUpMsMax),
  }
}

function countIn(flag: string, text: string, least: number, most: number): number {
  if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text)
  const hint = text === '000' ? '. A comma separates the values of a list' : ''
  return refuse(`--${flag} takes a whole number from ${least} to ${most}, and not ${JSON.stringify(text)}${hint}`)
}

function bytesIn(text: string): number {
  const [, count, unit = 'b'] = /^(\d+)([a-z]{1,3})?$/.exec(text.toLowerCase()) ?? []
  const bytes = Number(count) * UNIT_BYTES[unit as keyof typeof UNIT_BYTES]
  if (bytes >= 1 && bytes <= VALUE_BYTES_MAX) return bytes
  return refuse(`--size takes from 1 to ${VALUE_BYTES_MAX} bytes, like 4096 or 4KiB, and not ${JSON.stringify(text)}`)
}

function timeIn(flag: string, text: string, least: string, most: string): number {
  const ms = msOf(text)
  if (ms >= msOf(least) && ms <= msOf(most)) return ms
  return refuse(`--${flag} takes a time from ${least} to ${most}, and not ${JSON.stringify(text)}`)
}

/** Unlike `durationMs`, it takes fractions such as `0.5ms`. NaN for another text. */
function msOf(text: string): number {
  const [, count, unit = 'ms'] = /^([\d.]+)(ms|[smh])?$/.exec(text) ?? []
  return Number(count) * UNIT_MS[unit as keyof typeof UNIT_MS]
}

function isFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory()
}

function requireWritable(file: string): void {
  if (file === '' || isFolder(file)) refuse(`--out takes the name of a file, and not ${JSON.stringify(file)}`)
  try {
    accessSync(existsSync(file) ? file : dirname(file), constants.W_OK)
  } catch (error) {
    refuse(`--out ${file} cannot be written: ${(error as Error).message}`)
  }
}
