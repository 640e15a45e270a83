/** checkWatches: answers NO_WATCHER where removeWatches would find nothing. Removes nothing. */
import type { CheckWatchesRequest } from '../../../model/messages/request.js'
import { DONE, errorResponse } from '../../../model/messages/response.js'
import type { ReadOperation } from '../operation.js'

export const checkWatches: ReadOperation<CheckWatchesRequest> = {
  kind: 'read',
  answer: ({ path, type }, { watches }) => (watches.has(path, type) ? DONE : errorResponse('NO_WATCHER')),
}
