/** getAcl: needs READ or ADMIN. Without ADMIN the password hashes of `digest` entries are masked. */

import type { GetAclRequest } from '../../../model/messages/request.ts'
import { errorResponse } from '../../../model/messages/response.ts'
import { Permission } from '../../../model/tree/acl.ts'
import { NO_NODE, type ReadOperation } from '../operation.ts'

export const getAcl: ReadOperation<GetAclRequest> = {
  kind: 'read',
  answer({ path }, { replica: { tree }, access, identities }) {
    const znode = tree.get(path)
    if (znode === undefined) return NO_NODE
    if (!access.permits(znode.acl, identities, Permission.READ | Permission.ADMIN)) return errorResponse('NO_AUTH')
    return { kind: 'acl', acl: access.masked(znode.acl, identities), stat: tree.statOf(path, znode) }
  },
}
