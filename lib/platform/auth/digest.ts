/**
 * The ids of the scheme `digest`. A client sends `user:password`, and its identity is
 * `user:BASE64(SHA1("user:password"))`. The format is ZooKeeper's, so its ACLs can be imported.
 *
 * The hash is unsalted and fast, so a reader of an ACL can guess passwords. It stays because every client supports it.
 */
import { createHash, getHashes } from 'node:crypto'

/** The default of ZooKeeper. */
export const DIGEST_ALGORITHM = 'sha1'

/**
 * The id of a user in an ACL.
 *
 * @example acl: [{ perms: Permission.ALL, scheme: 'digest', id: digestOf('alice:secret') }]
 * @param userAndPassword the name ends at the first colon; the password may have more of them.
 * @param algorithm the peers' `digestAlgorithm`. @default 'sha1'
 */
export function digestOf(userAndPassword: string, algorithm = DIGEST_ALGORITHM): string {
  const [user] = userAndPassword.split(':', 1)
  return `${user}:${createHash(algorithm).update(userAndPassword, 'utf8').digest('base64')}`
}

export function isDigestAlgorithm(name: unknown): boolean {
  return typeof name === 'string' && getHashes().includes(name)
}

/** Compares in a time that depends only on the lengths, since the texts may be hashes of passwords. */
export function sameText(a: string, b: string): boolean {
  let difference = a.length ^ b.length
  for (let at = 0; at < a.length; at++) difference |= a.charCodeAt(at) ^ b.charCodeAt(at % Math.max(b.length, 1))
  return difference === 0
}
