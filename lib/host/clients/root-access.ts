/**
 * Decides whether a client may do what concerns the whole peer, such as taking all of its data. No ACL of a znode
 * covers that. The client needs every permission on the root, as in ZooKeeper. One permission was not enough
 * (CVE-2025-58457).
 *
 * - Each attempt is audited once, granted or not.
 */

import type { Access } from '../../core/tree/access.js'
import { type Acl, type Identities, Permission } from '../../model/tree/acl.js'
import type { Authenticator } from '../../platform/auth/authenticator.js'
import type { Audit } from './audit.js'

export interface RootAccessPorts {
  readonly authenticator: Pick<Authenticator, 'authenticate'>
  readonly access: Pick<Access, 'permits'>
  readonly audit: Pick<Audit, 'administered'>
  readonly rootAcl: () => Acl
}

/** The credentials of a client without a session, and its address. */
export interface Proof {
  readonly scheme: string
  /** The verifier zeroes these bytes. */
  readonly auth: Uint8Array
  readonly address: string
}

const PERMISSIONS = [Permission.READ, Permission.WRITE, Permission.CREATE, Permission.DELETE, Permission.ADMIN]

export function permitsAll(access: Pick<Access, 'permits'>, acl: Acl, identities: Identities): boolean {
  return PERMISSIONS.every(permission => access.permits(acl, identities, permission))
}

export class RootAccess {
  readonly #ports: RootAccessPorts

  constructor(ports: RootAccessPorts) {
    this.#ports = ports
  }

  /** @returns the reason of a refusal; undefined if the client may */
  refusal(operation: string, { scheme, auth, address }: Proof): 'AUTH_FAILED' | 'NO_AUTH' | undefined {
    return this.refusalOf(operation, this.#ports.authenticator.authenticate(scheme, auth, { address }) ?? [], address)
  }

  /** The same for a client whose identities are proved. */
  refusalOf(
    operation: string,
    identities: Identities,
    address: string | undefined,
  ): 'AUTH_FAILED' | 'NO_AUTH' | undefined {
    const { access, audit, rootAcl } = this.#ports
    const may = permitsAll(access, rootAcl(), identities)
    const refusal = identities.length === 0 ? 'AUTH_FAILED' : may ? undefined : 'NO_AUTH'
    audit.administered(operation, refusal ?? 'OK', identities, address)
    return refusal
  }
}
