/**
 * Authorizes operations on the whole peer, such as exporting all of its data, which no znode's ACL covers. As in
 * ZooKeeper, the client needs every permission on the root (CVE-2025-58457). Each attempt is audited once.
 */

import type { Access } from '../../core/tree/access.ts'
import { type Acl, type Identities, Permission } from '../../model/tree/acl.ts'
import type { Authenticator } from '../../platform/auth/authenticator.ts'
import type { Audit } from './audit.ts'

interface RootAccessDependencies {
  readonly authenticator: Pick<Authenticator, 'authenticate'>
  readonly access: Pick<Access, 'permits'>
  readonly audit: Pick<Audit, 'administered'>
  readonly rootAcl: () => Acl
}

/** The credentials of a client without a session, and its address. */
export interface Credentials {
  readonly scheme: string
  /** The verifier zeroes these bytes. */
  readonly auth: Uint8Array
  readonly address: string
}

/** Undefined if the client is authorized. */
type Refusal = 'AUTH_FAILED' | 'NO_AUTH' | undefined

const PERMISSIONS = [Permission.READ, Permission.WRITE, Permission.CREATE, Permission.DELETE, Permission.ADMIN]

export function permitsAll(access: Pick<Access, 'permits'>, acl: Acl, identities: Identities): boolean {
  return PERMISSIONS.every(permission => access.permits(acl, identities, permission))
}

export class RootAccess {
  readonly #dependencies: RootAccessDependencies

  constructor(dependencies: RootAccessDependencies) {
    this.#dependencies = dependencies
  }

  refusal(operation: string, { scheme, auth, address }: Credentials): Refusal {
    const identities = this.#dependencies.authenticator.authenticate(scheme, auth, { address }) ?? []
    return this.refusalOf(operation, identities, address)
  }

  /** The same for a client that is already authenticated. */
  refusalOf(operation: string, identities: Identities, address: string | undefined): Refusal {
    const { access, audit, rootAcl } = this.#dependencies
    const permitted = permitsAll(access, rootAcl(), identities)
    const refusal = identities.length === 0 ? 'AUTH_FAILED' : permitted ? undefined : 'NO_AUTH'
    audit.administered(operation, refusal ?? 'OK', identities, address)
    return refusal
  }
}
