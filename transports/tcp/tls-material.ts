/**
 * Checks `tls.cert` and `tls.ca` before they are used, and reports what cannot work.
 *
 * - A `tls.ca` without a certificate is an error, because no peer would be trusted.
 * - A certificate that other peers will refuse (expired, of one usage only, without its intermediate) is a warning.
 */
import { X509Certificate } from 'node:crypto'
import { textOf } from '../../lib/platform/text-file.ts'
import type { TlsOptions } from './tcp-options.ts'

const BLOCK = /-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----[^-]+-----END (?:X509 |TRUSTED )?CERTIFICATE-----/g
/** Object identifiers of extended key usages. */
const USAGES = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const

/** @example 'tls.ca holds no certificate: it is in DER; convert it to PEM (openssl x509 -inform DER)' */
export function caError({ ca }: TlsOptions): string | undefined {
  const text = pemText(ca)
  // OpenSSL reads no certificate if more text follows its last line without a line end.
  if (/-----END [A-Z0-9 ]+-----[^\r\n]*-----BEGIN/.test(text))
    return 'tls.ca has two certificates on one line: put a line end between them'
  if (certificatesIn(text).length > 0) return undefined
  return `tls.ca holds no certificate: ${causeOf(ca, text)}`
}

function causeOf(ca: string | Uint8Array, text: string): string {
  if (isDer(ca)) return 'it seems to be in DER; convert it to PEM (openssl x509 -inform DER)'
  if (text.trim() === '') return 'it is empty'
  if (text.includes('PRIVATE KEY-----')) return 'it is a private key'
  if (text.includes('-----BEGIN')) return 'its content cannot be read'
  return text.includes('\n') ? 'it is not PEM' : 'it is not PEM; give the content of the file, not its name'
}

/** Why other peers will refuse the certificate. @param now milliseconds since 1970 */
export function warningsAboutCertificate({ cert, ca }: TlsOptions, now: number): readonly string[] {
  const [own, ...others] = certificatesIn(pemText(cert))
  if (own === undefined) return []
  const warnings: string[] = []
  const warn = (what: string) => warnings.push(`tls.cert ${nameOf(own.subject)} ${what}: other peers refuse it`)
  if (Date.parse(own.validTo) < now) warn(`has expired on ${own.validTo}`)
  if (Date.parse(own.validFrom) > now) warn(`is not valid before ${own.validFrom}`)
  // Undefined without the extension: then every usage is allowed.
  const usages: readonly string[] | undefined = own.keyUsage
  for (const [usage, id] of Object.entries(USAGES))
    if (usages !== undefined && !usages.includes(id)) warn(`lacks the key usage for ${usage} authentication`)
  const missing = missingIssuer(own, others, certificatesIn(pemText(ca)))
  if (missing !== undefined) warn(`needs its issuer ${nameOf(missing)}, which is neither in tls.cert nor in tls.ca`)
  return warnings
}

function missingIssuer(
  own: X509Certificate,
  sent: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): string | undefined {
  let last = own
  // At most one step for each certificate, because issuers may form a cycle.
  for (let step = 0; step <= sent.length; step++) {
    const isIssuer = (each: X509Certificate) => last.checkIssued(each)
    if (authorities.some(each => each.fingerprint256 === last.fingerprint256 || isIssuer(each))) return undefined
    const next = sent.find(isIssuer)
    if (next === undefined) return last.issuer
    last = next
  }
  return last.issuer
}

function certificatesIn(text: string): readonly X509Certificate[] {
  return (text.match(BLOCK) ?? []).flatMap(block => {
    try {
      return [new X509Certificate(block)]
    } catch {
      return []
    }
  })
}

/** Puts the attributes of a name on one line. Node.js has one on each line. */
function nameOf(name: string | undefined): string {
  return `(${(name ?? '').split('\n').join(', ')})`
}

/** @throws EncodingError, but not for DER, which saving it as UTF-8 would not help */
export function pemText(pem: string | Uint8Array): string {
  if (typeof pem === 'string') return pem
  return isDer(pem) ? Buffer.from(pem).toString('latin1') : textOf(pem)
}

function isDer(material: string | Uint8Array): boolean {
  return typeof material !== 'string' && material[0] === 0x30
}
