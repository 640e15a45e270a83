/**
 * setAcl: the expected version is compared with `aversion`. Only the ACL and `aversion` change: no zxid, no watch
 * event.
 * A bad ACL is refused before a missing znode. ZooKeeper: PrepRequestProcessor, OpCode.setACL.
 */

import { MEMBERS_PATH } from '../../../model/members/member-list.ts'
import type { SetAclRequest } from '../../../model/messages/request.ts'
import type { StepResponse } from '../../../model/messages/response.ts'
import type { ErrorTxn, SetAclTxn } from '../../../model/messages/txn.ts'
import { Permission } from '../../../model/tree/acl.ts'
import { validatePath } from '../../../model/tree/path.ts'
import { type AppliedOperation, type ApplyContext, errorTxn, NO_NODE, type PrepareContext } from '../operation.ts'
import { growsTooMuch, nextVersion, versionMatches } from './write-checks.ts'

export const setAcl: AppliedOperation<SetAclRequest, SetAclTxn> = {
  kind: 'write',
  needsSpace: true,
  prepare: prepareSetAcl,
  apply: applySetAcl,
}

function prepareSetAcl(request: SetAclRequest, context: PrepareContext): SetAclTxn | ErrorTxn {
  const { access, overlay, sessions, requester, limits, zxid } = context
  const { path } = request
  if (!sessions.acceptsWritesOf(requester)) return errorTxn('SESSION_EXPIRED')
  if (validatePath(path) !== undefined || path === MEMBERS_PATH) return errorTxn('BAD_ARGUMENTS')
  const acl = access.resolve(request.acl, requester.identities)
  if (acl === undefined || growsTooMuch(request.acl, acl, limits)) return errorTxn('INVALID_ACL')
  const node = overlay.state(path)
  if (node === undefined) return errorTxn('NO_NODE')
  if (!access.permits(node.acl, requester.identities, Permission.ADMIN)) return errorTxn('NO_AUTH')
  if (!versionMatches(request.version, node.aversion)) return errorTxn('BAD_VERSION')
  const version = nextVersion(node.aversion)
  overlay.aclSet(path, acl, version, zxid)
  return { kind: 'setAcl', path, acl, version }
}

function applySetAcl(txn: SetAclTxn, { replica: { tree }, zxid }: ApplyContext): StepResponse {
  const { path } = txn
  const znode = tree.setAcl(path, txn.acl, txn.version, zxid)
  return znode === undefined ? NO_NODE : { kind: 'stat', stat: tree.statOf(path, znode) }
}
