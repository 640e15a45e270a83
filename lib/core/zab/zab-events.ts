/** What Zab reports to the rest of the core. Zab orders opaque proposals, and knows nothing of the tree or clients. */

import type { OperationNumber, PeerId, SessionId } from '../../model/ids.ts'
import type { ForwardedRequest, Refused, Revalidate, Revalidated, Synced } from '../../model/messages/messages.ts'

export interface ZabEvents {
  /** This peer's role ends, and it returns to the election. */
  roleEnded(reason: string): void
  /** Learner: UPTODATE has arrived. Every committed entry may be applied. */
  established(): void
  /** This peer belongs to an established ensemble and has applied what was committed when it joined. It may serve. */
  caughtUp(): void
  /** The committed or the durable zxid of the log has advanced. */
  advanced(): void
  /** A snapshot is about to replace the state. The old state must not be served. */
  stateReplaced(): void
  /** Leader: requests a checkpoint of the current state, to send as a snapshot. */
  needsCheckpoint(): OperationNumber
  /** Leader: it is about to step down, and leaves new requests to the next leader. */
  handsOver(): void
  /** The state of this peer differs from the ensemble's and must not be served (Z31). */
  diverged(): void
  /** Leader: a request of a learner's client. */
  forwarded(from: PeerId, request: ForwardedRequest): void
  revalidate(from: PeerId, request: Revalidate): void
  /** Leader: sessions whose clients were active at a learner. */
  touched(sessions: readonly SessionId[]): void
  /** Leader: a quorum has answered ping `number`. Learner: the leader has that quorum, and this peer's pong. */
  pinged(number: number): void
  /** The local clients' sessions to touch: with this pong, or on the leader at this ping. */
  takeTouches(ping: number): readonly SessionId[]
  /** Learner: the leader's answers that are not txns. */
  refused(message: Refused): void
  synced(message: Synced): void
  revalidated(message: Revalidated): void
  /** The peer cannot go on safely. It stops with this code and message. */
  fatal(code: 'HISTORY_CONFLICT' | 'PROTOCOL_ERROR', message: string): void
}
