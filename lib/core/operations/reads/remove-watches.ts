/** removeWatches: removes the client's watches on exactly this path. NO_WATCHER if there were none. */
import type { RemoveWatchesRequest } from '../../../model/messages/request.ts'
import { DONE, errorResponse } from '../../../model/messages/response.ts'
import type { ReadOperation } from '../operation.ts'

export const removeWatches: ReadOperation<RemoveWatchesRequest> = {
  kind: 'read',
  answer: ({ path, type }, { watches }) => (watches.remove(path, type) ? DONE : errorResponse('NO_WATCHER')),
}
