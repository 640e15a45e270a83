/** checkWatches: answers NO_WATCHER where removeWatches would find nothing. Removes nothing. */
import type { CheckWatchesRequest } from '../../../model/messages/request.ts'
import { DONE, errorResponse } from '../../../model/messages/response.ts'
import type { ReadOperation } from '../operation.ts'

export const checkWatches: ReadOperation<CheckWatchesRequest> = {
  kind: 'read',
  answer: ({ path, type }, { watches }) => (watches.has(path, type) ? DONE : errorResponse('NO_WATCHER')),
}
