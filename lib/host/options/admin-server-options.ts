/**
 * The option `clientPort.adminServer` of Peer.open: ZooKeeper's AdminServer. It is off by default, since every client
 * that can connect may use its commands.
 */
import {
  type Checks,
  isRecord,
  must,
  nestedOptions,
  nonEmptyString,
  trueOrFalse,
  wholeNumber,
} from '../../platform/option-checks.js'

export interface AdminServerOptions {
  /** 0 picks a free port, which `peer.adminServer` reports (admin.serverPort). */
  readonly port: number
  /**
   * The address to listen on. `'0.0.0.0'` is every IPv4 address, `'::'` every address (admin.serverAddress).
   * @default '127.0.0.1'
   */
  readonly host?: string
  /** The path prefix of the commands (admin.commandURL). @default '/commands' */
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

const checks: Checks<AdminServerOptions> = {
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
  const valid = nestedOptions<AdminServerOptions>(name, options, checks, errors, ['port'])
  return valid && { ...DEFAULTS, ...valid }
}
