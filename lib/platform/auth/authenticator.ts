/**
 * All authentication schemes of one peer. An unknown scheme refuses the client, and so does a scheme that throws.
 *
 * - The exception of a scheme is dropped, since it may hold a secret.
 * - The bytes that a client sent are zeroed before the answer is given (etcd CVE-2021-28235).
 */
import type { Identities } from '../../model/tree/acl.js'
import type { AuthScheme, ConnectionInfo } from './auth-scheme.js'
import { digestScheme } from './digest-scheme.js'
import { ipScheme } from './ip.js'
import { saslScheme } from './sasl.js'
import { x509Scheme } from './x509.js'

export class Authenticator {
  readonly #schemes: ReadonlyMap<string, AuthScheme>

  constructor(schemes: Iterable<AuthScheme>) {
    this.#schemes = new Map([...schemes].map(scheme => [scheme.name, scheme]))
  }

  /** Undefined refuses the client. */
  authenticate(scheme: string, auth: Uint8Array, connection: ConnectionInfo): Identities | undefined {
    try {
      return this.#schemes.get(scheme)?.authenticate(auth, connection)
    } catch {
      return undefined
    } finally {
      auth.fill(0)
    }
  }
}

/** The schemes that every peer has. The arguments are those of digest.ts. */
export function standardSchemes(superDigest?: string, digestAlgorithm?: string): readonly AuthScheme[] {
  return [digestScheme(superDigest, digestAlgorithm), ipScheme, x509Scheme, saslScheme]
}
