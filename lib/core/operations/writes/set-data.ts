/**
 * setData: replaces the data if the version matches. Equal bytes are a change too: version, mzxid and watches.
 * ZooKeeper: PrepRequestProcessor, OpCode.setData; DataTree.setData.
 */

import { MEMBERS_PATH } from '../../../model/members/member-list.ts'
import type { SetDataRequest } from '../../../model/messages/request.ts'
import type { StepResponse } from '../../../model/messages/response.ts'
import type { ErrorTxn, SetDataTxn } from '../../../model/messages/txn.ts'
import { Permission } from '../../../model/tree/acl.ts'
import { validatePath } from '../../../model/tree/path.ts'
import { type AppliedOperation, type ApplyContext, errorTxn, NO_NODE, type PrepareContext } from '../operation.ts'
import { exceedsQuota, nextVersion, versionMatches } from './write-checks.ts'

export const setData: AppliedOperation<SetDataRequest, SetDataTxn> = {
  kind: 'write',
  needsSpace: true,
  prepare: prepareSetData,
  apply: applySetData,
}

export function prepareSetData(request: SetDataRequest, context: PrepareContext): SetDataTxn | ErrorTxn {
  const { access, overlay, sessions, requester, limits, zxid } = context
  const { path, data } = request
  if (!sessions.acceptsWritesOf(requester)) return errorTxn('SESSION_EXPIRED')
  if (data !== null && data.length > limits.dataBytesMax) return errorTxn('BAD_ARGUMENTS')
  if (validatePath(path) !== undefined || path === MEMBERS_PATH) return errorTxn('BAD_ARGUMENTS')
  const node = overlay.state(path)
  if (node === undefined) return errorTxn('NO_NODE')
  if (!access.permits(node.acl, requester.identities, Permission.WRITE)) return errorTxn('NO_AUTH')
  const dataLength = data?.length ?? 0
  if (exceedsQuota(path, 0, dataLength - node.dataLength, context)) return errorTxn('QUOTA_EXCEEDED')
  if (!versionMatches(request.version, node.version)) return errorTxn('BAD_VERSION')
  const version = nextVersion(node.version)
  overlay.dataSet(path, dataLength, version, zxid)
  return { kind: 'setData', path, data, version, replaces: node.mzxid }
}

export function applySetData(txn: SetDataTxn, { replica: { tree }, zxid, time, changes }: ApplyContext): StepResponse {
  const { path } = txn
  const znode = tree.setData(path, txn.data, txn.version, zxid, time)
  if (znode === undefined) return NO_NODE
  changes.push({ type: 'dataChanged', path, acl: znode.acl })
  return { kind: 'stat', stat: tree.statOf(path, znode) }
}
