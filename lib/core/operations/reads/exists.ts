/**
 * exists: answers the Stat or NO_NODE. Both set the watch; on a missing znode it reports the creation.
 * Needs READ on the znode itself (ZOOKEEPER-2590). A refused request sets no watch.
 */

import type { ExistsRequest } from '../../../model/messages/request.ts'
import { errorResponse } from '../../../model/messages/response.ts'
import { Permission } from '../../../model/tree/acl.ts'
import { NO_NODE, type ReadOperation } from '../operation.ts'

export const exists: ReadOperation<ExistsRequest> = {
  kind: 'read',
  answer({ path, watch }, { replica: { tree }, access, identities, watches }) {
    if (path.includes('\0')) return errorResponse('BAD_ARGUMENTS')
    const znode = tree.get(path)
    if (znode === undefined) {
      if (watch) watches.watchExist(path)
      return NO_NODE
    }
    if (!access.permits(znode.acl, identities, Permission.READ)) return errorResponse('NO_AUTH')
    if (watch) watches.watchData(path)
    return { kind: 'stat', stat: tree.statOf(path, znode) }
  },
}
