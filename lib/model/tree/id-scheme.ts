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
