/**
 * Checks the shapes of `clientPort.tls` and `clientPort.sasl`. The port checks the certificates when it reads them.
 * No complaint contains a value, since most are secrets.
 */

import { ZooKeeperError } from '../../model/errors.js'
import { isText } from '../../model/messages/request-check.js'
import {
  type Certificates,
  CLIENT_AUTH_MODES,
  type ClientSaslOptions,
  type ClientTlsOptions,
  type ResolvedClientSasl,
  type ResolvedClientTls,
  TLS_VERSIONS,
} from '../../platform/auth/client-tls.js'
import { checkNumber, isRecord } from '../../platform/option-checks.js'

type Shape = (value: unknown) => string | undefined
type Shapes<Options> = Readonly<Record<keyof Options, Shape>>

const isName = (value: unknown): boolean => isText(value) && value !== ''
const name: Shape = value => (isName(value) ? undefined : 'must be a non-empty string')
const oneOf =
  (words: readonly unknown[]): Shape =>
  value =>
    words.includes(value) ? undefined : `must be one of ${words.join(', ')}`

const source: Shape = value => {
  if (typeof value === 'string' || value instanceof Uint8Array) return undefined
  const { file, ...others } = isRecord(value) ? value : {}
  return isName(file) && Object.keys(others).length === 0 ? undefined : 'must be text, bytes or { file: path }'
}
const store: Shape = value =>
  typeof value === 'string' && !value.includes('-----BEGIN ')
    ? 'is not PEM: give the bytes of the file, or { file: path }'
    : source(value)

const certificateShapes: Shapes<Certificates> = {
  key: store,
  cert: store,
  pfx: store,
  passphrase: source,
  ca: store,
  caPassphrase: source,
  crl: store,
}

export const tlsShapes: Shapes<ClientTlsOptions> = {
  ...certificateShapes,
  port: value => checkNumber({ min: 0, max: 65_535 }, value),
  host: name,
  portUnification: oneOf([true, false]),
  clientAuth: oneOf(CLIENT_AUTH_MODES),
  superUser: name,
  minVersion: oneOf(TLS_VERSIONS),
  maxVersion: oneOf(TLS_VERSIONS),
  ciphers: name,
  reloadMs: value => checkNumber({ min: 0, max: 86_400_000 }, value),
}

export const saslShapes: Shapes<ClientSaslOptions> = {
  users: value =>
    isRecord(value) && entriesOf(value).flat().every(isName)
      ? undefined
      : 'must be { name: password }, none of them empty',
  superUsers: value => (Array.isArray(value) && value.every(isName) ? undefined : 'must be a list of user names'),
}

const NO_KEY = 'needs either key and cert, or pfx'

export function resolveClientTls(given: unknown, complaints: string[]): ResolvedClientTls | undefined {
  const options = shaped<ClientTlsOptions>('clientPort.tls', tlsShapes, given, complaints)
  if (options === undefined) return undefined
  const tls: ResolvedClientTls = {
    portUnification: false,
    clientAuth: options.ca === undefined ? 'none' : 'need',
    minVersion: 'TLSv1.2',
    maxVersion: 'TLSv1.3',
    reloadMs: 1000,
    ...options,
  }
  if (!hasOneKey(tls)) complaints.push(`clientPort.tls ${NO_KEY}`)
  if (tls.ca === undefined && (tls.clientAuth !== 'none' || (tls.crl ?? tls.superUser) !== undefined))
    complaints.push('clientPort.tls.ca is missing: clientAuth, crl and superUser need it')
  if (tls.host !== undefined && tls.port === undefined) complaints.push('clientPort.tls.host needs clientPort.tls.port')
  if (tls.minVersion > tls.maxVersion) complaints.push('clientPort.tls.minVersion is above maxVersion')
  return tls
}

/**
 * The argument of `peer.replaceCertificates`, as changes of the options. A new key replaces the old one in both forms.
 * @throws BAD_OPTIONS
 */
export function certificateChanges(given: unknown): Certificates {
  const complaints: string[] = []
  const changes = shaped<Certificates>('certificates', certificateShapes, given, complaints)
  if (changes === undefined) throw new ZooKeeperError('BAD_OPTIONS', complaints.join('; '))
  const { key, cert, pfx } = changes
  if ((key ?? cert ?? pfx) === undefined) return changes
  if (!hasOneKey(changes)) throw new ZooKeeperError('BAD_OPTIONS', `replaceCertificates ${NO_KEY}`)
  return { ...changes, key, cert, pfx }
}

function hasOneKey({ key, cert, pfx }: Certificates): boolean {
  return pfx === undefined ? key !== undefined && cert !== undefined : (key ?? cert) === undefined
}

export function resolveClientSasl(given: unknown, complaints: string[]): ResolvedClientSasl | undefined {
  const options = shaped<Partial<ClientSaslOptions>>('clientPort.sasl', saslShapes, given, complaints)
  if (options === undefined) return undefined
  const users = new Map(entriesOf(options.users ?? {}))
  if (users.size === 0) complaints.push('clientPort.sasl.users must have at least one user')
  return { users, superUsers: [...(options.superUsers ?? [])] }
}

function entriesOf(users: object): [string, string][] {
  return users instanceof Map ? [...users] : Object.entries(users)
}

/** The options that are defined. Undefined if one is wrong, which adds its complaint. */
function shaped<Options>(label: string, shapes: Shapes<Options>, given: unknown, complaints: string[]) {
  if (!isRecord(given)) return void complaints.push(`${label} must be an object`)
  const defined = Object.entries(given).filter(([, value]) => value !== undefined)
  const found = defined.flatMap(([option, value]) => {
    const complaint = Object.hasOwn(shapes, option) ? shapes[option as keyof Options](value) : 'is not an option'
    return complaint === undefined ? [] : [`${label}.${option} ${complaint}`]
  })
  complaints.push(...found)
  return found.length === 0 ? (Object.fromEntries(defined) as Options) : undefined
}
