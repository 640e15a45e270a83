/**
 * The life cycle of attachments. An attachment binds one client, and so its session, to this peer.
 * - A session has one attachment, the latest.
 * - A peer never treats a session as alive after the leader's deadline for it (C16).
 * - A wrong password does not affect the session's owner (S7).
 * - A client that has seen a newer zxid than this peer is refused (C3).
 */

import type { ErrorCode } from '../../model/errors.ts'
import type { ClientId, PeerId, SessionId } from '../../model/ids.ts'
import type { Revalidated } from '../../model/messages/messages.ts'
import type { Proposal } from '../../model/messages/txn.ts'
import type { Random } from '../../model/random.ts'
import type { Identities } from '../../model/tree/acl.ts'
import { leaseMs } from '../../model/tree/session-record.ts'
import { isAfter } from '../../model/zxid.ts'
import type { Attachment, Now } from '../input.ts'
import type { Outbox } from '../outbox.ts'
import type { ProtocolOptions } from '../protocol-options.ts'
import type { Replica } from '../replica.ts'
import { SessionIds } from '../session/session-ids.ts'
import { SECRET_BYTES, sessionPassword } from '../session/session-password.ts'
import { samePassword } from '../session/session-table.ts'
import type { Touches } from '../session/touches.ts'
import type { WatchRegistry } from '../watch/watch-registry.ts'
import { AttachedClient, type ClientTable } from './clients.ts'
import { Confirmation, isOfNoPeer } from './confirmation.ts'
import { EmbeddedSessions } from './embedded-sessions.ts'
import { FormerSessions } from './former-sessions.ts'
import type { Submission } from './forward.ts'
import { type AttachmentHooks, LocalAttachments } from './local-attachments.ts'

export interface AttachmentDependencies {
  readonly self: PeerId
  readonly options: ProtocolOptions
  readonly random: Random
  readonly outbox: Outbox
  /** The current replica. A snapshot replaces it. */
  readonly replica: () => Replica
  readonly lockId?: Uint8Array | undefined
}

/**
 * When an attachment begins and ends:
 *
 * | session | attached when                                      | detached when                                     |
 * | ------- | -------------------------------------------------- | ------------------------------------------------- |
 * | new     | its createSession is applied here                  | it is closed, expired or moved, or its lease ends |
 * | resumed | the leader confirms id and password (`revalidate`) | the same                                          |
 * | local   | at once (local-attachments.ts)                     | it is closed, or its client is silent             |
 */
export class AttachmentLifecycle implements AttachmentHooks {
  readonly #deps: AttachmentDependencies
  readonly #clients: ClientTable
  readonly #watches: WatchRegistry
  readonly #ids: SessionIds
  readonly #revalidations = new Revalidations()
  readonly #embedded: EmbeddedSessions
  readonly #former: FormerSessions
  readonly local: LocalAttachments
  readonly confirmation = new Confirmation()
  #submission: Submission | undefined

  constructor(deps: AttachmentDependencies, clients: ClientTable, watches: WatchRegistry, now: Now) {
    this.#deps = deps
    this.#clients = clients
    this.#watches = watches
    this.#ids = new SessionIds(deps.self, now.wall, deps.random)
    this.#embedded = new EmbeddedSessions(deps.options.ownThread)
    this.#former = new FormerSessions(deps.lockId)
    this.local = new LocalAttachments(deps.options, clients, this, now.monotonic)
  }

  // --- leader changes

  /** The route to the leader. Undefined without one. */
  get submission(): Submission | undefined {
    return this.#submission
  }

