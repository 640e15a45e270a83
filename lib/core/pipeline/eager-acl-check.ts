/**
 * The option `eagerAclCheck`: a peer refuses writes that its own replica's ACLs forbid, and does not forward them.
 * - The leader still checks every request that passes.
 * - The replica may lag, so a client that has just been granted access may be refused.
 * - Only single create, delete, setData and setAcl are checked, as in ZooKeeper: no multi, container or TTL znode.
 * - A request that cannot be checked passes.
 * ZooKeeper: ZooKeeperServer.authWriteRequest.
 */

import type { Request } from '../../model/messages/request.ts'
import { type Acl, type Identities, Permission } from '../../model/tree/acl.ts'
import { parentOf } from '../../model/tree/path.ts'
import type { Access } from '../tree/access.ts'
import type { DataTree } from '../tree/data-tree.ts'
import { isSystemPath } from '../tree/stored-znode.ts'

export function refusedEagerly(
  request: Request,
  identities: Identities,
  tree: Pick<DataTree, 'get'>,
  access: Access,
): 'NO_AUTH' | 'INVALID_ACL' | undefined {
  const required = requiredAccess(request)
  if (required === undefined) return undefined
  if (required.acl !== undefined && access.resolve(required.acl, identities) === undefined) return 'INVALID_ACL'
  const znode = tree.get(required.path)
  if (znode === undefined || access.permits(znode.acl, identities, required.permission)) return undefined
  return 'NO_AUTH'
}

/** The permission that a request needs on a znode, and the ACL that it wants to store. */
interface RequiredAccess {
  readonly path: string
  readonly permission: number
  readonly acl?: Acl
}

function requiredAccess(request: Request): RequiredAccess | undefined {
  switch (request.kind) {
    case 'create': {
      const path = request.lifetime === undefined ? parentIfAny(request.path) : undefined
      return path === undefined ? undefined : { path, permission: Permission.CREATE, acl: request.acl }
    }
    case 'delete': {
      const path = parentIfAny(request.path)
      return path === undefined ? undefined : { path, permission: Permission.DELETE }
    }
    case 'setData':
      return { path: request.path, permission: Permission.WRITE }
    case 'setAcl':
      return { path: request.path, permission: Permission.ADMIN, acl: request.acl }
    default:
      return undefined
  }
}

function parentIfAny(path: string): string | undefined {
  return path.includes('/') && !path.includes('\0') && !isSystemPath(path) ? parentOf(path) : undefined
}
