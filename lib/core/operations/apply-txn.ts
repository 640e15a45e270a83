/**
 * Applies one committed proposal to this replica.
 * - Applying is deterministic: it uses only the txn, never a clock, randomness or the order of a map (Z26).
 * - Applying never fails. A txn that does not fit the tree (a replay over a newer state) is a no-op.
 * - Counters never go back (Z27).
 */

import type { SessionId } from '../../model/ids.ts'
import type { WriteRequest } from '../../model/messages/request.ts'
import { errorResponse, type Response } from '../../model/messages/response.ts'
import type { Proposal, Txn } from '../../model/messages/txn.ts'
import type { TreeChange } from '../../model/messages/watch-event.ts'
import type { Replica } from '../replica.ts'
import type { AppliedOperation, ApplyContext } from './operation.ts'
import { operations } from './operations.ts'

export interface Applied {
  readonly response: Response
  /** In the order in which they happened. */
  readonly changes: readonly TreeChange[]
  readonly closedSession: SessionId | undefined
}

export function applyTxn(replica: Replica, { txn, zxid, time }: Proposal): Applied {
  const changes: TreeChange[] = []
  const response = applyAny(txn, { replica, zxid, time, changes })
  replica.applied(zxid, time)
  return { response, changes, closedSession: txn.kind === 'closeSession' ? txn.session : undefined }
}

function applyAny(txn: Txn, context: ApplyContext): Response {
  if (txn.kind === 'error') return errorResponse(txn.code)
  // As in preparation.ts: the table pairs each kind with its txn.
  return (operations[txn.kind] as AppliedOperation<WriteRequest, Txn>).apply(txn, context)
}
