/**
 * Makes X.509 certificates, so that the tests need no tool and no stored private key, and do not depend on the date.
 * It has just enough DER (RFC 5280, ECDSA P-256 with SHA-256) for TLS: authorities, leaves with alternative names, and
 * leaves with one mistake.
 */
import { generateKeyPairSync, type KeyObject, randomBytes, sign, X509Certificate } from 'node:crypto'

export interface Credentials {
  readonly key: string
  readonly cert: string
}

export interface LeafOptions {
  /** Subject alternative names. `ip:1.2.3.4` is an IP address, everything else a DNS name. */
  readonly names?: readonly string[]
  readonly commonName?: string
  /** The whole name in DER, in place of `commonName`. */
  readonly subject?: Buffer
  /** Days from now. @default -1 */
  readonly validFrom?: number
  /** Days from now. @default 30 */
  readonly validUntil?: number
  /** @default both */
  readonly purposes?: readonly ('server' | 'client')[]
}

export interface Authority {
  /** The certificate to trust. */
  readonly cert: string
  /** Creates an intermediate authority with a certificate signed by this one. */
  delegate(commonName: string): Authority
  issue(options?: LeafOptions): Credentials
  /** A revocation list in PEM. */
  revoke(...revoked: readonly Credentials[]): string
}

export function makeAuthority(commonName = 'test authority'): Authority {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const issuer = nameOf(commonName)
  return authorityOf(privateKey, issuer, certificate(privateKey, issuer, issuer, publicKey, -1, 30, [isAuthority]))
}

const algorithm = sequence(oid('1.2.840.10045.4.3.2')) // ecdsa-with-SHA256
const isAuthority = extension('2.5.29.19', true, sequence(der(0x01, Buffer.of(0xff))))

function authorityOf(privateKey: KeyObject, issuer: Buffer, cert: string): Authority {
  return {
    cert,
    revoke(...revoked) {
      const serials = revoked.map(each => Buffer.from(new X509Certificate(each.cert).serialNumber, 'hex'))
      const entries = sequence(...serials.map(serial => sequence(der(0x02, serial), time(-1))))
      return signed('X509 CRL', sequence(algorithm, issuer, time(-1), time(30), entries), privateKey)
    },
    delegate(commonName) {
      const own = generateKeyPairSync('ec', { namedCurve: 'P-256' })
      const name = nameOf(commonName)
      return authorityOf(
        own.privateKey,
        name,
        certificate(privateKey, issuer, name, own.publicKey, -1, 30, [isAuthority]),
      )
    },
    issue({
      names = [],
      commonName: own = '',
      subject = nameOf(own),
      validFrom = -1,
      validUntil = 30,
      purposes = ['server', 'client'],
    }: LeafOptions = {}) {
      const leaf = generateKeyPairSync('ec', { namedCurve: 'P-256' })
      const oids = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' }
      const extensions = [extension('2.5.29.37', false, sequence(...purposes.map(purpose => oid(oids[purpose]))))]
      if (names.length > 0) extensions.push(extension('2.5.29.17', false, sequence(...names.map(alternativeName))))
      return {
        key: leaf.privateKey.export({ type: 'pkcs8', format: 'pem' }) as string,
        cert: certificate(privateKey, issuer, subject, leaf.publicKey, validFrom, validUntil, extensions),
      }
    },
  }
}

function certificate(
  signer: KeyObject,
  issuer: Buffer,
  subject: Buffer,
  publicKey: KeyObject,
  validFrom: number,
  validUntil: number,
  extensions: readonly Buffer[],
): string {
  const serial = randomBytes(8)
  serial[0] = 0x01
  const body = sequence(
    der(0xa0, der(0x02, Buffer.of(2))), // version 3
    der(0x02, serial),
    algorithm,
    issuer,
    sequence(time(validFrom), time(validUntil)),
    subject,
    publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(...extensions)),
  )
  return signed('CERTIFICATE', body, signer)
}

function signed(label: string, body: Buffer, signer: KeyObject): string {
  const signature = sign('sha256', body, signer)
  const whole = sequence(body, algorithm, der(0x03, Buffer.of(0), signature))
  const lines = whole.toString('base64').match(/.{1,64}/g)!
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`
}

function nameOf(commonName: string): Buffer {
  if (commonName === '') return sequence()
  return sequence(der(0x31, sequence(oid('2.5.4.3'), der(0x0c, Buffer.from(commonName)))))
}

function alternativeName(name: string): Buffer {
  if (name.startsWith('ip:')) return der(0x87, Buffer.from(name.slice(3).split('.').map(Number)))
  return der(0x82, Buffer.from(name, 'latin1'))
}

function extension(id: string, critical: boolean, value: Buffer): Buffer {
  return sequence(oid(id), ...(critical ? [der(0x01, Buffer.of(0xff))] : []), der(0x04, value))
}

function time(days: number): Buffer {
  const text = new Date(Date.now() + days * 86_400_000).toISOString().replaceAll(/[-:T]|\.\d+/g, '')
  return der(0x18, Buffer.from(text))
}

export function oid(text: string): Buffer {
  const [first, second, ...rest] = text.split('.').map(Number)
  const bytes = [first! * 40 + second!]
  for (let arc of rest) {
    const groups = [arc & 0x7f]
    for (arc = Math.floor(arc / 128); arc > 0; arc = Math.floor(arc / 128)) groups.unshift((arc & 0x7f) | 0x80)
    bytes.push(...groups)
  }
  return der(0x06, Buffer.from(bytes))
}

export function sequence(...items: readonly Buffer[]): Buffer {
  return der(0x30, ...items)
}

export function der(tag: number, ...contents: readonly Buffer[]): Buffer {
  const content = Buffer.concat(contents)
  const { length } = content
  if (length < 0x80) return Buffer.concat([Buffer.of(tag, length), content])
  if (length < 0x100) return Buffer.concat([Buffer.of(tag, 0x81, length), content])
  return Buffer.concat([Buffer.of(tag, 0x82, length >> 8, length & 0xff), content])
}
