/**
 * setWatches: registers a client's watches again after a reconnect, and sends the missed events ahead of the reply.
 * It never fails. An event is sent only if the client may read the znode there now, or if there is none (W7; ZooKeeper
 * since 3.9.6).
 */

import type { SetWatchesRequest } from '../../../model/messages/request.ts'
import { DONE } from '../../../model/messages/response.ts'
import { Permission } from '../../../model/tree/acl.ts'
import type { ReadOperation } from '../operation.ts'

export const setWatches: ReadOperation<SetWatchesRequest> = {
  kind: 'read',
  answer(request, { replica: { tree }, watches, access, identities }) {
    const mayRead = (path: string) => {
      const znode = tree.get(path)
      return znode === undefined || access.permits(znode.acl, identities, Permission.READ)
    }
    watches.restore(request, path => tree.get(path), mayRead)
    return DONE
  },
}
