/**
 * Answers a read from this peer's own replica. The answer's zxid is the replica's.
 * The watch is registered in the same step, so no change falls between the answer and the watch (W2).
 */
import type { ReadRequest } from '../../../model/messages/request.js'
import type { Answer, ReadContext, ReadOperation } from '../operation.js'
import { operations } from '../operations.js'

export type { ReadContext, Watches } from '../operation.js'

export function answerRead(request: ReadRequest, context: ReadContext): Answer {
  // As in preparation.ts: the table pairs each kind with its request.
  return (operations[request.kind] as ReadOperation<ReadRequest>).answer(request, context)
}
