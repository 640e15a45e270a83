/**
 * reconfig: changes the members, one change at a time (Z28). The checks run in ZooKeeper's order.
 * ZooKeeper: PrepRequestProcessor, OpCode.reconfig.
 */

import { changedMembers, memberChangeErrors } from '../../../model/members/changed-members.js'
import type { ReconfigRequest } from '../../../model/messages/request.js'
import type { ErrorTxn, ReconfigTxn } from '../../../model/messages/txn.js'
import { Permission } from '../../../model/tree/acl.js'
import { sameZxid } from '../../../model/zxid.js'
import { CONFIG_PATH } from '../../tree/digest.js'
import { type AppliedOperation, errorTxn, type PrepareContext } from '../operation.js'
import { applyList, beginChange } from './list-txn.js'

export const reconfig: AppliedOperation<ReconfigRequest, ReconfigTxn> = {
  kind: 'write',
  // A member with a full disk can still be replaced.
  needsSpace: false,
  prepare: prepareReconfig,
  apply: applyList,
}

function prepareReconfig({ change }: ReconfigRequest, context: PrepareContext): ReconfigTxn | ErrorTxn {
  const { access, overlay, sessions, requester } = context
  const leader = context.limits.members
  if (leader === undefined) return errorTxn('RECONFIG_DISABLED')
  if (!sessions.acceptsWritesOf(requester)) return errorTxn('SESSION_EXPIRED')
  if (change === undefined) return errorTxn('UNIMPLEMENTED')
  if (leader.isChanging) return errorTxn('RECONFIG_IN_PROGRESS')
  if (change.version !== undefined && !sameZxid(change.version, leader.list.version)) return errorTxn('BAD_VERSION')
  if (change.malformed !== undefined) return errorTxn(change.malformed)
  if (memberChangeErrors(leader.list.members, change).length > 0) return errorTxn('BAD_ARGUMENTS')
  const members = changedMembers(leader.list.members, change)
  const isAlone = members.filter(({ role }) => role === 'participant').length < 2
  if (isAlone && context.limits.standaloneEnabled && change.source !== undefined) return errorTxn('BAD_ARGUMENTS')
  if (!leader.hasQuorumOf(members)) return errorTxn('NEW_CONFIG_NO_QUORUM')
  const { acl } = overlay.state(CONFIG_PATH)!
  if (!access.permits(acl, requester.identities, Permission.WRITE)) return errorTxn('NO_AUTH')
  if (!leader.mayLog(members)) return errorTxn('UNIMPLEMENTED')
  return beginChange(leader, members, context)
}
