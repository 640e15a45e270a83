/**
 * check: makes a multi depend on a znode's version or, with −1, on its existence. Needs READ.
 * With `read`, it depends on what a transaction has read: the data, the list of children, or that it is missing.
 * It compares zxids then, because a znode that was deleted and recreated can have the same versions.
 * Outside a multi it is refused: it has no result, and in ZooKeeper it corrupted the order (ZOOKEEPER-2623).
 */

import type { CheckRequest } from '../../../model/messages/request.ts'
import { DONE } from '../../../model/messages/response.ts'
import type { CheckTxn, ErrorTxn } from '../../../model/messages/txn.ts'
import { Permission } from '../../../model/tree/acl.ts'
import { validatePath } from '../../../model/tree/path.ts'
import { sameZxid } from '../../../model/zxid.ts'
import { type AppliedOperation, errorTxn, type PrepareContext } from '../operation.ts'
import { versionMatches } from './write-checks.ts'

export const check: AppliedOperation<CheckRequest, CheckTxn> = {
  kind: 'write',
  needsSpace: false,
  prepare: () => errorTxn('UNIMPLEMENTED'),
  apply: () => DONE,
}

export function prepareCheckStep(request: CheckRequest, context: PrepareContext): CheckTxn | ErrorTxn {
  const { access, overlay, sessions, requester } = context
  const { path, version, read } = request
  if (!sessions.acceptsWritesOf(requester)) return errorTxn('SESSION_EXPIRED')
  if (validatePath(path) !== undefined) return errorTxn('BAD_ARGUMENTS')
  const node = overlay.state(path)
  if (read?.of === 'absence') return node === undefined ? { kind: 'check', path, version } : errorTxn('BAD_VERSION')
  if (node === undefined) return errorTxn(read === undefined ? 'NO_NODE' : 'BAD_VERSION')
  if (!access.permits(node.acl, requester.identities, Permission.READ)) return errorTxn('NO_AUTH')
  if (!versionMatches(version, node.version)) return errorTxn('BAD_VERSION')
  if (read !== undefined && !sameZxid(read.zxid, read.of === 'data' ? node.mzxid : node.pzxid))
    return errorTxn('BAD_VERSION')
  return { kind: 'check', path, version }
}
