/**
 * reconfig: changes the members, one change at a time (Z28). The checks run in ZooKeeper's order.
 * Every reconfig txn writes the znode with the member list. The first txn of a change also writes `/zookeeper/config`.
 * quorum/member-lists.ts explains the effect on quorums. ZooKeeper: PrepRequestProcessor, OpCode.reconfig.
 */

import { MAX_PEER_ID, type PeerId } from '../../../model/ids.ts'
import { changedMembers, memberChangeErrors } from '../../../model/members/changed-members.ts'
import { type Member, sameVoterSet, voterSetOf } from '../../../model/members/ensemble-config.ts'
import { bootstrapIdField, bootstrapIdOf } from '../../../model/members/lineage.ts'
import { bytesOfList, type DynamicConfig, MEMBERS_PATH } from '../../../model/members/member-list.ts'
import { configText } from '../../../model/members/server-lines.ts'
import type { ReconfigRequest } from '../../../model/messages/request.ts'
import { DONE, type Response } from '../../../model/messages/response.ts'
import type { ErrorTxn, ReconfigTxn } from '../../../model/messages/txn.ts'
import { Permission, READ_ACL_UNSAFE } from '../../../model/tree/acl.ts'
import { parentOf } from '../../../model/tree/path.ts'
import { sameZxid, ZERO, type Zxid } from '../../../model/zxid.ts'
import { CONFIG_PATH } from '../../tree/digest.ts'
import type { TreeOverlay } from '../../tree/tree-overlay.ts'
import {
  type AppliedOperation,
  type ApplyContext,
  errorTxn,
  type LeaderMembers,
  type PrepareContext,
} from '../operation.ts'
import { applyCreate } from './create.ts'
import { applySetData } from './set-data.ts'
import { nextVersion } from './write-checks.ts'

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
  return beginChange(leader, members, context)
}

const READ_ONLY = { acl: READ_ACL_UNSAFE, owner: undefined }
/** The version of `/zookeeper/config`, as in ZooKeeper. */
const CONFIG_VERSION = -1

interface ListContext {
  readonly overlay: TreeOverlay
  readonly zxid: Zxid
}

/** Begins a change: with a joint configuration if the voters change, otherwise with the final one. */
export function beginChange(leader: LeaderMembers, members: readonly Member[], context: ListContext): ReconfigTxn {
  const { list: before } = leader
  const added = members.filter(({ id }) => !before.members.some(each => each.id === id))
  const list: DynamicConfig = {
    version: context.zxid,
    members,
    ...(sameVoterSet(voterSetOf(before), voterSetOf({ members })) ? {} : { former: before.members }),
    lastId: added.map(({ id }) => id).reduce(laterId, before.lastId ?? before.members.at(-1)!.id),
    ...bootstrapIdField(bootstrapIdOf(before) ?? leader.newBootstrapId()),
  }
  context.overlay.dataSet(CONFIG_PATH, configData(list).length, CONFIG_VERSION, context.zxid)
  return listTxn(list, before.version, context)
}

/** Ids wrap around. A returning member must not move `lastId` back: the next ids belong to others that may return. */
function laterId(last: PeerId, id: PeerId): PeerId {
  return (id - last + MAX_PEER_ID) % MAX_PEER_ID <= MAX_PEER_ID / 2 ? id : last
}

/** Leaves the joint configuration, once that is committed. */
export function endChange({ former: _, ...list }: DynamicConfig, context: ListContext): ReconfigTxn {
  return listTxn(list, list.version, context)
}

export function endsChange({ list, follows }: ReconfigTxn): boolean {
  return sameZxid(list.version, follows)
}

export function configData(list: DynamicConfig): Uint8Array {
  return new TextEncoder().encode(configText(list))
}

function listTxn(list: DynamicConfig, follows: Zxid, { overlay, zxid }: ListContext): ReconfigTxn {
  const dataLength = bytesOfList(list).length
  const stored = overlay.state(MEMBERS_PATH)
  if (stored === undefined) {
    const { cversion } = overlay.state(parentOf(MEMBERS_PATH))!
    overlay.created(MEMBERS_PATH, { ...READ_ONLY, dataLength }, (cversion + 1) | 0, zxid)
  } else overlay.dataSet(MEMBERS_PATH, dataLength, nextVersion(stored.version), zxid)
  return { kind: 'reconfig', list, replaces: stored?.mzxid ?? ZERO, follows }
}

function applyList(txn: ReconfigTxn, context: ApplyContext): Response {
  const { tree } = context.replica
  const { list, replaces, follows } = txn
  const written = { path: MEMBERS_PATH, data: bytesOfList(list) }
  const stored = tree.get(MEMBERS_PATH)
  if (stored === undefined) {
    const parentCversion = (tree.get(parentOf(MEMBERS_PATH))!.cversion + 1) | 0
    applyCreate({ kind: 'create', ...written, ...READ_ONLY, parentCversion }, context)
  } else applySetData({ kind: 'setData', ...written, version: nextVersion(stored.version), replaces }, context)
  if (endsChange(txn)) return DONE
  const data = configData(list)
  applySetData({ kind: 'setData', path: CONFIG_PATH, data, version: CONFIG_VERSION, replaces: follows }, context)
  return { kind: 'data', data, stat: tree.stat(CONFIG_PATH)! }
}
