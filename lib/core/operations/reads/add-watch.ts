/** addWatch: registers a persistent watch on any path, existing or not. READ is checked when an event is delivered. */
import type { AddWatchRequest } from '../../../model/messages/request.js'
import { DONE, type Response } from '../../../model/messages/response.js'
import type { ReadContext, ReadOperation } from '../operation.js'

export const addWatch: ReadOperation<AddWatchRequest> = { kind: 'read', answer: answerAddWatch }

function answerAddWatch({ path, mode }: AddWatchRequest, { watches }: ReadContext): Response {
  watches.addPersistent(path, mode)
  return DONE
}
