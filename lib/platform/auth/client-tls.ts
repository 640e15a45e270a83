/** The options `clientPort.tls` and `clientPort.sasl`. All are plain data. ZooKeeper's names are in brackets. */
import type { WithDefaults } from '../../model/option-types.ts'
import { secretTextOf } from '../text-file.ts'

/** Text, bytes, or a file. A file is read again when it changes. */
export type TlsSource = string | Uint8Array | { readonly file: string }

/** The TLS material, which can be replaced while the peer runs. */
export interface Certificates {
  /** The private key, in PEM. */
  readonly key?: TlsSource | undefined
  /** Its certificate and the intermediate ones, in PEM. */
  readonly cert?: TlsSource | undefined
  /** In place of `key` and `cert`: a store with both, in PKCS#12 or PEM (ssl.keyStore.location). */
  readonly pfx?: TlsSource | undefined
  /** The password of `key` or `pfx` (ssl.keyStore.password). */
  readonly passphrase?: TlsSource | undefined
  /** The authorities that sign the certificates of clients, in PEM or PKCS#12 (ssl.trustStore.location). */
  readonly ca?: TlsSource | undefined
  /** The password of `ca` (ssl.trustStore.password). */
  readonly caPassphrase?: TlsSource | undefined
  /** Revocation lists, in PEM. If there is one, each authority in a client's chain needs one. */
  readonly crl?: TlsSource | undefined
}

export const CERTIFICATE_OPTIONS = ['key', 'cert', 'pfx', 'passphrase', 'ca', 'caPassphrase', 'crl'] as const
export const TLS_FILE_BYTES_MAX = 16 * 1024 * 1024
export const TLS_VERSIONS = ['TLSv1.2', 'TLSv1.3'] as const
export const CLIENT_AUTH_MODES = ['need', 'want', 'none'] as const

/**
 * The option `clientPort.tls`.
 *
 * - PEM may have keys, also encrypted ones, and certificates in any order. PKCS#12 may use AES and PBMAC1, or 3DES.
 *   For JKS, JCEKS and RC2, the error has the command that converts the file.
 * - Of several keys in a store, the first one with a certificate is used. Opening a changed PKCS#12 file blocks the
 *   peer's thread, for about half a second with the defaults of an older keytool.
 * - Only `ca` is trusted. It may hold roots, intermediate authorities, and the clients' own certificates.
 * - The subject `/C=DE/O=Shop, Inc./CN=billing` is `CN=billing,O=Shop\, Inc.,C=DE` in an ACL. An e-mail address appears
 *   in hexadecimal, after `1.2.840.113549.1.9.1=#`. An empty subject gives no identity.
 * - There is no renegotiation, resumption or OCSP. The log names refused clients with the reason, once a minute.
 *
 * @example { key: { file: 'server.key' }, cert: { file: 'server.crt' }, ca: { file: 'ca.crt' } }
 */
export interface ClientTlsOptions extends Certificates {
  /** A port for TLS beside `clientPort.port`, which then stays plain (secureClientPort). @default none */
  readonly port?: number | undefined
  /** The interface of that port (secureClientPortAddress). @default clientPort.host */
  readonly host?: string | undefined
  /** `clientPort.port` takes both plain and TLS connections (client.portUnification). @default false */
  readonly portUnification?: boolean | undefined
  /** Whether clients must, may or cannot show a certificate (ssl.clientAuth). @default 'need' with `ca`, else 'none' */
  readonly clientAuth?: (typeof CLIENT_AUTH_MODES)[number] | undefined
  /** A client with this subject passes every ACL (X509AuthenticationProvider.superUser). @default none */
  readonly superUser?: string | undefined
  /** The oldest version that is accepted. @default 'TLSv1.2' */
  readonly minVersion?: (typeof TLS_VERSIONS)[number] | undefined
  /** The newest version that is accepted. @default 'TLSv1.3' */
  readonly maxVersion?: (typeof TLS_VERSIONS)[number] | undefined
  /** Cipher suites, as in node:tls. @default those of Node.js */
  readonly ciphers?: string | undefined
  /** How often the files are checked for changes; 0 for never. @default 1000 */
  readonly reloadMs?: number | undefined
}

export type ResolvedClientTls = ClientTlsOptions &
  WithDefaults<Pick<ClientTlsOptions, 'portUnification' | 'clientAuth' | 'minVersion' | 'maxVersion' | 'reloadMs'>>

/**
 * The option `clientPort.sasl`.
 *
 * @example { users: { billing: process.env.BILLING_PASSWORD } }
 */
export interface ClientSaslOptions {
  /** Passwords by user name, for DIGEST-MD5. A client that proves one has the identity `sasl:NAME`. */
  readonly users: Readonly<Record<string, string>> | ReadonlyMap<string, string>
  /** Users that bypass every ACL (superUser). @default none */
  readonly superUsers?: readonly string[] | undefined
}

export interface ResolvedClientSasl {
  readonly users: ReadonlyMap<string, string>
  readonly superUsers: readonly string[]
}

export function fileOf(source: TlsSource | undefined): string | undefined {
  return typeof source === 'object' && 'file' in source ? source.file : undefined
}

/** Editors add a byte order mark and a line break. */
export function passwordInFile(content: Buffer): string {
  return secretTextOf(content).replace(/[\r\n]+$/, '')
}