  /** Whether this client's requests are answered now: there is a leader, or the client accepts read-only service. */
  serves({ readOnly }: AttachedClient): boolean {
    return (this.#submission !== undefined && !this.confirmation.open) || (readOnly && this.local.readOnly)
  }

  alone(now: number): void {
    this.#submission = undefined
    this.confirmation.alone()
    this.local.alone(now)
    this.#revalidations.clear()
    this.#embedded.unlinked()
  }

  led(submission: Submission, unapplied: readonly Proposal[], now: Now): void {
    this.#submission = submission
    this.local.led()
    this.#former.close(submission, this.#deps.replica().sessions, unapplied, now)
  }

  /**
   * Called for each client under a new leader. Returns true if its requests can continue at once. Otherwise its
   * session is attached or revalidated first, or the client is detached.
   */
  continues(client: AttachedClient, now: Now): boolean {
    if (client.readOnly) this.local.endReadOnly(client)
    else if (!client.attached && client.local) this.#attachLocal(client, now)
    else if (!client.attached && client.attachment.resume !== undefined) this.#revalidate(client, now)
    else return true
    return false
  }

  // --- attaching

  /**
   * Begins an attachment. For a new session, its createSession is queued first; the caller submits it.
   * Undefined for a client that is refused.
   */
  attach(id: ClientId, attachment: Attachment, now: Now): AttachedClient | undefined {
    const { options, outbox } = this.#deps
    const replica = this.#deps.replica()
    if (isAfter(attachment.lastZxidSeen, replica.zxid)) {
      // C3: this replica is behind what the client has seen.
      outbox.put({ kind: 'detachClient', client: id, code: 'CONNECTION_LOSS' })
      return undefined
    }
    const timeoutMs = Math.min(Math.max(attachment.timeoutMs, options.sessionTimeoutMinMs), options.sessionTimeoutMaxMs)
    const { resume } = attachment
    const session = resume?.session ?? this.#newSession(replica)
    const password = resume?.password ?? this.#newPassword(attachment)
    const client = new AttachedClient(id, attachment, timeoutMs, session, password, replica.zxid, now.monotonic)
    this.#clients.add(client)
    client.local = resume === undefined ? options.localSessionsEnabled : this.local.has(session)
    if (client.local) this.#attachLocal(client, now)
    else if (isOfNoPeer(session)) this.detach(client, 'SESSION_EXPIRED')
    // Only a leader can validate this session. A read-only peer detaches the client, so that it tries another peer.
    else if (this.local.readOnly && !attachment.embedded) this.detach(client, 'CONNECTION_LOSS')
    else if (resume === undefined) {
      this.#clients.bind(client)
      this.#clients.push(client, 0, { kind: 'createSession', session, timeoutMs, password })
    } else this.#revalidate(client, now)
    return client
  }

  /** A local session needs no txn, so it would overtake those that end the former sessions. */
  #attachLocal(client: AttachedClient, now: Now): void {
    this.local.attach(client, this.#submission !== undefined && !this.#former.isClosing, now.monotonic)
  }

  /** The session has ended, or the leader has refused a request of it. It may be one of a former process. */
  formerSettled(session: SessionId, now: Now): void {
    if (!this.#former.forget(session)) return
    for (const client of this.#clients.all()) if (!client.attached && client.local) this.#attachLocal(client, now)
  }

  #newPassword({ embedded, processName, author }: Attachment): Uint8Array {
    const { random, options, lockId } = this.#deps
    const secret = random.bytes(SECRET_BYTES)
    return sessionPassword(secret, { author, ...(embedded && !options.keepSessionTimeout && { processName, lockId }) })
  }

  #newSession(replica: Replica): SessionId {
    return this.#ids.next(
      taken => replica.sessions.has(taken) || this.local.has(taken) || this.#clients.ofSession(taken) !== undefined,
    )
  }

  /**
   * The createSession is submitted. The leader may count the session's timeout from here on, so the lease starts here.
   * A session that is being upgraded is attached already.
   */
  sessionRequested(client: AttachedClient, { monotonic }: Now): void {
    client.since = monotonic
    if (client.attached) this.#embedded.attached(client)
  }

  #revalidate(client: AttachedClient, now: Now): void {
    if (this.#submission === undefined) return
    const { session, password } = client
    client.since = now.monotonic
    this.#revalidations.add(client)
    this.#submission.revalidate({ kind: 'revalidate', session, password }, now)
  }

  /** True while another attachment is revalidating this client's session. */
  isBeingResumed(client: AttachedClient): boolean {
    return this.#revalidations.isBeingResumed(client)
  }

  /**
   * Handles the leader's answer to `revalidate`. Returns the client that holds the session afterwards, changed or
   * not, so that the caller can submit its waiting requests.
   */
  revalidated({ session, valid, proposed }: Revalidated, now: Now): AttachedClient | undefined {
    const client = this.#revalidations.answered(session)
    if (client === undefined) return undefined
    if (!client.gone && !valid) this.detach(client, 'SESSION_EXPIRED')
    else if (!client.gone) {
      const former = this.#clients.ofSession(session)
      if (former !== undefined) this.detach(former, 'SESSION_MOVED')
      this.#clients.bind(client)
      client.after = proposed
      // The requested timeout, capped at the one that the leader uses: the lease must end before its deadline (C16).
      const { sessionTimeoutMinMs } = this.#deps.options.ofMembers ?? this.#deps.options
      const counted = this.#deps.replica().sessions.get(session)?.timeoutMs ?? sessionTimeoutMinMs
      client.timeoutMs = Math.min(client.timeoutMs, counted)
      this.attached(client, now.monotonic)
    }
    const holder = this.#clients.ofSession(session)
    return holder?.attached ? holder : undefined
  }

