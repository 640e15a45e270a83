/**
 * reap: the leader deletes an empty container or an expired TTL znode. It needs no session and no permission, and is
 * applied as a delete.
 * pipeline/leader/reaper.ts chose the znode from the applied state. The check is repeated here on the pending state:
 * a new child, new data or another znode at the same path prevents the delete.
 * ZooKeeper: PrepRequestProcessor, OpCode.deleteContainer.
 */

import type { ReapRequest } from '../../../model/messages/request.ts'
import type { DeleteTxn, ErrorTxn } from '../../../model/messages/txn.ts'
import { isSentinel } from '../../../model/tree/znode.ts'
import { sameZxid } from '../../../model/zxid.ts'
import { errorTxn, type PrepareContext, type WriteOperation } from '../operation.ts'

export const reap: WriteOperation<ReapRequest> = { kind: 'write', needsSpace: false, prepare: prepareReap }

function prepareReap({ path, mzxid }: ReapRequest, { overlay, zxid }: PrepareContext): DeleteTxn | ErrorTxn {
  const node = overlay.state(path)
  if (node === undefined) return errorTxn('NO_NODE')
  if (node.childCount > 0) return errorTxn('NOT_EMPTY')
  if (!isSentinel(node.owner) || !sameZxid(node.mzxid, mzxid)) return errorTxn('BAD_VERSION')
  overlay.deleted(path, zxid)
  return { kind: 'delete', path, replaces: node.mzxid }
}
