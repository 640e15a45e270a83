/**
 * The option `clientPort.adminServer` of Peer.open: ZooKeeper's AdminServer. It is off by default, since every client
 * that can connect may use its commands.
 */
import { isRecord } from '../../platform/option-checks.js'

export interface AdminServerOptions {
  /** 0 takes a free one; `peer.adminServer` tells which (admin.serverPort). */
  readonly port: number
  /**
   * The interface to listen at. `'0.0.0.0'` is every IPv4 address, `'::'` every address (admin.serverAddress).
   * @default '127.0.0.1'
   */
  readonly host?: string
  /** What the path of a command begins with (admin.commandURL). @default '/commands' */
  readonly path?: string
  /** An idle connection is closed after this time (admin.idleTimeout). @default 30_000 */
  readonly idleTimeoutMs?: number
  /**
   * Whether `snapshot` returns all data, in the format of Apache ZooKeeper, to clients with every permission on the
   * root (admin.snapshot.enabled).
   * @default false
   */
  readonly snapshots?: boolean
}

export type ResolvedAdminServer = Required<AdminServerOptions>

const DEFAULTS = { host: '127.0.0.1', path: '/commands', idleTimeoutMs: 30_000, snapshots: false }

const checks: {
  readonly [K in keyof ResolvedAdminServer]: readonly [fits: (value: unknown) => boolean, what: string]
} = {
  port: [wholeNumber(0, 65_535), 'must be a whole number from 0 to 65535'],
  host: [value => typeof value === 'string' && value.length > 0, 'must be a non-empty string'],
  path: [value => /^(\/[\w.-]+)+$/.test(String(value)), 'must be a path such as /commands'],
  idleTimeoutMs: [wholeNumber(1, 3_600_000), 'must be a whole number from 1 to 3600000'],
  snapshots: [value => typeof value === 'boolean', 'must be true or false'],
}

/** Undefined for wrong options, which add their complaints. */
export function resolveAdminServer(given: unknown, complaints: string[]): ResolvedAdminServer | undefined {
  const options = typeof given === 'number' ? { port: given } : given
  if (!isRecord(options)) {
    complaints.push('clientPort.adminServer must be a port, or an object such as { port: 8080 }')
    return undefined
  }
  const set = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined))
  const resolved: Record<string, unknown> = { port: undefined, ...DEFAULTS, ...set }
  const wrong = Object.entries(resolved).flatMap(([name, value]) => {
    if (!Object.hasOwn(checks, name)) return [`clientPort.adminServer.${name} is not an option`]
    const [fits, what] = checks[name as keyof typeof checks]
    return fits(value) ? [] : [`clientPort.adminServer.${name} ${what}`]
  })
  complaints.push(...wrong)
  return wrong.length === 0 ? (resolved as unknown as ResolvedAdminServer) : undefined
}

function wholeNumber(min: number, max: number): (value: unknown) => boolean {
  return value => Number.isInteger(value) && Number(value) >= min && Number(value) <= max
}
