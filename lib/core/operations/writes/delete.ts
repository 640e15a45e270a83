/**
 * delete: needs DELETE on the parent. The parent is looked up first, so NO_AUTH comes before the znode's own NO_NODE.
 * System znodes are refused by path. ZooKeeper: PrepRequestProcessor, OpCode.delete.
 */

import type { DeleteRequest } from '../../../model/messages/request.ts'
import { DONE, type StepResponse } from '../../../model/messages/response.ts'
import type { DeleteTxn, ErrorTxn } from '../../../model/messages/txn.ts'
import { Permission } from '../../../model/tree/acl.ts'
import { parentOf } from '../../../model/tree/path.ts'
import { isSystemPath } from '../../tree/stored-znode.ts'
import { type AppliedOperation, type ApplyContext, errorTxn, NO_NODE, type PrepareContext } from '../operation.ts'
import { versionMatches } from './write-checks.ts'

export const deleteOperation: AppliedOperation<DeleteRequest, DeleteTxn> = {
  kind: 'write',
  needsSpace: false,
  prepare: prepareDelete,
  apply: applyDelete,
}

export function prepareDelete(request: DeleteRequest, context: PrepareContext): DeleteTxn | ErrorTxn {
  const { access, overlay, sessions, requester, zxid } = context
  const { path } = request
  if (!sessions.acceptsWritesOf(requester)) return errorTxn('SESSION_EXPIRED')
  if (!path.includes('/') || path.includes('\0') || isSystemPath(path)) return errorTxn('BAD_ARGUMENTS')
  const parent = overlay.state(parentOf(path))
  if (parent === undefined) return errorTxn('NO_NODE')
  if (!access.permits(parent.acl, requester.identities, Permission.DELETE)) return errorTxn('NO_AUTH')
  const node = overlay.state(path)
  if (node === undefined) return errorTxn('NO_NODE')
  if (!versionMatches(request.version, node.version)) return errorTxn('BAD_VERSION')
  if (node.childCount > 0) return errorTxn('NOT_EMPTY')
  overlay.deleted(path, zxid)
  return { kind: 'delete', path, replaces: node.mzxid }
}

export function applyDelete({ path }: DeleteTxn, { replica, zxid, changes }: ApplyContext): StepResponse {
  const znode = replica.tree.delete(path, zxid)
  if (znode === undefined) return NO_NODE
  changes.push({ type: 'deleted', path, acl: znode.acl })
  return DONE
}
