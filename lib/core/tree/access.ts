/**
 * Decides whether a client's identities permit an action on a znode. auth/ has verified the identities; they arrive
 * with each request.
 * - An ACL belongs to its znode alone: nothing is inherited.
 * - CREATE and DELETE are checked on the parent.
 * - `world`, `auth` and `super` are defined here. The other schemes are passed in (model/tree/acl.ts).
 * ZooKeeper: ZooKeeperServer.checkACL, PrepRequestProcessor.fixupACL.
 */
import {
  type Acl,
  type AclEntry,
  type Identities,
  type Identity,
  type IdScheme,
  OPEN_ACL_UNSAFE,
  Permission,
} from '../../model/tree/acl.ts'

export class Access {
  readonly #schemes: ReadonlyMap<string, IdScheme>
  readonly #skipAcl: boolean

  /** @param options.skipAcl permits everything to every client; ACLs are still stored. */
  constructor(schemes: Iterable<IdScheme>, options: { readonly skipAcl?: boolean } = {}) {
    this.#schemes = new Map([...schemes].map(scheme => [scheme.name, scheme]))
    this.#skipAcl = options.skipAcl ?? false
  }

  /** True if any bit of `wanted` is granted. An empty ACL grants everything, and so does the scheme `super`. */
  permits(acl: Acl, identities: Identities, wanted: number): boolean {
    if (this.#skipAcl || acl.length === 0) return true
    if (acl === OPEN_ACL_UNSAFE && (wanted & Permission.ALL) !== 0) return true
    for (const identity of identities) if (identity.scheme === 'super') return true
    for (const entry of acl) {
      if ((entry.perms & wanted) !== 0 && this.#grants(entry, identities)) return true
    }
    return false
  }

  /**
   * The ACL to store for one that a client gave. Duplicates are removed; the first stays. Then each `auth` entry
   * becomes the client's own identities, even if the ACL names them too.
   * Undefined for an ACL that cannot be stored: INVALID_ACL.
   */
  resolve(acl: Acl, identities: Identities): Acl | undefined {
    const first = acl[0]
    if (first === undefined) return undefined
    if (acl.length === 1 && first.scheme === 'world') return first.id === 'anyone' ? acl : undefined
    const different = new Map(acl.map(entry => [`${entry.perms} ${entry.scheme} ${entry.id}`, entry]))
    const resolved: AclEntry[] = []
    for (const entry of different.values()) {
      const entries = this.#resolveEntry(entry, identities)
      if (entries.length === 0) return undefined
      resolved.push(...entries)
    }
    return resolved
  }

  /** Hides the password hashes of `digest` entries from a client without ADMIN. */
  masked(acl: Acl, identities: Identities): Acl {
    if (this.permits(acl, identities, Permission.ADMIN)) return acl
    return acl.map(entry => {
      if (entry.scheme !== 'digest') return entry
      const colon = entry.id.indexOf(':')
      return colon < 0 ? entry : { ...entry, id: `${entry.id.slice(0, colon)}:x` }
    })
  }

  /** The name to show for this identity; empty for a scheme that this peer does not know. */
  userName({ scheme, id }: Identity): string {
    return this.#schemes.get(scheme)?.userName(id) ?? ''
  }

  #grants(entry: AclEntry, identities: Identities): boolean {
    if (entry.scheme === 'world') return entry.id === 'anyone'
    const scheme = this.#schemes.get(entry.scheme)
    if (scheme === undefined) return false
    return identities.some(identity => identity.scheme === entry.scheme && scheme.matches(entry.id, identity.id))
  }

  /** Empty if the entry cannot be stored. */
  #resolveEntry(entry: AclEntry, identities: Identities): readonly AclEntry[] {
    if (entry.scheme === 'world') return entry.id === 'anyone' ? [entry] : []
    if (entry.scheme === 'auth') {
      return identities
        .filter(identity => this.#schemes.get(identity.scheme)?.authenticates)
        .map(({ scheme, id }) => ({ perms: entry.perms, scheme, id }))
    }
    return this.#schemes.get(entry.scheme)?.acceptsId(entry.id) ? [entry] : []
  }
}
