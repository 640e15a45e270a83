/**
 * The client's side of SASL DIGEST-MD5, for one connection. It does no I/O, and its randomness is passed in.
 *
 * 1. The client sends an empty token and gets the challenge.
 * 2. It sends `respond(challenge)` and gets the server's proof.
 * 3. `verify(proof)` shows that the server knows the password too.
 * Source: RFC 2831, section 2.1.
 */
import {
  asHashed,
  authFailed,
  DIGEST_URI,
  inUtf8,
  NONCE_COUNT,
  proofsOf,
  quoted,
  REALM,
  readDirectives,
  writeDirectives,
} from './digest-md5.js'
import { sameText } from './same-text.js'

export interface SaslCredentials {
  readonly username: string
  readonly password: string
}

export class DigestMd5Client {
  readonly #credentials: SaslCredentials
  readonly #cnonce: string
  #expected: string | undefined

  /** @param random at least 16 unpredictable bytes, new for each connection */
  constructor(credentials: SaslCredentials, random: Uint8Array) {
    this.#credentials = credentials
    this.#cnonce = Buffer.from(random).toString('base64')
  }

  /** @throws AUTH_FAILED if the server does not offer DIGEST-MD5 */
  respond(challenge: Uint8Array | null): Uint8Array {
    if (challenge === null || challenge.length === 0) throw authFailed('the server is not configured for DIGEST-MD5')
    const offered = readDirectives(challenge)
    const nonce = offered.get('nonce')
    if (nonce === undefined || offered.get('algorithm') !== 'md5-sess')
      throw authFailed("the server's challenge is not a DIGEST-MD5 challenge")
    if (!(offered.get('qop') ?? 'auth').split(',').some(qop => qop.trim() === 'auth'))
      throw authFailed('the server does not offer qop=auth')
    const { username, password } = this.#credentials
    const [realm, cnonce] = [offered.get('realm') ?? REALM, this.#cnonce]
    const hashed = { username: asHashed(username), password: asHashed(password) }
    const proofs = proofsOf({ ...hashed, realm, nonce, cnonce, uri: DIGEST_URI })
    this.#expected = proofs.server
    const isUtf8 = offered.has('charset')
    return writeDirectives({
      ...(isUtf8 && { charset: 'utf-8' }),
      username: quoted(isUtf8 ? inUtf8(username) : hashed.username),
      realm: quoted(realm),
      nonce: quoted(nonce),
      nc: NONCE_COUNT,
      cnonce: quoted(cnonce),
      'digest-uri': quoted(DIGEST_URI),
      response: proofs.client,
      qop: 'auth',
    })
  }

  /** @throws AUTH_FAILED if the server has refused the password, or does not know it */
  verify(proof: Uint8Array | null): void {
    if (proof === null) throw authFailed('the server has refused the user name or the password')
    const given = readDirectives(proof).get('rspauth') ?? ''
    if (this.#expected === undefined || !sameText(this.#expected, given))
      throw authFailed('the server has not proved that it knows the password')
  }
}
