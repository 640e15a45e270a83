/**
 * Client (leaf) certificates in a trust store, where ZooKeeper's guide puts them. Java trusts each one directly.
 * OpenSSL trusts only self-signed ones, and only the first of each subject, so it would reject a renewed one.
 * The handshake has proved that the client has the key.
 */
import { X509Certificate } from 'node:crypto'
import type { TlsSettings } from './tls-settings.js'

const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2'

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
