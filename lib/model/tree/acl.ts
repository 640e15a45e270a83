/** Access control lists, identities and schemes as values. core/tree/access.ts decides what an ACL allows. */

/** The permissions of an ACL entry. Add them to grant several, as in `Permission.READ + Permission.WRITE`. */
export const Permission = { READ: 1, WRITE: 2, CREATE: 4, DELETE: 8, ADMIN: 16, ALL: 31 } as const

/** The permissions of one identity. `perms` has the bits of `Permission`. */
export interface AclEntry {
  readonly perms: number
  readonly scheme: string
  readonly id: string
}
/** An access control list: the permissions of identities on one znode. */
export type Acl = readonly AclEntry[]

/** One identity of a client: it has one per authentication that it passed. Scheme `super` bypasses every ACL. */
export interface Identity {
  readonly scheme: string
  readonly id: string
}
/** The identities of one client. */
export type Identities = readonly Identity[]
/** The most identities that one client can have, and the most UTF-8 bytes of their names together. */
export const IDENTITIES_MAX = 64
export const IDENTITY_BYTES_MAX = 16 * 1024

/** All permissions for every client. */
export const OPEN_ACL_UNSAFE: Acl = Object.freeze([
  Object.freeze({ perms: Permission.ALL, scheme: 'world', id: 'anyone' }),
])
/** Whether an ACL equals `OPEN_ACL_UNSAFE`. That one is frozen, so it can stand in for a copy. */
export function isOpenAcl(acl: Acl): boolean {
  if (acl === OPEN_ACL_UNSAFE) return true
  const entry = acl[0]
  return acl.length === 1 && entry?.perms === Permission.ALL && entry.scheme === 'world' && entry.id === 'anyone'
}
/** Every client may read, and none may write. */
export const READ_ACL_UNSAFE: Acl = Object.freeze([
  Object.freeze({ perms: Permission.READ, scheme: 'world', id: 'anyone' }),
])
/** All permissions for the authenticated identities of the client that sets it. */
export const CREATOR_ALL_ACL: Acl = Object.freeze([Object.freeze({ perms: Permission.ALL, scheme: 'auth', id: '' })])

/** An in-process client runs inside the application that owns the peer. It is trusted like `super`. */
export const TRUSTED: Identities = Object.freeze([Object.freeze({ scheme: 'super', id: '' })])

/** The identities of both lists, without duplicates. */
export function joinedIdentities(known: Identities, more: Identities): Identities {
  const all = [...known]
  for (const each of more) if (!all.some(({ scheme, id }) => scheme === each.scheme && id === each.id)) all.push(each)
  return all
}

/**
 * The rules of one authentication scheme for ids in ACLs. platform/auth/auth-scheme.ts verifies credentials.
 *
 * The methods are pure: the same arguments give the same result at any time and on every peer.
 * The leader applies these rules to writes for all replicas, and each peer to the reads of its own clients.
 * So all peers of an ensemble must have the same schemes.
 * ZooKeeper: AuthenticationProvider.
 */
export interface IdScheme {
  /** The scheme's name in an ACL, such as `digest`. `world`, `auth` and `super` are reserved. */
  readonly name: string
  /** Whether an ACL may have this id. */
  acceptsId(id: string): boolean
  /** Whether `identity` matches an entry for `id`. Compare the whole identity (CVE-2023-44981). */
  matches(id: string, identity: string): boolean
  /** Whether an identity authenticates the client, so that `auth` entries expand to it. An IP address does not. */
  readonly authenticates: boolean
  /** The name to show in logs and to other clients: neither a secret nor the hash of one. */
  userName(identity: string): string
}

/** These names appear in ACLs or bypass them. No scheme implements them. */
export const RESERVED_SCHEMES: readonly string[] = ['world', 'auth', 'super']
