/**
 * Reads the zoo.cfg keys for client SASL and other providers as `clientPort.sasl` and `ensembleNames`.
 * Source: ServerCnxnFactory, SaslServerCallbackHandler.
 */

import { ZooKeeperError } from '../../model/errors.ts'
import type { ClientSaslOptions } from '../../platform/auth/client-tls.ts'
import type { CfgValues } from './cfg-values.ts'
import { inFile } from './properties.ts'

export const JAAS_FILE = 'java.security.auth.login.config'
const STANDARD_PROVIDER = /^org\.apache\.zookeeper\.server\.auth\.(SASL|X509|IP|Digest|Ensemble)AuthenticationProvider$/

/** Undefined without a JAAS file. @throws BAD_OPTIONS if that cannot be read */
export function readClientSasl(values: CfgValues, textIn: (file: string) => string): ClientSaslOptions | undefined {
  const file = values.text(JAAS_FILE)
  checkProviders(values, file !== undefined)
  if (file === undefined) return undefined
  const section = values.text('sasl.serverconfig') ?? 'Server'
  const text = textIn(file)
  const users = inFile(file, () => readJaasUsers(text, section))
  if (users.size === 0)
    values.errors.push(`${file} has no user_NAME="password" in a section ${section}; only DIGEST-MD5 is supported`)
  const superPassword = values.text('SASLAuthenticationProvider.superPassword')
  if (superPassword !== undefined && users.has('super')) users.set('super', superPassword)
  if (values.flag('allowSaslFailedClients') === true)
    values.warnings.push('allowSaslFailedClients: a client that fails SASL is always disconnected')
  const superUsers = [values.text('superUser') ?? '', ...numbered(values, 'superUser').map(([, user]) => user)]
  return { users, superUsers: superUsers.filter(user => user !== '') }
}

/** Either line enables the scheme, since a flag of the JVM may have set the other. */
export function readEnsembleNames(values: CfgValues): readonly string[] | undefined {
  const hasProvider = numbered(values, 'authProvider').some(
    ([, name]) => STANDARD_PROVIDER.exec(name)?.[1] === 'Ensemble',
  )
  return values.list('ensembleAuthName') ?? (hasProvider ? [] : undefined)
}

/** Every peer has the standard schemes, so their lines are not needed. */
function checkProviders(values: CfgValues, hasUsers: boolean): void {
  for (const [key, provider] of numbered(values, 'authProvider')) {
    const scheme = STANDARD_PROVIDER.exec(provider)?.[1]
    if (scheme === undefined) values.warnings.push(`authProvider.${key}: has no meaning here, ignored`)
    else if (scheme === 'SASL' && !hasUsers)
      values.warnings.push(`authProvider.${key}: SASL has no users; name the JAAS file by a line ${JAAS_FILE}=FILE`)
  }
}

function numbered(values: CfgValues, prefix: string): (readonly [string, string])[] {
  return [...values.of(prefix), ...values.of(`zookeeper.${prefix}`)]
}

const USER = 'user_'
const LENGTH_MAX = 1024 * 1024
const FLAGS = ['required', 'requisite', 'sufficient', 'optional']
const escapes = new Map(Object.entries({ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }))

/**
 * Passwords by user name, from a JAAS file: the options `user_NAME="password"` of all login modules in one section.
 *
 *     Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="secret"; };
 *
 * Empty without that section. An error names the line and never its content, which may be a password.
 * Source: javax.security.auth.login.Configuration; ZooKeeper, ServerCnxnFactory.
 * @throws BAD_OPTIONS
 */
export function readJaasUsers(text: string, section: string): Map<string, string> {
  if (text.length > LENGTH_MAX) throw new ZooKeeperError('BAD_OPTIONS', `it has more than ${LENGTH_MAX} characters`)
  const tokens = new Tokens(text)
  const users = new Map<string, string>()
  while (!tokens.isOver) {
    const isWanted = tokens.word('the name of a section') === section
    tokens.expect('{')
    while (!tokens.takes('}'))
      for (const [name, value] of moduleOptions(tokens)) {
        if (!isWanted || !name.startsWith(USER)) continue
        // Java would substitute a system property. Its name must not become the password.
        if (value.includes('${')) throw tokens.error('a password without a system property')
        users.set(name.slice(USER.length), value)
      }
    tokens.expect(';')
  }
  return users
}

function* moduleOptions(tokens: Tokens): Generator<readonly [name: string, value: string]> {
  tokens.word("a login module or '}'")
  const flag = `one of ${FLAGS.join(', ')}`
  if (!FLAGS.includes(tokens.word(flag).toLowerCase())) throw tokens.error(flag)
  while (!tokens.takes(';')) {
    const name = tokens.word("an option or ';'")
    tokens.expect('=')
    yield [name, tokens.word('a value')]
  }
}

class Tokens {
  readonly #text: string
  #at = 0

  constructor(text: string) {
    this.#text = text
  }

  get isOver(): boolean {
    this.#skipBlanks()
    return this.#at === this.#text.length
  }

  takes(sign: string): boolean {
    this.#skipBlanks()
    if (this.#text[this.#at] !== sign) return false
    this.#at += 1
    return true
  }

  expect(sign: string): void {
    if (!this.takes(sign)) throw this.error(`'${sign}'`)
  }

  /** Reads a bare word, or a quoted one with Java's escapes. */
  word(expected: string): string {
    this.#skipBlanks()
    const found = this.#match(/"(?:[^"\\\n]|\\.)*"|[^\s{};="'/#]+/y)
    if (found === undefined) throw this.error(expected)
    if (!found.startsWith('"')) return found
    return found
      .slice(1, -1)
      .replaceAll(/\\(?:([0-3][0-7]{2}|[0-7]{1,2})|(.))/g, (_, octal: string | undefined, sign: string) =>
        octal === undefined ? (escapes.get(sign) ?? sign) : String.fromCharCode(Number.parseInt(octal, 8)),
      )
  }

  error(expected: string): ZooKeeperError {
    const line = this.#text.slice(0, this.#at).split('\n').length
    return new ZooKeeperError('BAD_OPTIONS', `line ${line}: expected ${expected}`)
  }

  /** Skips white space and comments. */
  #skipBlanks(): void {
    while (this.#match(/\s+|\/\/[^\r\n]*|\/\*.*?\*\//sy) !== undefined);
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at
    const found = pattern.exec(this.#text)?.[0]
    this.#at += found?.length ?? 0
    return found
  }
}
