import type { ReadRequest } from '../../../model/messages/request.js'
import type { Answer, ReadContext, ReadOperation } from '../operation.js'
import { operations } from '../operations.js'

export type { ReadContext, Watches } from '../operation.js'

export function answerRead(request: ReadRequest, context: ReadContext): Answer {
  // As in preparation.ts: the table pairs each kind with its request.
  return (operations[request.kind] as ReadOperation<ReadRequest>).answer(request, context)
}
