/**
 * Every operation by the kind of its request. The type is exhaustive: a new kind does not compile until it is listed.
 * The pipeline routes requests by `isRead`.
 */
import type { MultiStep, ReadRequest, Request, RequestKind, WriteRequest } from '../../model/messages/request.ts'
import type { StepTxn, Txn } from '../../model/messages/txn.ts'
import type {
  Answer,
  AppliedOperation,
  BarrierOperation,
  ReadContext,
  ReadOperation,
  WriteOperation,
} from './operation.ts'
import { addWatch } from './reads/add-watch.ts'
import { authenticated } from './reads/authenticated.ts'
import { checkWatches } from './reads/check-watches.ts'
import { countDescendants } from './reads/count-descendants.ts'
import { exists } from './reads/exists.ts'
import { getAcl } from './reads/get-acl.ts'
import { getChildren } from './reads/get-children.ts'
import { getData } from './reads/get-data.ts'
import { getEphemerals } from './reads/get-ephemerals.ts'
import { multiRead } from './reads/multi-read.ts'
import { ping } from './reads/ping.ts'
import { removeWatches } from './reads/remove-watches.ts'
import { setWatches } from './reads/set-watches.ts'
import { sync } from './reads/sync.ts'
import { whoAmI } from './reads/who-am-i.ts'
import { check } from './writes/check.ts'
import { closeSession } from './writes/close-session.ts'
import { create } from './writes/create.ts'
import { createSession } from './writes/create-session.ts'
import { deleteOperation } from './writes/delete.ts'
import { invalid } from './writes/invalid.ts'
import { multi } from './writes/multi.ts'
import { reap } from './writes/reap.ts'
import { reconfig } from './writes/reconfig.ts'
import { setAcl } from './writes/set-acl.ts'
import { setData } from './writes/set-data.ts'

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
