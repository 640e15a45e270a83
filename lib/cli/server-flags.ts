/** The flags of every command that connects to a server. Each overrides an environment variable. */
import type { Flags } from './command.js'

export const DEFAULT_SERVER = '127.0.0.1:2181'
export const DEFAULT_TIMEOUT_MS = 10_000

const file = { value: 'FILE', kind: 'file' } as const
const milliseconds = { value: 'MS', range: [1, 3_600_000] } as const

export const connectionFlags = {
  server: { short: 's', value: 'LIST', help: `HOST:PORT,…[/CHROOT] or unix:SOCKET (${DEFAULT_SERVER})` },
  timeout: { ...milliseconds, help: `gives up when no server answers for this time (${DEFAULT_TIMEOUT_MS})` },
  'session-timeout': { ...milliseconds, help: 'the session timeout to request (10000)' },
  'read-only': { help: 'accepts a server that has no quorum' },
  tls: { help: 'connects by TLS; every --tls-… implies it' },
  'tls-ca': { ...file, help: 'trusts these certificates (PEM)' },
  'tls-cert': { ...file, help: "the client's certificate (PEM)" },
  'tls-key': { ...file, help: "the client's private key (PEM)" },
  'tls-pfx': { ...file, help: "the client's certificate and key (PKCS#12)" },
  'tls-passphrase': { value: 'TEXT', help: 'decrypts the key or the PKCS#12 file' },
  'tls-passphrase-file': { ...file, help: 'the same from a file, which ps does not show' },
  'tls-servername': { value: 'NAME', help: "the name in the server's certificate (its host)" },
  auth: { value: 'SCHEME:PROOF', repeats: true, help: 'adds an identity, like digest:alice:secret; may be repeated' },
  'auth-file': { ...file, help: 'the same from a file, one per line' },
  sasl: { value: 'USER:PASSWORD', help: 'logs in by SASL DIGEST-MD5' },
  'sasl-file': { ...file, help: 'the same from a file' },
} as const satisfies Flags

export const jsonFlag = { json: { help: 'prints results and errors as lines of JSON' } } as const

export const serverFlags = { ...jsonFlag, ...connectionFlags } as const

/** @example variableOf('tls-ca') // 'VIVARIUM_TLS_CA' */
export function variableOf(flag: string): string {
  return `VIVARIUM_${flag.toUpperCase().replaceAll('-', '_')}`
}
