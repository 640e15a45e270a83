/**
 * Everything that a peer asks of its host. Plain data. The host performs all effects of a step before the next input.
 * An effect that completes later names its completion. If it fails, the input is `storageFailed` or `unlinked` (links).
 *
 * | effect            | completion          |
 * | ----------------- | ------------------- |
 * | append            | logged              |
 * | truncate          | truncated           |
 * | saveEpochs        | epochsSaved         |
 * | checkpoint        | checkpointed        |
 * | installSnapshot   | snapshotInstalled, or snapshotAborted when the link closes first |
 * | sendHistory       | syncStreamEnded     |
 * | sendSnapshot      | syncStreamEnded     |
 * | disconnect        | unlinked            |
 * | wakeAt            | tick                |
 *
 * Effects are performed in order. append, truncate, saveEpochs and installSnapshot also complete in order (one FIFO,
 * ascending operation numbers).
 */
import type { ErrorCode } from '../model/errors.js'
import type { ClientId, LinkId, OperationNumber, SessionId } from '../model/ids.js'
import type { Epochs } from '../model/messages/log-summary.js'
import type { PeerMessage, SnapshotBegin } from '../model/messages/messages.js'
import type { Proposal } from '../model/messages/proposal.js'
import type { Response } from '../model/messages/response.js'
import type { SpanBegan, SpanEnded } from '../model/messages/span-events.js'
import type { WatchEvent } from '../model/messages/watch-event.js'
import type { ReplacedZnode } from '../model/tree/replaced-znode.js'
import type { ReplicaChanges } from '../model/tree/replica-image.js'
import type { TouchedZnode } from '../model/tree/touched-znode.js'
import type { Zxid } from '../model/zxid.js'
import type { Audited } from './audited.js'
import type { PeerStatus } from './peer-status.js'

export type Effect =
  | { readonly kind: 'send'; readonly link: LinkId; readonly message: PeerMessage }
  /** Close this link. The host dials again if it is the side that dials. */
  | { readonly kind: 'disconnect'; readonly link: LinkId; readonly reason: string }
  | { readonly kind: 'append'; readonly op: OperationNumber; readonly proposals: readonly Proposal[] }
  /** Remove the entries after `after` from the log. */
  | { readonly kind: 'truncate'; readonly op: OperationNumber; readonly after: Zxid }
  /** With `endsRepair`, the store also forgets that it was damaged, once the epochs are durable. */
  | {
      readonly kind: 'saveEpochs'
      readonly op: OperationNumber
      readonly epochs: Epochs
      readonly endsRepair?: boolean
    }
  | { readonly kind: 'checkpoint'; readonly op: OperationNumber; readonly changes: ReplicaChanges }
  /**
   * Stream the log after `after` up to `upTo`.
   * - As `proposal` messages the stream may go further, as far as the log is written when it gets there.
   * - As `inform` messages, for an observer, it never goes beyond `upTo`.
   */
  | {
      readonly kind: 'sendHistory'
      readonly link: LinkId
      readonly after: Zxid
      readonly upTo: Zxid
      readonly as: 'proposal' | 'inform'
    }
  /**
   * Send `snapshotBegin`, chunks and `snapshotEnd` of the last checkpoint, then the history after it as in
   * `sendHistory`.
   */
  | { readonly kind: 'sendSnapshot'; readonly link: LinkId; readonly upTo: Zxid; readonly as: 'proposal' | 'inform' }
  /** Store the chunks that follow `begin` on `link`. Switch to them at `snapshotEnd`. */
  | {
      readonly kind: 'installSnapshot'
      readonly op: OperationNumber
      readonly link: LinkId
      readonly begin: SnapshotBegin
    }
  | {
      readonly kind: 'attached'
      readonly client: ClientId
      readonly session: SessionId
      readonly password: Uint8Array
      readonly timeoutMs: number
      /** There is no leader: reads only. */
      readonly readOnly?: true
    }
  | {
      readonly kind: 'reply'
      readonly client: ClientId
      readonly cxid: number
      readonly zxid: Zxid
      readonly response: Response
    }
  /** The ensemble does not answer this request. `outcome` says whether it can still have taken effect. */
  | {
      readonly kind: 'fail'
      readonly client: ClientId
      readonly cxid: number
      readonly code: ErrorCode
      readonly outcome: 'not-applied' | 'unknown'
    }
  | { readonly kind: 'notify'; readonly client: ClientId; readonly event: WatchEvent }
  /**
   * The core has forgotten this client and sends it nothing more. After SESSION_EXPIRED the session is over. After
   * CONNECTION_LOSS the client may attach again. Requests after `taken` came too late and have no effect.
   */
  | {
      readonly kind: 'detachClient'
      readonly client: ClientId
      readonly code: ErrorCode
      readonly taken?: number | undefined
    }
  | { readonly kind: 'statusChanged'; readonly status: PeerStatus }
  /** Monotonic milliseconds. Replaces the time asked for before. */
  | { readonly kind: 'wakeAt'; readonly at: number }
  /** A condition that the operator should know. */
  | { readonly kind: 'report'; readonly level: 'info' | 'warn' | 'error'; readonly message: string }
  /**
   * The answer to `follow`, and again when a snapshot has replaced the state. From here on `applied` reports each txn
   * after the state of this moment.
   */
  | { readonly kind: 'followed'; readonly replaced: boolean }
  /** Only while somebody follows the tree, and only for txns that touch it. */
  | { readonly kind: 'applied'; readonly proposal: Proposal; readonly touched: readonly TouchedZnode[] }
  /** Only with `keepsHistory`: the states that txns of this step have replaced, in order. */
  | { readonly kind: 'replaced'; readonly states: readonly ReplacedZnode[] }
  /** For the audit log of the application. */
  | { readonly kind: 'audit'; readonly event: Audited }
  /** Only on a leader, and only for a request with a trace context. */
  | SpanBegan
  | SpanEnded
  /** The last effect. With an error the peer has failed. Without one it has closed. */
  | { readonly kind: 'stop'; readonly error: { readonly code: ErrorCode; readonly message: string } | undefined }
