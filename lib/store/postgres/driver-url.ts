/**
 * Translates the parameters of libpq and Postgres.js that `pg` would misread, and refuses those that it would ignore.
 * - A URL gets at least the protection that it asks for. `require` and `prefer` verify the server, as they do in `pg`.
 * - All else stays as it is, so the URL means what it means to an application with `pg`.
 */
import { badUrl } from '../store-url.ts'

export interface DriverUrl {
  readonly url: string
  /** `channel_binding=require` */
  readonly bindsChannel: boolean
}

/** The values of `ssl`, and those by which `pg` knows them. */
const SSL = new Map([
  ...['true', '1', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'].map(value => [value, 'true'] as const),
  ...['false', '0', 'disable'].map(value => [value, '0'] as const),
  ['no-verify', 'no-verify'],
])
/** With these values, `pg` would connect elsewhere, or with less protection. */
const IGNORED = new Map([
  ...['hostaddr', 'service', 'sslcrl', 'sslcrldir', 'require_auth', 'requirepeer'].map(name => [name, /./] as const),
  ['gssencmode', /^require$/],
  ['sslcertmode', /^require$/],
  ['ssl_min_protocol_version', /1\.3/],
])

/** Throws BAD_OPTIONS, with the name of the parameter. */
export function driverUrl(text: string): DriverUrl {
  const [place = '', query = ''] = text.split(/\?(.*)/s)
  const given = new Map([...new URLSearchParams(query)].filter(([, value]) => value !== ''))
  for (const [name, value] of given) {
    if (IGNORED.get(name)?.test(value)) throw badUrl(`has ${name}, which the package pg does not support. Remove it`)
    if (/^ssl-?(?:mode)?$/i.test(name) && !['ssl', 'sslmode'].includes(name)) throw badUrl(`has ${name}. Write sslmode`)
  }
  if (given.has('dbname') && !place.endsWith(`/${given.get('dbname')}`))
    throw badUrl('has dbname, which the package pg ignores. Name the database in the path: postgres://HOST/DATABASE')
  const changed = tlsParameters(given)
  const kept = query.split('&').filter(pair => pair !== '' && !Object.hasOwn(changed, nameIn(pair)))
  const added = Object.entries(changed).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`))
  return { url: `${place}?${[...kept, ...added].join('&')}`, bindsChannel: given.get('channel_binding') === 'require' }
}

/** Those that change. Undefined removes one. */
function tlsParameters(given: ReadonlyMap<string, string>): Record<string, string | undefined> {
  const [value, mode] = [given.get('requiressl') === '1' ? 'true' : given.get('ssl'), given.get('sslmode')]
  const ssl = value && SSL.get(value)
  if (value !== undefined && ssl === undefined) throw badUrl('has an unknown value of ssl. Write sslmode=verify-full')
  // `pg` would take it for the name of a file. Both other drivers verify the host with it.
  const trustsSystem = given.get('sslrootcert') === 'system'
  if (mode === 'disable' && ssl !== undefined && ssl !== '0')
    throw badUrl('has sslmode=disable, and asks for TLS by ssl or requiressl. Remove one of them')
  if (trustsSystem) return { ssl, sslmode: 'verify-full', sslrootcert: undefined }
  if (value === 'verify-full') return { ssl, sslmode: 'verify-full' }
  return ssl === undefined ? {} : { ssl }
}

function nameIn(pair: string): string {
  return new URLSearchParams(pair).keys().next().value!
}
