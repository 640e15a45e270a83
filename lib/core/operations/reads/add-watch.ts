/** addWatch: registers a persistent watch on any path, existing or not. READ is checked when an event is delivered. */
import type { AddWatchRequest } from '../../../model/messages/request.js'
import { DONE } from '../../../model/messages/response.js'
import type { ReadOperation } from '../operation.js'

export const addWatch: ReadOperation<AddWatchRequest> = {
  kind: 'read',
  answer({ path, mode, wantsSiblings }, { watches }) {
    watches.addPersistent(path, mode)
    if (wantsSiblings) watches.askForSiblings(path)
    return DONE
  },
}
