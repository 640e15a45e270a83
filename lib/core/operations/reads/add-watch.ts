/** addWatch: registers a persistent watch on any path, existing or not. READ is checked when an event is delivered. */
import type { AddWatchRequest } from '../../../model/messages/request.ts'
import { DONE } from '../../../model/messages/response.ts'
import type { ReadOperation } from '../operation.ts'

export const addWatch: ReadOperation<AddWatchRequest> = {
  kind: 'read',
  answer({ path, mode, wantsSiblings }, { watches }) {
    watches.addPersistent(path, mode)
    if (wantsSiblings) watches.askForSiblings(path)
    return DONE
  },
}
