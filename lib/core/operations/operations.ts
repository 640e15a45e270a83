/**
 * Every operation by the kind of its request. The type is exhaustive: a new kind does not compile until it is listed.
 * The pipeline routes requests by `isRead`.
 */
import type { MultiStep, ReadRequest, Request, RequestKind, WriteRequest } from '../../model/messages/request.js'
import type { StepTxn, Txn } from '../../model/messages/txn.js'
import type {
  Answer,
  AppliedOperation,
  BarrierOperation,
  ReadContext,
  ReadOperation,
  WriteOperation,
} from './operation.js'
import { addWatch } from './reads/add-watch.js'
import { authenticated } from './reads/authenticated.js'
import { checkWatches } from './reads/check-watches.js'
import { countDescendants } from './reads/count-descendants.js'
import { exists } from './reads/exists.js'
import { getAcl } from './reads/get-acl.js'
import { getChildren } from './reads/get-children.js'
import { getData } from './reads/get-data.js'
import { getEphemerals } from './reads/get-ephemerals.js'
import { multiRead } from './reads/multi-read.js'
import { ping } from './reads/ping.js'
import { removeWatches } from './reads/remove-watches.js'
import { setWatches } from './reads/set-watches.js'
import { sync } from './reads/sync.js'
import { whoAmI } from './reads/who-am-i.js'
import { check } from './writes/check.js'
import { closeSession } from './writes/close-session.js'
import { create } from './writes/create.js'
import { createSession } from './writes/create-session.js'
import { deleteOperation } from './writes/delete.js'
import { invalid } from './writes/invalid.js'
import { multi } from './writes/multi.js'
import { reap } from './writes/reap.js'
import { reconfig } from './writes/reconfig.js'
import { setAcl } from './writes/set-acl.js'
import { setData } from './writes/set-data.js'

type RequestOf<K extends RequestKind> = Extract<Request, { kind: K }>

type OperationOf<R extends Request> = R extends WriteRequest
  ? R['kind'] extends Txn['kind']
    ? AppliedOperation<R, Extract<Txn, { kind: R['kind'] }>>
    : WriteOperation<R>
  : R extends ReadRequest
    ? ReadOperation<R>
    : BarrierOperation

type Operations = { readonly [K in RequestKind]: OperationOf<RequestOf<K>> }

export const operations: Operations = {
  create,
  delete: deleteOperation,
  setData,
  setAcl,
  check,
  multi,
  createSession,
  closeSession,
  reap,
  reconfig,
  invalid,
  sync,
  exists,
  getData,
  getChildren,
  getAcl,
  getEphemerals,
  countDescendants,
  multiRead,
  whoAmI,
  addWatch,
  removeWatches,
  checkWatches,
  setWatches,
  ping,
  authenticated,
}

export function isRead(request: Request): request is ReadRequest {
  return operations[request.kind].kind === 'read'
}

/**
 * Answers a read from this peer's own replica, at the replica's zxid. The watch is registered in the same step, so no
 * change falls between the answer and the watch (W2).
 */
export function answerRead(request: ReadRequest, context: ReadContext): Answer {
  // As in preparation.ts: the table pairs each kind with its request.
  return (operations[request.kind] as ReadOperation<ReadRequest>).answer(request, context)
}

/**
 * Whether the request or its txn can grow the tree, and so is refused while disk space is low. Deletes and sessions
 * still work, so clients can release locks, connect and read.
 */
export function needsSpace(write: Request | Txn): boolean {
  if (write.kind === 'error') return false
  if (write.kind === 'multi') return write.steps.some(needsSpace) && !leavesNothing(write.steps)
  const operation = operations[write.kind]
  return operation.kind === 'write' && operation.needsSpace
}

const OF_TREE: ReadonlySet<Request['kind']> = new Set(['create', 'delete', 'setData', 'setAcl', 'check', 'multi'])

/** Whether the request is a client's write of znodes, and not one of a session or of the members. */
export function writesZnodes(request: Request): boolean {
  // A network client needs an empty multi to resume its session.
  return request.kind === 'multi' ? request.steps.length > 0 : OF_TREE.has(request.kind)
}

/** The steps write no data, and only to the znode that the last one deletes. So they cost as much as a few deletes. */
function leavesNothing(steps: readonly (MultiStep | StepTxn)[]): boolean {
  const last = steps.at(-1)
  if (last?.kind !== 'delete') return false
  return steps.every(step => {
    const isSequential = 'mode' in step && step.mode.sequential
    return 'path' in step && step.path === last.path && !isSequential && !('data' in step && step.data?.length)
  })
}
