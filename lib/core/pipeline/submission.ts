/**
 * Where a client's writes and syncs go: to the leader's stations in this peer, or over the link to the leader.
 * request-stages.ts does not know which. Without a leader there is no submission, and requests wait.
 * Implemented by leader-requests.ts and forward.ts.
 */

import type { ForwardedRequest, Revalidate } from '../../model/messages/messages.js'
import type { ForwardableRequest } from '../../model/messages/request.js'
import type { Now } from '../input.js'

export interface Submission {
  /**
   * False if the leader is too old for the request, which must then not be submitted.
   * @param local the session is known to this peer only.
   */
  understands(request: ForwardableRequest, local: boolean): boolean
  submit(request: ForwardedRequest, now: Now): void
  revalidate(request: Revalidate, now: Now): void
  /** The session's client has sent something. */
  touch(session: ForwardedRequest['session'], now: Now): void
}
