/**
 * The parts that both sides of SASL DIGEST-MD5 share: the token syntax, and the proofs of a password.
 *
 * - Only authentication (`qop=auth`), as in ZooKeeper. Later requests are neither signed nor encrypted.
 * - Values are binary strings, one character a byte, since the proofs are hashes of the bytes as they were sent.
 * Source: RFC 2831; ZooKeeper, SecurityUtils.
 */
import { createHash } from 'node:crypto'
import { ZooKeeperError } from '../../model/errors.js'

/** ZooKeeper uses this name for every server, in place of its host name. */
export const REALM = 'zk-sasl-md5'
export const DIGEST_URI = `zookeeper/${REALM}`
/** Each nonce is used once. */
export const NONCE_COUNT = '00000001'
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
export function asHashed(text: string): string {
  return /[\u0100-\uffff]/.test(text) ? inUtf8(text) : text
}

export function quoted(value: string): string {
  return `"${value.replaceAll(/["\\]/g, '\\$&')}"`
}

export function writeDirectives(directives: Readonly<Record<string, string>>): Uint8Array {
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
