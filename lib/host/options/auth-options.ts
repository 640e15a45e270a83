/**
 * The options of Peer.open for authentication and ACLs. All peers of an ensemble should have the same.
 * The leader checks all writes by its own options, and each peer checks the reads of its clients.
 */

import { Access } from '../../core/tree/access.ts'
import { isText } from '../../model/messages/request-check.ts'
import type { WithDefaults } from '../../model/option-types.ts'
import { RESERVED_SCHEMES } from '../../model/tree/acl.ts'
import { currentContext } from '../../platform/async-context.ts'
import type { AuthScheme } from '../../platform/auth/auth-scheme.ts'
import { standardSchemes } from '../../platform/auth/authenticator.ts'
import { DIGEST_ALGORITHM, isDigestAlgorithm } from '../../platform/auth/digest.ts'
import { aFunction, type Checks, must, trueOrFalse } from '../../platform/option-checks.ts'
import type { AuditListener } from '../clients/audit.ts'

/** The options of `Peer.open` for authentication, ACLs and the audit trail. */
export interface AuthOptions {
  /**
   * `user:BASE64(SHA1("user:password"))` of an operator. A client that authenticates as that user passes every ACL.
   * @default none
   */
  readonly superDigest?: string | undefined
  /**
   * The hash of the scheme `digest`, by its name in node:crypto. It must be the same on all peers, and never change
   * (DigestAuthenticationProvider.digestAlg).
   * @default 'sha1'
   */
  readonly digestAlgorithm?: string | undefined
  /** Schemes in addition to `digest`, `ip`, `x509` and `sasl`; the same on all peers. @default none */
  readonly authSchemes?: readonly AuthScheme[] | undefined
  /** Clients of the client port must authenticate by one of these schemes first. @default none */
  readonly enforceAuthSchemes?: readonly string[] | undefined
  /** Stores ACLs and does not enforce them. @default false */
  readonly skipAcl?: boolean | undefined
  /**
   * Receives audit events: start and stop, authentications, denials, session ends. Each peer reports its own decisions.
   * @default none
   */
  readonly audit?: AuditListener | undefined
}

export interface ResolvedAuthOptions extends WithDefaults<Omit<AuthOptions, 'superDigest' | 'audit'>> {
  readonly superDigest: string | undefined
  readonly audit: AuditListener | undefined
}

const parts = ['authenticate', 'acceptsId', 'matches', 'userName']

export const authChecks: Checks<AuthOptions> = {
  superDigest: must(
    value => typeof value === 'string' && /^[^:\0]*:[A-Za-z0-9+/]{27,}={0,2}$/.test(value),
    'user:BASE64(SHA1("user:password"))',
  ),
  digestAlgorithm: must(isDigestAlgorithm, "a hash such as 'sha256'"),
  authSchemes: value => {
    if (!Array.isArray(value)) return 'must be an array of schemes'
    const names = new Set([...RESERVED_SCHEMES, ...standardSchemes().map(({ name }) => name)])
    // An application may replace the standard `sasl` scheme.
    names.delete('sasl')
    for (const scheme of value as readonly (Partial<AuthScheme> | null | undefined)[]) {
      const name = scheme?.name
      if (!isText(name) || name === '') return 'must have schemes with a name'
      if (names.has(name)) return `has the scheme ${name} twice, or redefines a built-in scheme`
      names.add(name)
      const missing = parts.filter(part => typeof (scheme as Record<string, unknown>)[part] !== 'function')
      if (missing.length > 0 || typeof scheme?.authenticates !== 'boolean')
        return `has the scheme ${name} without ${[...missing, 'authenticates'].join(', ')}`
    }
    return undefined
  },
  enforceAuthSchemes: must(
    value => Array.isArray(value) && value.every(name => isText(name) && name !== ''),
    "an array of names, such as ['digest']",
  ),
  audit: aFunction('an event'),
  skipAcl: trueOrFalse,
}

export function resolveAuthOptions(options: AuthOptions): ResolvedAuthOptions {
  const { authSchemes = [], enforceAuthSchemes = [], skipAcl = false, audit } = options
  const { superDigest, digestAlgorithm = DIGEST_ALGORITHM } = options
  return {
    superDigest,
    digestAlgorithm,
    authSchemes: [...authSchemes],
    enforceAuthSchemes: [...enforceAuthSchemes],
    skipAcl,
    audit,
  }
}

export function schemesOf({ superDigest, digestAlgorithm, authSchemes }: ResolvedAuthOptions): readonly AuthScheme[] {
  return [...standardSchemes(superDigest, digestAlgorithm), ...authSchemes.map(bindScheme)]
}

/** A peer checks the requests of many callers in one step, which has the context of the first. */
function bindScheme(scheme: AuthScheme): AuthScheme {
  const inContext = currentContext()
  return new Proxy({} as AuthScheme, {
    get(_, name) {
      const member: unknown = Reflect.get(scheme, name)
      return typeof member === 'function' ? (...args: unknown[]) => inContext(() => member.apply(scheme, args)) : member
    },
  })
}

export function accessOf(options: ResolvedAuthOptions): Access {
  return new Access(schemesOf(options), options)
}
