/**
 * create, for every kind of znode.
 * - The checks run in ZooKeeper's order. The first that fails decides the error.
 * - The sequence number comes from the pending state, so pipelined creates get consecutive numbers (C11).
 * - The answer has the final path and the new znode's Stat.
 * ZooKeeper: PrepRequestProcessor.pRequest2TxnCreate, DataTree.createNode.
 */

import type { ReplyCode } from '../../../model/errors.ts'
import type { SessionId } from '../../../model/ids.ts'
import { MEMBERS_PATH } from '../../../model/members/member-list.ts'
import type { CreateRequest } from '../../../model/messages/request.ts'
import { errorResponse, type StepResponse } from '../../../model/messages/response.ts'
import type { CreateTxn, ErrorTxn } from '../../../model/messages/txn.ts'
import { Permission } from '../../../model/tree/acl.ts'
import { parentOf, sequenceSuffix, validatePath } from '../../../model/tree/path.ts'
import { CONTAINER_SENTINEL, isTtl, type Owner, sessionOf, ttlSentinel } from '../../../model/tree/znode.ts'
import {
  type AppliedOperation,
  type ApplyContext,
  errorTxn,
  type PreparationLimits,
  type PrepareContext,
} from '../operation.ts'
import { exceedsQuota, growsTooMuch } from './write-checks.ts'

const BELOW_MEMBERS = `${MEMBERS_PATH}/`

export const create: AppliedOperation<CreateRequest, CreateTxn> = {
  kind: 'write',
  needsSpace: true,
  prepare: prepareCreate,
  apply: applyCreate,
}

export function prepareCreate(request: CreateRequest, context: PrepareContext): CreateTxn | ErrorTxn {
  const { access, overlay, sessions, requester, limits, zxid } = context
  const { data, mode } = request
  const invalid = lifetimeError(request, limits)
  if (invalid !== undefined) return errorTxn(invalid)
  if (!sessions.acceptsWritesOf(requester)) return errorTxn('SESSION_EXPIRED')
  if (mode.ephemeral && requester.local) return errorTxn('EPHEMERAL_ON_LOCAL_SESSION')
  if (data !== null && data.length > limits.dataBytesMax) return errorTxn('BAD_ARGUMENTS')
  if (!request.path.includes('/') || request.path.includes('\0')) return errorTxn('BAD_ARGUMENTS')
  const acl = access.resolve(request.acl, requester.identities)
  if (acl === undefined || growsTooMuch(request.acl, acl, limits)) return errorTxn('INVALID_ACL')
  const parent = overlay.state(parentOf(request.path))
  if (parent === undefined) return errorTxn('NO_NODE')
  if (!access.permits(parent.acl, requester.identities, Permission.CREATE)) return errorTxn('NO_AUTH')
  const path = mode.sequential ? request.path + sequenceSuffix(parent.cversion) : request.path
  if (validatePath(path) !== undefined || path === MEMBERS_PATH) return errorTxn('BAD_ARGUMENTS')
  if (path.startsWith(BELOW_MEMBERS)) return errorTxn('BAD_ARGUMENTS')
  if (overlay.state(path) !== undefined) return errorTxn('NODE_EXISTS')
  if (sessionOf(parent.owner) !== undefined) return errorTxn('NO_CHILDREN_FOR_EPHEMERALS')
  const owner = ownerFor(request, requester.session)
  const dataLength = data?.length ?? 0
  if (exceedsQuota(path, 1, dataLength, context)) return errorTxn('QUOTA_EXCEEDED')
  const parentCversion = (parent.cversion + 1) | 0
  overlay.created(path, { acl, owner, dataLength }, parentCversion, zxid)
  return { kind: 'create', path, data, acl, owner, parentCversion }
}

/** Checked before the session, the path and the tree: a TTL mode needs a TTL, and no other mode may have one. */
function lifetimeError({ mode, lifetime }: CreateRequest, limits: PreparationLimits): ReplyCode | undefined {
  if (mode.unknown) return 'BAD_ARGUMENTS'
  const hasTtl = lifetime?.kind === 'ttl'
  if (mode.ttl === undefined) return hasTtl ? 'BAD_ARGUMENTS' : undefined
  if (!limits.extendedTypesEnabled) return 'UNIMPLEMENTED'
  return hasTtl && isTtl(lifetime.ttlMs) ? undefined : 'BAD_ARGUMENTS'
}

function ownerFor({ mode, lifetime }: CreateRequest, session: SessionId): Owner | undefined {
  if (lifetime?.kind === 'container') return CONTAINER_SENTINEL
  if (lifetime?.kind === 'ttl') return ttlSentinel(lifetime.ttlMs)
  return mode.ephemeral ? session : undefined
}

export function applyCreate(txn: CreateTxn, { replica: { tree }, zxid, time, changes }: ApplyContext): StepResponse {
  const { path } = txn
  const znode = tree.create(path, txn, txn.parentCversion, zxid, time)
  if (znode === undefined) return errorResponse(tree.has(path) ? 'NODE_EXISTS' : 'NO_NODE')
  changes.push({ type: 'created', path, acl: znode.acl })
  return { kind: 'created', path, stat: tree.statOf(path, znode) }
}
