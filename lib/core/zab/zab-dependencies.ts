/** What Zab reports to the rest of the core. Zab orders opaque proposals, and knows nothing of the tree or clients. */

import type { LinkId, OperationNumber, PeerId, SessionId } from '../../model/ids.js'
import type { Epochs } from '../../model/messages/log-summary.js'
import type {
  ForwardedRequest,
  PeerMessage,
  Refused,
  Revalidate,
  Revalidated,
  SnapshotBegin,
  Synced,
} from '../../model/messages/messages.js'
import type { Proposal } from '../../model/messages/proposal.js'
import type { Zxid } from '../../model/zxid.js'

export interface ZabPort {
  send(link: LinkId, message: PeerMessage): void
  /** Ends the relationship. Later messages of this link are ignored. */
  disconnect(link: LinkId, reason: string): void
  append(proposals: readonly Proposal[]): OperationNumber
  truncate(after: Zxid): OperationNumber
  saveEpochs(epochs: Epochs, endsRepair: boolean): OperationNumber
  installSnapshot(link: LinkId, begin: SnapshotBegin): OperationNumber
  /** Makes a checkpoint of the present state. Snapshots are sent from the last checkpoint. */
  checkpoint(): OperationNumber
  sendHistory(link: LinkId, after: Zxid, upTo: Zxid, as: 'proposal' | 'inform'): void
  sendSnapshot(link: LinkId, upTo: Zxid, as: 'proposal' | 'inform'): void
  report(level: 'info' | 'warn' | 'error', message: string): void
}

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
