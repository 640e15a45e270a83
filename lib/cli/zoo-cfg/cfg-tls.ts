/**
 * Reads the zoo.cfg keys for client TLS as the option `clientPort.tls`.
 *
 * - `clientPort` stays plaintext, or accepts both with `client.portUnification`.
 * - An unsupported key that would reject clients in ZooKeeper is an error, also beside a plaintext port.
 * Source: X509Util, NettyServerCnxnFactory.
 */
import { getCiphers } from 'node:tls'
import {
  CLIENT_AUTH_MODES,
  type ClientTlsOptions,
  TLS_VERSIONS,
  type TlsSource,
} from '../../platform/auth/client-tls.ts'
import { type Access, readClientAddress } from './cfg-client-address.ts'
import type { CfgServer } from './cfg-members.ts'
import { type CfgValues, given } from './cfg-values.ts'

/** Undefined if no port uses TLS. */
export function readClientTls(
  values: CfgValues,
  own: CfgServer | undefined,
  hasClientPort: boolean,
  access: Access,
): ClientTlsOptions | undefined {
  const needsCertificate = (values.text('ssl.clientAuth') ?? 'need').toLowerCase() === 'need'
  const address = readClientAddress(values, own, 'secureClientPort', {
    ...access,
    hasLogin: access.hasLogin || needsCertificate,
  })
  const portUnification = values.flag('client.portUnification') === true && hasClientPort
  if (address === undefined && !portUnification) return undefined
  // ZooKeeper needs Netty for TLS. On a server, the second key only permits ssl.clientHostnameVerification.
  for (const key of ['serverCnxnFactory', 'ssl.hostnameVerification'] as const) values.raw(key)
  const [pfx, passphrase] = storeOf(values, 'keyStore')
  if (pfx === undefined) {
    values.errors.push('ssl.keyStore.location is missing')
    return undefined
  }
  const [ca, caPassphrase] = storeOf(values, 'trustStore')
  const clientAuth = clientAuthOf(values)
  if (ca === undefined && clientAuth !== 'none')
    values.errors.push('ssl.trustStore.location is missing; for clients without certificates set ssl.clientAuth=none')
  const crl = fileOf(values.text('vivarium.crlFile'))
  checkUnsupported(values, crl !== undefined)
  return given<ClientTlsOptions>({
    ...address,
    ...{ portUnification, pfx, passphrase, ca, caPassphrase, crl, clientAuth },
    ...protocolsOf(values),
    superUser: values.text('X509AuthenticationProvider.superUser'),
    reloadMs: values.flag('client.certReload') === false ? 0 : undefined,
  })
}

function storeOf(values: CfgValues, store: 'keyStore' | 'trustStore'): readonly (TlsSource | undefined)[] {
  // The format is detected from the content, since Java also opens a PKCS#12 file as type JKS.
  const type = values.text(`ssl.${store}.type`)
  if (type !== undefined && !['PEM', 'PKCS12', 'JKS'].includes(type.toUpperCase()))
    values.errors.push(`ssl.${store}.type=${type} is not supported; use PEM or PKCS12`)
  const password = values.raw(`ssl.${store}.password`)
  return [fileOf(values.text(`ssl.${store}.location`)), fileOf(values.text(`ssl.${store}.passwordPath`)) ?? password]
}

function fileOf(file: string | undefined): TlsSource | undefined {
  return file === undefined ? undefined : { file }
}

function clientAuthOf(values: CfgValues): ClientTlsOptions['clientAuth'] {
  const text = values.text('ssl.clientAuth') ?? 'need'
  const mode = CLIENT_AUTH_MODES.find(each => each === text.toLowerCase())
  if (mode === undefined) values.errors.push(`ssl.clientAuth=${text} is none of ${CLIENT_AUTH_MODES.join(', ')}`)
  return mode
}

function checkUnsupported(values: CfgValues, hasCrl: boolean): void {
  for (const key of ['ssl.crl', 'ssl.ocsp'] as const)
    if (values.flag(key) === true && !hasCrl)
      values.errors.push(`${key}: a peer fetches no revocations; give it the lists by vivarium.crlFile`)
  if (values.flag('ssl.clientHostnameVerification') === true)
    values.errors.push('ssl.clientHostnameVerification: a peer does not compare a certificate with its address')
  if ((values.text('ssl.authProvider') ?? 'x509') !== 'x509')
    values.errors.push('ssl.authProvider: a certificate gives an identity of the scheme x509 only')
}

/** As in Java, a TLS version is used only if it is enabled and has a cipher suite. */
function protocolsOf(values: CfgValues): Pick<ClientTlsOptions, 'minVersion' | 'maxVersion' | 'ciphers'> {
  const byDefault = values.text('ssl.protocol') === 'TLSv1.2' ? ['TLSv1.2'] : TLS_VERSIONS
  const enabled: readonly string[] = values.list('ssl.enabledProtocols') ?? byDefault
  const suites = values.list('ssl.ciphersuites')?.flatMap(suite => {
    const name = openSslName(suite)
    if (getCiphers().includes(name.toLowerCase())) return [name]
    values.warnings.push(`ssl.ciphersuites: Node.js does not have ${suite}`)
    return []
  })
  const served: readonly string[] =
    suites?.map(name => (name.startsWith('TLS_') ? 'TLSv1.3' : 'TLSv1.2')) ?? TLS_VERSIONS
  const versions = TLS_VERSIONS.filter(version => enabled.includes(version) && served.includes(version))
  if (versions.length === 0)
    values.errors.push('ssl.enabledProtocols and ssl.ciphersuites leave neither TLSv1.2 nor TLSv1.3')
  return given({ minVersion: versions[0], maxVersion: versions.at(-1), ciphers: suites?.join(':') })
}

/** `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256` is `ECDHE-RSA-AES128-GCM-SHA256`. Suites of TLS 1.3 keep their names. */
function openSslName(suite: string): string {
  if (!suite.includes('_WITH_')) return suite
  return suite
    .replaceAll(/^TLS_(?:RSA_)?|WITH_|CBC_|(?<=POLY1305)_SHA256/g, '')
    .replace('AES_', 'AES')
    .replaceAll('_', '-')
}
