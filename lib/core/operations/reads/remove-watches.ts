/** removeWatches: removes the client's watches on exactly this path. NO_WATCHER if there were none. */
import type { RemoveWatchesRequest } from '../../../model/messages/request.js'
import { DONE, errorResponse, type Response } from '../../../model/messages/response.js'
import type { ReadContext, ReadOperation } from '../operation.js'

export const removeWatches: ReadOperation<RemoveWatchesRequest> = { kind: 'read', answer: answerRemoveWatches }

function answerRemoveWatches({ path, type }: RemoveWatchesRequest, { watches }: ReadContext): Response {
  return watches.remove(path, type) ? DONE : errorResponse('NO_WATCHER')
}
