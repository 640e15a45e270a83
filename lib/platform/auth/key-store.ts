/**
 * Key stores and trust stores, in PEM or PKCS#12, as the PEM that node:tls takes.
 *
 * - The format is detected from the content. Since Java 9, keytool writes PKCS#12 even into a file named `.jks`.
 * - Errors are BAD_OPTIONS, and never contain the content or the password.
 * ZooKeeper: X509Util, PemReader.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { textOf } from '../text-file.ts'
import { Der, Tag, unusable } from './der.ts'
import { type Pkcs12Entry, readPkcs12 } from './pkcs12.ts'
import { WRONG_PASSWORD } from './pkcs12-ciphers.ts'

interface KeyAndChain {
  readonly key: string
  /** The certificate of the key, then those of its issuers. */
  readonly cert: string
}

export interface Store {
  readonly keys: readonly KeyObject[]
  readonly certificates: readonly X509Certificate[]
  /** The certificates to trust if it is used as a trust store. */
  readonly trusted: readonly X509Certificate[]
}

const javaFormats = new Map([
  ['feedfeed', 'JKS'],
  ['cececece', 'JCEKS'],
])
const CONVERSION = 'keytool -importkeystore -srckeystore OLD -destkeystore NEW.p12 -deststoretype PKCS12'

/** @example const { key, cert } = readKeyStore(readFileSync('server.p12'), 'changeit') */
export function readKeyStore(content: string | Uint8Array, password?: string): KeyAndChain {
  return keyAndChain(readStore(content, password))
}

/** @example const ca = readTrustStore(readFileSync('truststore.p12'), 'changeit') */
export function readTrustStore(content: string | Uint8Array, password?: string): string[] {
  const { trusted } = readStore(content, password)
  if (trusted.length === 0) throw unusable('it holds no certificate to trust')
  return trusted.map(String)
}

/** The first key that has a certificate. */
export function keyAndChain({ keys, certificates }: Omit<Store, 'trusted'>): KeyAndChain {
  if (keys.length === 0) throw unusable('it holds no private key')
  for (const key of keys) {
    const own = certificates.find(certificate => certificate.checkPrivateKey(key))
    if (own === undefined) continue
    const chain = new Set([own])
    for (const last of chain) chain.add(certificates.find(each => last.checkIssued(each)) ?? last)
    return { key: String(key.export({ type: 'pkcs8', format: 'pem' })), cert: [...chain].join('') }
  }
  throw unusable('no certificate belongs to the private key')
}

export function readStore(content: string | Uint8Array, password = ''): Store {
  const bytes = Buffer.from(content)
  if (bytes.length === 0) throw unusable('it is empty')
  const format = javaFormats.get(bytes.toString('hex', 0, 4))
  if (format !== undefined) throw unusable(`it is in Java's format ${format}; convert it to PKCS#12: ${CONVERSION}`)
  if (bytes.includes('-----BEGIN ')) return fromPem(bytes, password)
  if (bytes[0] === Tag.sequence && new Der(bytes).at(0).tag === Tag.integer) return fromPkcs12(bytes, password)
  throw unusable('it is neither PEM nor PKCS#12; save a PEM file as UTF-8')
}

/** The blocks whose label ends in `kind`. Text around them, line ends and indentation do not matter. */
export function pemBlocks(content: Buffer, kind: 'CERTIFICATE' | 'PRIVATE KEY' | 'CRL'): string[] {
  const [, ...parts] = pemText(content).split('-----BEGIN ')
  return parts.flatMap(part => {
    const [label = '', body = '', end] = part.split('-----', 3)
    if (end !== `END ${label}`) throw unusable('a PEM block in it is cut off')
    const lines = body
      .trim()
      .split('\n')
      .map(line => line.trim())
    return label.endsWith(kind) ? [`-----BEGIN ${label}-----\n${lines.join('\n')}\n-----${end}-----\n`] : []
  })
}

function pemText(content: Buffer): string {
  try {
    return textOf(content)
  } catch (error) {
    throw unusable((error as Error).message)
  }
}

function fromPem(content: Buffer, passphrase: string): Store {
  const keys = pemBlocks(content, 'PRIVATE KEY').map(key => keyOf({ key, passphrase }))
  const certificates = pemBlocks(content, 'CERTIFICATE').map(certificateOf)
  return { keys, certificates, trusted: certificates }
}

function fromPkcs12(content: Buffer, password: string): Store {
  const entries = readPkcs12(content, password)
  const all = (wanted: Pkcs12Entry['kind']) => entries.filter(({ kind }) => kind === wanted).map(({ der }) => der)
  const keys = all('key').map(key => keyOf({ key, format: 'der', type: 'pkcs8' }))
  const marked = all('trusted certificate').map(certificateOf)
  const others = all('certificate').map(certificateOf)
  const certificates = [...others, ...marked]
  // As in ZooKeeper, a certificate is not trusted for being in the chain of a key. openssl marks no certificate.
  return { keys, certificates, trusted: keys.length === 0 ? certificates : marked }
}

function keyOf(input: Parameters<typeof createPrivateKey>[0]): KeyObject {
  try {
    return createPrivateKey(input)
  } catch {
    throw unusable(`a private key cannot be read: ${WRONG_PASSWORD}`)
  }
}

function certificateOf(encoded: string | Buffer): X509Certificate {
  try {
    return new X509Certificate(encoded)
  } catch {
    throw unusable('a certificate in it is damaged')
  }
}
