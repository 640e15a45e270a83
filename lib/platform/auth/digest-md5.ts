/**
 * SASL DIGEST-MD5: the token syntax, the proofs of a password, and the two sides of the exchange.
 *
 * - Only authentication (`qop=auth`), as in ZooKeeper. Later requests are neither signed nor encrypted.
 * - Values are binary strings, one character a byte, since the proofs are hashes of the bytes as they were sent.
 * Source: RFC 2831, section 2.1; ZooKeeper, SecurityUtils.
 */
import { createHash } from 'node:crypto'
import { ZooKeeperError } from '../../model/errors.ts'
import { sameText } from './digest.ts'

/** ZooKeeper uses this name for every server, in place of its host name. */
export const REALM = 'zk-sasl-md5'
export const DIGEST_URI = `zookeeper/${REALM}`
/** Each nonce is used once. */
const NONCE_COUNT = '00000001'
const TOKEN_BYTES_MAX = 4096

/** The inputs of the proofs, as binary strings. */
interface Exchange {
  readonly username: string
  readonly password: string
  readonly realm: string
  readonly nonce: string
  readonly cnonce: string
  readonly uri: string
  readonly authzid?: string | undefined
}

/** The client's `response` and the server's `rspauth`. */
export function proofsOf(exchange: Exchange): { readonly client: string; readonly server: string } {
  const { username, password, realm, nonce, cnonce, uri, authzid } = exchange
  const secret = md5(username, realm, password).digest('binary')
  const session = md5(secret, nonce, cnonce, ...(authzid === undefined ? [] : [authzid])).digest('hex')
  const proof = (method: string) =>
    md5(session, nonce, NONCE_COUNT, cnonce, 'auth', md5(method, uri).digest('hex')).digest('hex')
  return { client: proof('AUTHENTICATE'), server: proof('') }
}

function md5(...parts: readonly string[]) {
  return createHash('md5').update(parts.join(':'), 'latin1')
}

export function inUtf8(text: string): string {
  return Buffer.from(text).toString('latin1')
}

/** A name or password as it is hashed: in ISO 8859-1 if that has all its characters, else in UTF-8. */
function asHashed(text: string): string {
  return /[\u0100-\uffff]/.test(text) ? inUtf8(text) : text
}

function quoted(value: string): string {
  return `"${value.replaceAll(/["\\]/g, '\\$&')}"`
}

function writeDirectives(directives: Readonly<Record<string, string>>): Uint8Array {
  const pairs = Object.entries(directives).map(([name, value]) => `${name}=${value}`)
  return Buffer.from(pairs.join(','), 'latin1')
}

/**
 * The directives of a token, by their names in lower case. Of several realms, the first is used.
 * @example readDirectives(Buffer.from('realm="a",qop=auth')).get('realm') // 'a'
 * @throws AUTH_FAILED
 */
export function readDirectives(token: Uint8Array): ReadonlyMap<string, string> {
  if (token.length > TOKEN_BYTES_MAX) throw authFailed(`a token has more than ${TOKEN_BYTES_MAX} bytes`)
  const text = Buffer.from(token).toString('latin1')
  const directive = /[\s,]*(?:$|([\w-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s",]+))\s*(?:,|$))/sy
  const directives = new Map<string, string>()
  for (;;) {
    const found = directive.exec(text)
    if (found === null) throw authFailed('a token is not one of DIGEST-MD5, the only mechanism here')
    const name = found[1]?.toLowerCase()
    if (name === undefined) return directives
    if (!directives.has(name)) directives.set(name, found[3] ?? found[2]!.replaceAll(/\\(.)/gs, '$1'))
    else if (name !== 'realm') throw authFailed('a token has a directive twice')
  }
}

export function authFailed(reason: string): ZooKeeperError {
  return new ZooKeeperError('AUTH_FAILED', `SASL: ${reason}`)
}

/** ZooKeeper's FIPS mode is on by default, and disables the mechanism (ZOOKEEPER-4889, ZOOKEEPER-5043). */
export const NO_DIGEST_MD5 =
  'the server is not configured for DIGEST-MD5. It needs SASL users, and a recent ZooKeeper needs -Dzookeeper.fips-mode=false'

/** The option `sasl` of `connect`. */
export interface SaslCredentials {
  readonly username: string
  readonly password: string
}

/**
 * The client's side, for one connection. It does no I/O, and its randomness is passed in.
 *
 * 1. The client sends an empty token and gets the challenge.
 * 2. It sends `respond(challenge)` and gets the server's proof.
 * 3. `verify(proof)` shows that the server knows the password too.
 */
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
    if (challenge === null || challenge.length === 0) throw authFailed(NO_DIGEST_MD5)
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

/**
 * The server's side, for one connection: a challenge, then the check of the response.
 *
 * - An unknown user and a wrong password take the same steps and get the same refusal.
 * - A client is the user whose password it proves. It cannot act as another one (`authzid`), as in ZooKeeper.
 */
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
