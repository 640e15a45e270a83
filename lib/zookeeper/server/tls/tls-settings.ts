/**
 * Turns `clientPort.tls` into node:tls options: reads the files, opens the stores and validates the result.
 *
 * - Only `ca` is trusted, not the system's CAs or those in the key store.
 * - Each connection makes a full handshake, so its certificate is checked against the current `ca` and `crl`.
 */
import { constants, X509Certificate } from 'node:crypto'
import { readFile, stat } from 'node:fs/promises'
import { createSecureContext, type SecureContextOptions } from 'node:tls'
import { reasonIn, ZooKeeperError } from '../../../model/errors.ts'
import {
  CERTIFICATE_OPTIONS,
  type Certificates,
  fileOf,
  passwordInFile,
  type ResolvedClientTls,
  TLS_FILE_BYTES_MAX,
  type TlsSource,
} from '../../../platform/auth/client-tls.ts'
import { keyAndChain, pemBlocks, readKeyStore, readStore, readTrustStore } from '../../../platform/auth/key-store.ts'

type Name = keyof Certificates
export type Contents = ReadonlyMap<Name, Buffer>
export type TlsSettings = SecureContextOptions & { readonly cert: string; readonly ca: string[] }

/** @throws BAD_OPTIONS if a file cannot be read */
export async function contentsOf(options: Certificates): Promise<Contents> {
  const contents = new Map<Name, Buffer>()
  for (const name of CERTIFICATE_OPTIONS) {
    const source = options[name]
    if (source === undefined) continue
    try {
      contents.set(name, await contentOf(source))
    } catch (error) {
      throw refusal(options, name, error)
    }
  }
  return contents
}

async function contentOf(source: TlsSource): Promise<Buffer> {
  if (typeof source === 'string' || !('file' in source)) return Buffer.from(source)
  const found = await stat(source.file)
  if (!found.isFile() || found.size > TLS_FILE_BYTES_MAX)
    throw new Error(`it must be a file of at most ${TLS_FILE_BYTES_MAX} bytes`)
  return readFile(source.file)
}

/** @throws BAD_OPTIONS with the name of the option and of its file */
export function settingsOf(options: ResolvedClientTls, contents: Contents): TlsSettings {
  const opened = <T>(name: Name, open: (content: Buffer) => T): T | undefined => {
    const content = contents.get(name)
    try {
      return content && open(content)
    } catch (error) {
      throw refusal(options, name, error)
    }
  }
  const [passphrase, caPassphrase] = (['passphrase', 'caPassphrase'] as const).map(name =>
    opened(name, fileOf(options[name]) === undefined ? String : passwordInFile),
  )
  const keys = opened('key', content => some(readStore(content, passphrase).keys, 'private key')) ?? []
  const own =
    opened('pfx', content => readKeyStore(content, passphrase)) ??
    opened('cert', content => keyAndChain({ ...readStore(content, passphrase), keys }))!
  const { minVersion, maxVersion, ciphers } = options
  const settings = {
    ...own,
    ca: opened('ca', content => readTrustStore(content, caPassphrase).map(asAnchor)) ?? [],
    // One string per CRL, since Node.js reads only the first CRL of a string.
    crl: opened('crl', content => [...some(pemBlocks(content, 'CRL'), 'revocation list in PEM')]),
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
    honorCipherOrder: true,
    minVersion,
    maxVersion,
    ciphers,
  }
  try {
    createSecureContext(settings)
  } catch (cause) {
    throw new ZooKeeperError('BAD_OPTIONS', `clientPort.tls: ${reasonIn(cause)}`, { cause })
  }
  return settings
}

/** OpenSSL's trust settings for client authentication (`openssl x509 -addtrust clientAuth`). */
const TRUSTED_FOR_CLIENTS = Buffer.from('300c300a06082b06010505070302', 'hex')

/** Makes the certificate a trust anchor, as in Java. Without trust settings, OpenSSL ends a chain only at a root. */
function asAnchor(pem: string): string {
  const marked = Buffer.concat([new X509Certificate(pem).raw, TRUSTED_FOR_CLIENTS]).toString('base64')
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${marked.replaceAll(/.{1,64}/g, '$&\n')}-----END TRUSTED CERTIFICATE-----\n`
}

function some<T>(found: readonly T[], what: string): readonly T[] {
  if (found.length === 0) throw new Error(`it holds no ${what}`)
  return found
}

function refusal(options: Certificates, name: Name, cause: unknown): ZooKeeperError {
  const file = fileOf(options[name])
  const what = `clientPort.tls.${name}${file === undefined ? '' : ` (${file})`}`
  return new ZooKeeperError('BAD_OPTIONS', `${what}: ${reasonIn(cause)}`, { cause })
}

const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2'

/**
 * Client (leaf) certificates in a trust store, where ZooKeeper's guide puts them. Java trusts each one directly.
 * OpenSSL trusts only self-signed ones, and only the first of each subject, so it would reject a renewed one.
 * The handshake has proved that the client has the key.
 */
export class PinnedCertificates {
  readonly #fingerprints: ReadonlySet<string>

  /** Pins nothing if there are revocation lists, which only OpenSSL checks. */
  constructor({ ca, crl }: TlsSettings) {
    const certificates = crl === undefined ? ca.map(pem => new X509Certificate(pem)) : []
    // Without the extension `keyUsage` is undefined, and every usage is allowed.
    const ofClients = certificates.filter(each => !each.ca && (each.keyUsage?.includes(CLIENT_AUTH) ?? true))
    this.#fingerprints = new Set(ofClients.map(each => each.fingerprint256))
  }

  get isEmpty(): boolean {
    return this.#fingerprints.size === 0
  }

  /** @param now milliseconds since 1970 */
  accepts(certificate: X509Certificate, now: number): boolean {
    return this.#fingerprints.has(certificate.fingerprint256) && isValidAt(certificate, now)
  }
}

export function isValidAt(
  { validFrom, validTo }: Pick<X509Certificate, 'validFrom' | 'validTo'>,
  now: number,
): boolean {
  return Date.parse(validFrom) <= now && now <= Date.parse(validTo)
}
