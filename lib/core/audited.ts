/**
 * A decision that the application may have to account for. The peer that decides reports it once, in the same step.
 * - The leader reports writes and the ends of sessions. The connected peer reports reads.
 * - If a leader fails and takes a decision with it, the decision had no effect. The next leader decides and reports
 *   again. `zxid` tells the two reports apart.
 */

import type { ReplyCode } from '../model/errors.js'
import type { SessionId } from '../model/ids.js'
import type { RequestKind } from '../model/messages/request.js'
import type { Identities } from '../model/tree/acl.js'
import type { Zxid } from '../model/zxid.js'

export interface Audited {
  /** A step of a multi by its own kind. */
  readonly operation: RequestKind | 'deleteEphemeral'
  /** NO_AUTH: denied. For closeSession: OK, or SESSION_EXPIRED when the session expired. */
  readonly result: ReplyCode
  readonly session: SessionId
  readonly identities: Identities
  readonly path: string | undefined
  /** The zxid of a write. */
  readonly zxid: Zxid | undefined
}
