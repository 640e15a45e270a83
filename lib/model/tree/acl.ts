/** Access control lists as values. core/tree/access.ts decides what they allow. */
export const Permission = { READ: 1, WRITE: 2, CREATE: 4, DELETE: 8, ADMIN: 16, ALL: 31 } as const

export interface AclEntry {
  readonly perms: number
  readonly scheme: string
  readonly id: string
}
export type Acl = readonly AclEntry[]

/** One identity of a client: it has one per authentication that it passed. Scheme `super` bypasses every ACL. */
export interface Identity {
  readonly scheme: string
  readonly id: string
}
export type Identities = readonly Identity[]
/** The most identities that one client can have, and the most UTF-8 bytes of their names together. */
export const IDENTITIES_MAX = 64
export const IDENTITY_BYTES_MAX = 16 * 1024

export const OPEN_ACL_UNSAFE: Acl = Object.freeze([
  Object.freeze({ perms: Permission.ALL, scheme: 'world', id: 'anyone' }),
])
export const READ_ACL_UNSAFE: Acl = Object.freeze([
  Object.freeze({ perms: Permission.READ, scheme: 'world', id: 'anyone' }),
])
export const CREATOR_ALL_ACL: Acl = Object.freeze([Object.freeze({ perms: Permission.ALL, scheme: 'auth', id: '' })])

/** An in-process client runs inside the application that owns the peer. It is trusted like `super`. */
export const TRUSTED: Identities = Object.freeze([Object.freeze({ scheme: 'super', id: '' })])

/** The identities of both lists, without duplicates. */
export function joinedIdentities(known: Identities, more: Identities): Identities {
  const all = [...known]
  for (const each of more) if (!all.some(({ scheme, id }) => scheme === each.scheme && id === each.id)) all.push(each)
  return all
}
