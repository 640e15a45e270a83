/**
 * The server's side of SASL DIGEST-MD5, for one connection: a challenge, then the check of the response.
 *
 * - An unknown user and a wrong password take the same steps and get the same refusal.
 * - A client is the user whose password it proves. It cannot act as another one (`authzid`), as in ZooKeeper.
 * Source: RFC 2831, section 2.1.
 */
import {
  asHashed,
  authFailed,
  DIGEST_URI,
  inUtf8,
  proofsOf,
  quoted,
  REALM,
  readDirectives,
  writeDirectives,
} from './digest-md5.js'
import { sameText } from './same-text.js'

export class DigestMd5Server {
  readonly #passwords: ReadonlyMap<string, string>
  readonly #nonce: string

  /**
   * @param passwords by user name
   * @param random at least 16 unpredictable bytes, new for each connection
   */
  constructor(passwords: ReadonlyMap<string, string>, random: Uint8Array) {
    this.#passwords = passwords
    this.#nonce = Buffer.from(random).toString('base64')
  }

  get challenge(): Uint8Array {
    return writeDirectives({
      realm: quoted(REALM),
      nonce: quoted(this.#nonce),
      charset: 'utf-8',
      algorithm: 'md5-sess',
    })
  }

  /**
   * The user whose password the response proves, and the server's own proof.
   * @throws AUTH_FAILED
   */
  verify(response: Uint8Array): { readonly user: string; readonly proof: Uint8Array } {
    const given = readDirectives(response)
    const required = (name: string): string => {
      const value = given.get(name)
      if (value === undefined) throw authFailed(`the response has no ${name}`)
      return value
    }
    const [nonce, cnonce, uri] = [required('nonce'), required('cnonce'), required('digest-uri')]
    if (nonce !== this.#nonce) throw authFailed('the response belongs to another challenge')
    if (uri.toLowerCase() !== DIGEST_URI) throw authFailed(`the client must name the service and host ${DIGEST_URI}`)
    if ((given.get('qop') ?? 'auth') !== 'auth') throw authFailed('only qop=auth is offered; use TLS for encryption')
    const user = textOf(required('username'))
    const password = this.#passwords.get(user)
    const exchange = { realm: given.get('realm') ?? '', nonce, cnonce, uri, authzid: given.get('authzid') }
    // Python's pure-sasl hashes UTF-8 even where the RFC requires ISO 8859-1.
    const proofs = [asHashed, inUtf8]
      .map(encoded => proofsOf({ ...exchange, username: encoded(user), password: encoded(password ?? '') }))
      .find(({ client }) => sameText(client, required('response')))
    if (proofs === undefined || password === undefined) throw authFailed('the user name or the password is wrong')
    return { user, proof: writeDirectives({ rspauth: proofs.server }) }
  }
}

/** Detects UTF-8 or ISO 8859-1 from the bytes, since not every client that sends UTF-8 declares it. */
function textOf(binary: string): string {
  const text = Buffer.from(binary, 'latin1').toString()
  return inUtf8(text) === binary ? text : binary
}
