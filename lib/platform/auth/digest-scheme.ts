/**
 * The scheme `digest` of a peer: proves and compares the ids that digest.ts makes.
 *
 * - No client is refused. Another password gives another identity.
 * - Clients without ADMIN see masked ids. Events and logs show `userName` only, which stops at the colon.
 * Source: ZooKeeper, DigestAuthenticationProvider.
 */
import { type AuthScheme, withSuper } from './auth-scheme.js'
import { DIGEST_ALGORITHM, digestOf } from './digest.js'
import { sameText } from './same-text.js'

/**
 * @param superDigest `user:BASE64(SHA1("user:password"))` of the operator, who bypasses every ACL. @default none
 * @param algorithm the name of the hash in node:crypto
 */
export function digestScheme(superDigest?: string, algorithm = DIGEST_ALGORITHM): AuthScheme {
  return {
    name: 'digest',
    authenticates: true,
    acceptsId: isDigestId,
    matches: sameText,
    userName: identity => identity.slice(0, Math.max(identity.indexOf(':'), 0)),
    authenticate(auth) {
      const id = digestOf(Buffer.from(auth.buffer, auth.byteOffset, auth.byteLength).toString('utf8'), algorithm)
      return withSuper({ scheme: 'digest', id }, superDigest !== undefined && sameText(id, superDigest))
    },
  }
}

/** Whether the id has two parts. Empty parts at the end do not count, as in Java's `split`. */
function isDigestId(id: string): boolean {
  const parts = id.split(':')
  while (parts.at(-1) === '') parts.pop()
  return parts.length === 2
}
