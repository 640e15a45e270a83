/**
 * The clients' side of a peer, in every role. Here is what needs several of its parts: clients that attach and send
 * requests, and a new leader. Callers that need one part use attachments.ts or request-stages.ts directly.
 * - Requests under way when the leader was lost are answered or submitted again (requests-in-doubt.ts).
 * - Only a snapshot hides the outcome of a request: `unknown`.
 */

import type { ClientId, SessionId } from '../../model/ids.js'
import type { WatchKind } from '../../model/messages/inspection.js'
import type { Revalidated } from '../../model/messages/messages.js'
import type { Proposal } from '../../model/messages/proposal.js'
import type { Request } from '../../model/messages/request.js'
import type { Identities } from '../../model/tree/acl.js'
import type { Zxid } from '../../model/zxid.js'
import type { Attachment, Now } from '../input.js'
import { WatchRegistry } from '../watch/watch-registry.js'
import { Attachments, type AttachmentsSetup } from './attachments.js'
import { type AttachedClient, ClientTable } from './clients.js'
import { RequestStations, type StationsSetup } from './request-stages.js'
import { RequestsInDoubt } from './requests-in-doubt.js'
import type { Submission } from './submission.js'

/** An attached client, as an operator sees it. */
export interface ClientSummary {
  readonly session: SessionId
  readonly embedded: boolean
  readonly identities: Identities
  readonly watchCount: number
  /** Read it at most once, and before the next step. */
  readonly watches: Iterable<readonly [WatchKind, string]>
}

export class RequestPipeline {
  readonly table = new ClientTable()
  readonly watches: WatchRegistry
  /** The clients' sessions and attachments. */
  readonly attachments: Attachments
  /** The way of a request, from admission to its answer. */
  readonly stations: RequestStations

  constructor(setup: AttachmentsSetup & StationsSetup, now: Now) {
    this.watches = new WatchRegistry((client, event) => setup.outbox.put({ kind: 'notify', client, event }))
    this.attachments = new Attachments(setup, this.table, this.watches, now)
    this.stations = new RequestStations(setup, this.table, this.watches, this.attachments)
  }

  // --- clients come, ask and go

  attach(id: ClientId, attachment: Attachment, now: Now): void {
    const client = this.attachments.attach(id, attachment, now)
    if (client !== undefined) this.stations.submitAll(client, now)
  }

  request(id: ClientId, cxid: number, request: Request, now: Now): void {
    const client = this.table.get(id)
    if (client === undefined) return
    client.taken = cxid
    this.stations.admit(client, cxid, request, now)
  }

  /** The client left without closing its session, which lives on until it expires. */
  detach(id: ClientId): void {
    const client = this.table.get(id)
    if (client !== undefined) this.attachments.left(client)
  }

  // --- the leader comes and goes

  /**
   * There is a leader (or this peer is one), and this peer has its history. `unapplied` is the part that is not
   * committed yet.
   */
  resume(submission: Submission, unapplied: readonly Proposal[], now: Now): void {
    this.attachments.led(submission)
    const inDoubt = new RequestsInDoubt(unapplied)
    for (const client of this.table.all()) {
      if (!this.attachments.goesOn(client, now)) continue
      const isHere = inDoubt.reconcile(client)
      for (const entry of client.outstanding()) if (!entry.submitted) this.table.underWay.ended(entry)
      if (isHere) this.#proceed(client, now)
      else this.attachments.detach(client, 'SESSION_MOVED')
    }
    this.stations.goOn(now)
    this.attachments.confirmation.ask(submission, now)
  }

  /** This process stood still. Reads wait until the leader has answered. */
  stalled(now: Now): void {
    const { confirmation, submission } = this.attachments
    confirmation.stalled()
    confirmation.ask(submission, now)
  }

  /** Answers the reads that waited for the leader, and submits the writes behind them, once enough is applied. */
  confirm(applied: Zxid, now: Now): void {
    if (!this.attachments.confirmation.ends(applied)) return
    for (const client of this.table.all()) if (client.attached) this.#proceed(client, now)
  }

  /**
   * A snapshot replaces the replica. Clients are detached, since what they have seen and requested belongs to the old
   * state.
   */
  stateReplaced(): void {
    for (const client of this.table.all()) this.attachments.detach(client, 'CONNECTION_LOSS')
  }

  // --- what the ensemble says

  revalidated(message: Revalidated, now: Now): void {
    const client = this.attachments.revalidated(message, now)
    if (client !== undefined) this.#proceed(client, now)
  }

  #proceed(client: AttachedClient, now: Now): void {
    this.stations.submitAll(client, now)
    this.stations.answerTurn(client, now)
  }

  *attached(): Iterable<ClientSummary> {
    for (const { client, session, attached, attachment, identities } of this.table.all()) {
      if (!attached) continue
      const [watchCount, watches] = [this.watches.count(client), this.watches.watchesOf(client)]
      yield { session, embedded: attachment.embedded, identities, watchCount, watches }
    }
  }

  /** Every session that has watches, with the paths. */
  *watched(): Iterable<readonly [SessionId, ReadonlySet<string>]> {
    for (const { client, session } of this.table.all()) {
      const paths = this.watches.nodePathsOf(client)
      if (paths.size > 0) yield [session, paths]
    }
  }
}
