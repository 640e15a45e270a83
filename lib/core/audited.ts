/**
 * An audit event. The peer that makes the decision reports it once, in the same step.
 * - The leader reports writes and closed sessions. The client's own peer reports reads.
 * - A proposal that is lost with its leader had no effect. The next leader prepares and reports the request again,
 *   under another `zxid`.
 */

import type { ReplyCode } from '../model/errors.js'
import type { SessionId } from '../model/ids.js'
import type { RequestKind } from '../model/messages/request.js'
import type { Identities } from '../model/tree/acl.js'
import type { Zxid } from '../model/zxid.js'

export interface Audited {
  /** Each step of a multi is reported under its own kind. */
  readonly operation: RequestKind | 'deleteEphemeral'
  /** NO_AUTH: denied. For closeSession: OK, or SESSION_EXPIRED when the session expired. */
  readonly result: ReplyCode
  readonly session: SessionId
  readonly identities: Identities
  readonly path: string | undefined
  /** The zxid of a write. */
  readonly zxid: Zxid | undefined
}
