/** The host's interface to the core: inputs go in, effects come out, and the rest is read-only. */
import type { Effect } from '../core/effect.js'
import type { Input, Now } from '../core/input.js'
import type { LeadershipStatus, PeerStatus } from '../core/peer-status.js'
import type { ClientSummary } from '../core/pipeline/request-pipeline.js'
import type { Replica } from '../core/replica.js'
import type { ClientId, SessionId } from '../model/ids.js'
import type { HistorySummary } from '../model/messages/log-summary.js'
import type { LookUpRequest } from '../model/messages/request.js'
import type { ResponseAt } from '../model/messages/response.js'
import type { StateChecksum } from '../model/tree/digest.js'

export interface SteppedCore {
  step(input: Input, now: Now): readonly Effect[]
  readonly status: PeerStatus
  /** Replaced as a whole when a snapshot is installed: never keep it. */
  readonly replica: Replica
  readonly log: HistorySummary
  /** For metrics. */
  readonly counts: {
    readonly clients: number
    readonly watches: number
    readonly outstanding: number
    readonly localSessions: number
  }
  readonly leadership: LeadershipStatus | undefined
  /** The ensemble does not expire this embedded client's session before this time. Only the client can close it. */
  heldUntil(session: SessionId, now: number): number | undefined
  /** Answers a look-up without a step. Undefined if it needs one. */
  lookUp(client: ClientId, request: LookUpRequest, now: number): ResponseAt | undefined
  /** For diagnostics. It iterates over every watch. */
  watched(): Iterable<readonly [SessionId, ReadonlySet<string>]>
  /** For the admin page. A core of the simulation has none. */
  attached?(): Iterable<ClientSummary>
  /** Recent state digests, for comparison with other peers. */
  readonly marks: readonly StateChecksum[]
}