  /** The client has its session. Its requests are submitted and answered from now on. */
  attached(client: AttachedClient, now: number): void {
    // The lease started when the session was requested. With slow disks it may already have expired, and so may the
    // session (C16).
    if (!client.local && this.#embedded.isTooLate(client, now)) return this.detach(client, 'SESSION_EXPIRED')
    const { session, password, timeoutMs, readOnly } = client
    client.attached = true
    if (!client.local) this.#embedded.attached(client)
    const only = readOnly ? { readOnly } : {}
    this.#deps.outbox.put({ kind: 'attached', client: client.client, session, password, timeoutMs, ...only })
  }

  // --- keep-alive

  /** The sessions that a learner reports to its leader. */
  get touches(): Touches {
    return this.#embedded.touches
  }

  heard({ session, local, attached }: AttachedClient, now: Now): void {
    if (local) this.local.touch(session, now.monotonic)
    else if (attached) this.#submission?.touch(session, now)
  }

  heartbeat(now: number): void {
    this.#embedded.heartbeat()
    this.local.heartbeat(now)
  }

  takeTouches(ping: number, now: number): readonly SessionId[] {
    return this.#embedded.take(ping, this.#clients.all(), now)
  }

  confirmed(ping: number, now: number, isAlone: boolean): void {
    this.#embedded.confirmed(ping, now, isAlone)
  }

  /**
   * The ensemble does not expire the session of an embedded client before this time.
   * @param isAlone this peer is the leader and a quorum by itself.
   */
  heldUntil(session: SessionId, now: number, isAlone: boolean): number | undefined {
    const client = this.#clients.ofSession(session)
    const leased = this.#embedded.heldUntil(session)
    // The session is local, or only this peer could expire it and would touch it first.
    const renewsFirst = isAlone && !this.#deps.options.ownThread
    const isOurs = client?.attached === true && (client.local || renewsFirst || leased === undefined)
    return isOurs ? now + leaseMs(client.timeoutMs) : leased
  }

  /** @param sound nothing is known to be wrong with this peer's state. */
  tick(now: number, sound: boolean): void {
    this.local.tick(now, sound)
    for (const session of this.#embedded.lost(now)) {
      const client = this.#clients.ofSession(session)
      if (client !== undefined) this.detach(client, 'SESSION_EXPIRED')
    }
  }

  get nextAt(): number {
    return Math.min(this.#embedded.nextAt, this.local.nextAt)
  }

  // --- detaching

  /** The ensemble has closed or expired this session. */
  sessionClosed(session: SessionId, code: 'CLOSED' | 'SESSION_EXPIRED'): void {
    this.touches.forget(session)
    this.#embedded.left(session)
    const client = this.#clients.ofSession(session)
    // A later request of the same session is ordered behind the close, so it cannot take effect.
    if (client?.attached) this.detach(client, code, 'not-applied')
  }

  /** Audits the end of a local session, for which there is no txn. */
  ended(session: SessionId, identities: Identities, result: 'OK' | 'SESSION_EXPIRED'): void {
    const nowhere = { path: undefined, zxid: undefined }
    this.#deps.outbox.audit({ operation: 'closeSession', result, session, identities, ...nowhere })
  }

  /** Ends the attachment. Its outstanding requests fail, each with what is known of its outcome. */
  detach(client: AttachedClient, code: ErrorCode, outcome?: 'not-applied'): void {
    const { outbox } = this.#deps
    const lost = code === 'CLOSED' ? 'SESSION_EXPIRED' : code
    for (const { cxid, submitted, refusal } of client.outstanding()) {
      if (cxid === 0) continue
      const open = submitted && refusal === undefined
      const known = outcome ?? (open ? 'unknown' : 'not-applied')
      outbox.put({ kind: 'fail', client: client.client, cxid, code: lost, outcome: known })
    }
    outbox.put({ kind: 'detachClient', client: client.client, code, taken: client.taken })
    this.left(client, code === 'CONNECTION_LOSS')
  }

  /**
   * The client has left. Its session lives on until it expires, unless it has ended.
   * @param comesBack the client will reattach, so its lease is kept.
   */
  left(client: AttachedClient, comesBack = false): void {
    this.local.left(client)
    if (!comesBack && this.#clients.ofSession(client.session) === client) this.#embedded.left(client.session)
    this.#watches.dropClient(client.client)
    this.#clients.remove(client)
  }
}

/**
 * The clients whose `revalidate` is in flight to the current leader, oldest first. The answers for a session arrive in
 * that order, so each goes to the client that sent it, even if others have left. No client gets a session through
 * another's password (S7).
 */
class Revalidations {
  #waiting: AttachedClient[] = []

  add(client: AttachedClient): void {
    this.#waiting.push(client)
  }

  /** The client that sent the oldest `revalidate` for this session. It may have left since (`gone`). */
  answered(session: SessionId): AttachedClient | undefined {
    const index = this.#waiting.findIndex(each => each.session === session)
    return index < 0 ? undefined : this.#waiting.splice(index, 1)[0]
  }

  /**
   * True if another client is resuming this client's session, with the right password. Requests submitted after that
   * `revalidate` could be confused with the new client's.
   */
  isBeingResumed({ session, password }: AttachedClient): boolean {
    return this.#waiting.some(each => each.session === session && samePassword(each.password, password))
  }

  clear(): void {
    this.#waiting = []
  }
}
