/**
 * The route of writes and syncs to the leader: a direct call (leader-requests.ts) or a link (forward.ts). Without a
 * leader there is no submission, and requests wait.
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
