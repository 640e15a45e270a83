/**
 * Validates the options `clientPort.tls` and `clientPort.sasl`. The port validates the certificates when it reads them.
 * No error contains a value, since most are secrets.
 */

import { ZooKeeperError } from '../../model/errors.ts'
import { isBytes } from '../../model/is-bytes.ts'
import { isText } from '../../model/messages/request-check.ts'
import {
  type Certificates,
  CLIENT_AUTH_MODES,
  type ClientSaslOptions,
  type ClientTlsOptions,
  type ResolvedClientSasl,
  type ResolvedClientTls,
  TLS_VERSIONS,
} from '../../platform/auth/client-tls.ts'
import {
  type Check,
  type Checks,
  isRecord,
  must,
  nestedOptions,
  oneOf,
  trueOrFalse,
  wholeNumber,
} from '../../platform/option-checks.ts'

const isName = (value: unknown): boolean => isText(value) && value !== ''
const name = must(isName, 'a non-empty string')

const source: Check = value => {
  if (typeof value === 'string' || isBytes(value)) return undefined
  const { file, ...others } = isRecord(value) ? value : {}
  return isName(file) && Object.keys(others).length === 0 ? undefined : 'must be text, bytes or { file: path }'
}
const store: Check = value =>
  typeof value === 'string' && !value.includes('-----BEGIN ')
    ? 'is not PEM: give the bytes of the file, or { file: path }'
    : source(value)

const certificateChecks: Checks<Certificates> = {
  key: store,
  cert: store,
  pfx: store,
  passphrase: source,
  ca: store,
  caPassphrase: source,
  crl: store,
}

const tlsChecks: Checks<ClientTlsOptions> = {
  ...certificateChecks,
  port: wholeNumber({ min: 0, max: 65_535 }),
  host: name,
  portUnification: trueOrFalse,
  clientAuth: oneOf(CLIENT_AUTH_MODES),
  superUser: name,
  minVersion: oneOf(TLS_VERSIONS),
  maxVersion: oneOf(TLS_VERSIONS),
  ciphers: name,
  reloadMs: wholeNumber({ min: 0, max: 86_400_000 }),
}

const saslChecks: Checks<ClientSaslOptions> = {
  users: must(
    value => isRecord(value) && entriesOf(value).flat().every(isName),
    '{ name: password }, none of them empty',
  ),
  superUsers: must(value => Array.isArray(value) && value.every(isName), 'a list of user names'),
}

const NO_KEY = 'needs either key and cert, or pfx'

export function resolveClientTls(given: unknown, errors: string[]): ResolvedClientTls | undefined {
  const options = nestedOptions<ClientTlsOptions>('clientPort.tls', given, tlsChecks, errors)
  if (options === undefined) return undefined
  const tls: ResolvedClientTls = {
    portUnification: false,
    clientAuth: options.ca === undefined ? 'none' : 'need',
    minVersion: 'TLSv1.2',
    maxVersion: 'TLSv1.3',
    reloadMs: 1000,
    ...options,
  }
  if (!hasOneKey(tls)) errors.push(`clientPort.tls ${NO_KEY}`)
  if (tls.ca === undefined && (tls.clientAuth !== 'none' || (tls.crl ?? tls.superUser) !== undefined))
    errors.push('clientPort.tls.ca is missing: clientAuth, crl and superUser need it')
  if (tls.host !== undefined && tls.port === undefined) errors.push('clientPort.tls.host needs clientPort.tls.port')
  if (tls.minVersion > tls.maxVersion) errors.push('clientPort.tls.minVersion is above maxVersion')
  return tls
}

/**
 * The argument of `peer.replaceCertificates`, as changes of the options. A new key replaces the old one in both forms.
 * @throws BAD_OPTIONS
 */
export function certificateChanges(given: unknown): Certificates {
  const errors: string[] = []
  const changes = nestedOptions<Certificates>('certificates', given, certificateChecks, errors)
  if (changes === undefined) throw new ZooKeeperError('BAD_OPTIONS', errors.join('; '))
  const { key, cert, pfx } = changes
  if ((key ?? cert ?? pfx) === undefined) return changes
  if (!hasOneKey(changes)) throw new ZooKeeperError('BAD_OPTIONS', `replaceCertificates ${NO_KEY}`)
  return { ...changes, key, cert, pfx }
}

function hasOneKey({ key, cert, pfx }: Certificates): boolean {
  return pfx === undefined ? key !== undefined && cert !== undefined : (key ?? cert) === undefined
}

export function resolveClientSasl(given: unknown, errors: string[]): ResolvedClientSasl | undefined {
  const options = nestedOptions<Partial<ClientSaslOptions>>('clientPort.sasl', given, saslChecks, errors)
  if (options === undefined) return undefined
  const users = new Map(entriesOf(options.users ?? {}))
  if (users.size === 0) errors.push('clientPort.sasl.users must have at least one user')
  return { users, superUsers: [...(options.superUsers ?? [])] }
}

function entriesOf(users: object): [string, string][] {
  return users instanceof Map ? [...users] : Object.entries(users)
}
