/**
 * The client side of a peer, in every role. It coordinates attachments.ts and request-stages.ts when a client attaches
 * or sends a request, and when the leader changes.
 * - Requests that were in flight when the leader was lost are answered or resubmitted.
 * - Their outcome is `unknown` only if this peer syncs by snapshot.
 */

import type { ClientId, SessionId } from '../../model/ids.ts'
import type { WatchKind } from '../../model/messages/inspection.ts'
import type { Revalidated } from '../../model/messages/messages.ts'
import type { Request } from '../../model/messages/request.ts'
import type { Proposal } from '../../model/messages/txn.ts'
import type { Identities } from '../../model/tree/acl.ts'
import { isAfter, type Zxid } from '../../model/zxid.ts'
import type { Attachment, Now } from '../input.ts'
import { WatchRegistry } from '../watch/watch-registry.ts'
import { type AttachmentDependencies, AttachmentLifecycle } from './attachments.ts'
import { type AttachedClient, ClientTable } from './clients.ts'
import type { Submission } from './forward.ts'
import { RequestStages, type StagesDependencies } from './request-stages.ts'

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
  readonly attachments: AttachmentLifecycle
  readonly stages: RequestStages

  constructor(deps: AttachmentDependencies & StagesDependencies, now: Now) {
    this.watches = new WatchRegistry((client, event) =>
      deps.outbox.put({ kind: 'notify', client, event: this.stages.withSiblings(client, event) }),
    )
    this.attachments = new AttachmentLifecycle(deps, this.table, this.watches, now)
    this.stages = new RequestStages(deps, this.table, this.watches, this.attachments)
  }

  // --- clients

  attach(id: ClientId, attachment: Attachment, now: Now): void {
    const client = this.attachments.attach(id, attachment, now)
    if (client !== undefined) this.stages.submitAll(client, now)
  }

  request(id: ClientId, cxid: number, request: Request, now: Now): void {
    const client = this.table.get(id)
    if (client === undefined) return
    client.taken = Math.max(client.taken, cxid)
    this.stages.admit(client, cxid, request, now)
  }

  /** The client left without closing its session, which lives on until it expires. */
  detach(id: ClientId): void {
    const client = this.table.get(id)
    if (client !== undefined) this.attachments.left(client)
  }

  // --- leader changes

  /** This peer has synced with a leader, or leads. `unapplied` are the entries that are not committed yet. */
  resume(submission: Submission, unapplied: readonly Proposal[], now: Now): void {
    this.attachments.led(submission, unapplied, now)
    const inDoubt = new RequestsInDoubt(unapplied)
    for (const client of this.table.all()) {
      if (!this.attachments.continues(client, now)) continue
      const isHere = inDoubt.reconcile(client)
      for (const entry of client.outstanding()) if (!entry.submitted) this.table.inFlight.ended(entry)
      if (isHere) this.#proceed(client, now)
      else this.attachments.detach(client, 'SESSION_MOVED')
    }
    this.stages.resumeWaiting(now)
    this.attachments.confirmation.ask(submission, now)
  }

  /** This process was paused. Reads wait until the leader has confirmed its leadership. */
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

  /** Detaches all clients when a snapshot replaces the replica: their reads and requests refer to the old state. */
  stateReplaced(): void {
    for (const client of this.table.all()) this.attachments.detach(client, 'CONNECTION_LOSS')
  }

  // --- answers from the leader

  revalidated(message: Revalidated, now: Now): void {
    const client = this.attachments.revalidated(message, now)
    if (client !== undefined) this.#proceed(client, now)
  }

  #proceed(client: AttachedClient, now: Now): void {
    this.stages.submitAll(client, now)
    this.stages.answerReady(client, now)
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

/**
 * Resolves the requests that were in flight when the leader was lost, against the next leader's log.
 * - A request that is in the log will be answered.
 * - A request that is not can never be committed, since its epoch is over. It is submitted again.
 * - A txn of the session that this client did not request came from another peer, so the session has moved (S6).
 */
class RequestsInDoubt {
  readonly #bySession = new Map<SessionId, Proposal[]>()

  /** @param unapplied the entries of the new leader's log that are not applied here. */
  constructor(unapplied: readonly Proposal[]) {
    for (const proposal of unapplied) {
      const others = this.#bySession.get(proposal.session)
      if (others === undefined) this.#bySession.set(proposal.session, [proposal])
      else others.push(proposal)
    }
  }

  /** Marks the requests to submit again. False if the session has moved. */
  reconcile(client: AttachedClient): boolean {
    // An earlier attachment of this session may have used the same cxids for other requests.
    const own = (this.#bySession.get(client.session) ?? []).filter(({ zxid }) => isAfter(zxid, client.after))
    const inLog = new Set(own.map(({ cxid }) => cxid))
    const submitted = new Set<number>()
    for (const entry of client.outstanding()) {
      if (entry.submitted) submitted.add(entry.cxid)
      if (!inLog.has(entry.cxid)) entry.submitted = false
      entry.syncedAt = undefined
    }
    client.pendingSync = undefined
    return own.every(({ cxid }) => cxid === 0 || submitted.has(cxid))
  }
}
