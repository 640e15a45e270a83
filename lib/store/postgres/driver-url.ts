/**
 * Translates the parameters of libpq and Postgres.js that `pg` would misread, and refuses those that it would ignore.
 * - A URL gets at least the protection that it asks for. `require` and `prefer` verify the server, as they do in `pg`.
 * - All else stays as it is, so the URL means what it means to an application with `pg`.
 */
import { unescape as decode } from 'node:querystring'
import tls, { type ConnectionOptions } from 'node:tls'
import { badUrl, parsePostgresUrl } from '../store-url.ts'

export interface DriverUrl {
  readonly url: string
  /** `channel_binding=require` */
  readonly bindsChannel: boolean
  /** What `pg` cannot read from a URL. */
  readonly tls: ConnectionOptions
  /** For the error of a failed connection. It names the parameters that may be the cause. */
  readonly hints: readonly string[]
}

type Given = ReadonlyMap<string, string>

/** With these values, `pg` would connect elsewhere, or with less protection. */
const IGNORED = new Map([
  ...['service', 'sslcrl', 'sslcrldir', 'require_auth', 'requirepeer'].map(name => [name, /./] as const),
  ['gssencmode', /^require$/],
  ['sslcertmode', /^require$/],
])
const HINTS = new Map([
  ['hostaddr', 'The package pg ignores hostaddr, and looks the host up'],
  ['passfile', 'The package pg ignores passfile, and reads PGPASSFILE'],
  ['ssl_min_protocol_version', 'The server must offer the ssl_min_protocol_version of the URL'],
])

/** Throws BAD_OPTIONS, with the name of the parameter. */
export function driverUrl(text: string): DriverUrl {
  const [place = '', query = ''] = text.split(/\?(.*)/s)
  const given = new Map([...new URLSearchParams(query)].filter(([, value]) => value !== ''))
  refuseIgnored(text, given)
  const changed = tlsParameters(given)
  const kept = query.split('&').filter(pair => pair !== '' && !Object.hasOwn(changed, nameIn(pair)))
  const added = Object.entries(changed).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`))
  return {
    url: `${place}?${[...kept, ...added].join('&')}`,
    bindsChannel: given.get('channel_binding') === 'require',
    tls: tlsOptions(given),
    hints: [...given.keys()].flatMap(name => HINTS.get(name) ?? []),
  }
}

function refuseIgnored(text: string, given: Given): void {
  for (const [name, value] of given) {
    if (IGNORED.get(name)?.test(value)) throw badUrl(`has ${name}, which the package pg does not support. Remove it`)
    if (/^ssl-?(?:mode)?$/i.test(name) && name !== 'ssl' && !given.has('sslmode'))
      throw badUrl(`has ${name}. Write sslmode`)
  }
  if (given.has('hostaddr') && !given.has('host') && !URL.parse(text)?.host)
    throw badUrl('has hostaddr, which the package pg ignores, and no host. Write postgres://HOST/DATABASE')
  const { pathname, username } = parsePostgresUrl(text)!
  const database = decode(pathname.slice(1)) || (given.get('user') ?? decode(username))
  if (given.has('dbname') && given.get('dbname') !== database)
    throw badUrl('has dbname, which the package pg ignores. Remove it, and let the path name the database of the fleet')
}

/** Those that change. Undefined removes one. */
function tlsParameters(given: Given): Record<string, string | undefined> {
  const mode = given.get('sslmode')
  const isRequired = given.get('requiressl') === '1' || (given.get('sslaccept') === 'strict' && mode === undefined)
  const value = isRequired ? 'true' : given.get('ssl')
  // `pg` throws at any value but these three.
  const ssl = value && (/^(?:0|false|off|no|disable)$/i.test(value) ? '0' : value === 'no-verify' ? value : 'true')
  if (mode === 'disable' && ssl !== undefined && ssl !== '0')
    throw badUrl('has sslmode=disable, and asks for TLS by ssl or requiressl. Remove one of them')
  // `pg` would take it for the name of a file. Both other drivers verify the host with it.
  if (given.get('sslrootcert') === 'system') return { ssl, sslmode: 'verify-full', sslrootcert: undefined }
  if (value === 'verify-full') return { ssl, sslmode: 'verify-full' }
  return ssl === undefined ? {} : { ssl }
}

function tlsOptions(given: Given): ConnectionOptions {
  const version = /1\.3/.test(given.get('ssl_min_protocol_version') ?? '') ? ({ minVersion: 'TLSv1.3' } as const) : {}
  if (given.get('sslrootcert') !== 'system') return version
  // For Postgres.js, that means the certificates of Node.js. A slim image has no others.
  const options = { ...version, ca: [...new Set([...tls.getCACertificates(), ...tls.getCACertificates('system')])] }
  // They take long to parse. But `pg` reads a client's certificate for each connection, since it may be renewed.
  return given.has('sslcert') ? options : { secureContext: tls.createSecureContext(options) }
}

function nameIn(pair: string): string {
  return new URLSearchParams(pair).keys().next().value!
}
