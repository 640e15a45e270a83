/**
 * Attachments that need no leader: those of local sessions, which only this peer knows, and of clients that accept
 * read-only service while there is no leader.
 * - A local session is upgraded to a global one before its first ephemeral (S10).
 * - A client that is served without a leader is detached as soon as there is one.
 * - A local session ends when its client was silent for its timeout.
 */

import type { ErrorCode } from '../../model/errors.ts'
import type { SessionId } from '../../model/ids.ts'
import type { Request } from '../../model/messages/request.ts'
import type { Identities } from '../../model/tree/acl.ts'
import type { ProtocolOptions } from '../protocol-options.ts'
import { LocalSessions } from '../session/local-sessions.ts'
import type { AttachedClient, ClientTable, Outstanding } from './clients.ts'

/** The operations that all attachments share, implemented by attachments.ts. */
export interface AttachmentHooks {
  attached(client: AttachedClient, now: number): void
  detach(client: AttachedClient, code: ErrorCode, outcome?: 'not-applied'): void
  /** A local session has ended. */
  ended(session: SessionId, identities: Identities, result: 'OK' | 'SESSION_EXPIRED'): void
}

export class LocalAttachments {
  readonly #options: ProtocolOptions
  readonly #clients: ClientTable
  readonly #hooks: AttachmentHooks
  readonly #sessions = new LocalSessions()
  readonly #readOnly: ReadOnlyMode

  constructor(options: ProtocolOptions, clients: ClientTable, hooks: AttachmentHooks, now: number) {
    this.#options = options
    this.#clients = clients
    this.#hooks = hooks
    this.#readOnly = new ReadOnlyMode(options, now)
  }

  /** Reads are served without a leader, to clients that accept that. */
  get readOnly(): boolean {
    return this.#readOnly.on
  }

  has(session: SessionId): boolean {
    return this.#sessions.has(session)
  }

  /** The leader is lost. Repeated calls do not restart the read-only timer. */
  alone(now: number): void {
    this.#readOnly.alone(now)
  }

  led(): void {
    this.#readOnly.led()
  }

  /**
   * Without a leader the client waits, unless it accepts read-only service and this peer offers it. A peer that offers
   * it detaches remote clients that do not accept it.
   */
  attach(client: AttachedClient, led: boolean, now: number): void {
    const { session, password, timeoutMs, attachment } = client
    if (!led && !(this.readOnly && attachment.readOnly)) {
      if (this.readOnly && !attachment.embedded) this.#hooks.detach(client, 'CONNECTION_LOSS')
      return
    }
    if (attachment.resume === undefined) this.#sessions.open(session, password, timeoutMs, now)
    else if (!this.#sessions.resume(session, password, timeoutMs, now))
      return this.#hooks.detach(client, 'SESSION_EXPIRED')
    const former = this.#clients.ofSession(session)
    if (former !== undefined && former !== client) this.#hooks.detach(former, 'SESSION_MOVED')
    // Detaching the former client ends the session if that client had requests in flight (`left`).
    if (!this.#sessions.has(session)) return this.#hooks.detach(client, 'SESSION_EXPIRED')
    this.#clients.bind(client)
    client.readOnly = !led
    this.#hooks.attached(client, now)
  }

  /**
   * Upgrades the session to a global one if this request creates an ephemeral, also inside a multi (S10). Returns the
   * createSession, which must be submitted first.
   */
  upgrade(client: AttachedClient, request: Request): Outstanding | undefined {
    if (!client.local || !client.attached || client.readOnly || !wantsEphemeral(request)) return undefined
    if (!this.#options.localSessionsUpgradingEnabled) return undefined
    const { session, timeoutMs, password } = client
    this.#sessions.end(session)
    client.local = false
    return this.#clients.push(client, 0, { kind: 'createSession', session, timeoutMs, password })
  }

  /** Expires the session. */
  #end(session: SessionId): void {
    if (!this.#sessions.has(session)) return
    this.#sessions.end(session)
    this.#hooks.ended(session, [], 'SESSION_EXPIRED')
  }

  get sessionCount(): number {
    return this.#sessions.size
  }

  touch(session: SessionId, now: number): void {
    this.#sessions.touch(session, now)
  }

  heartbeat(now: number): void {
    if (this.#sessions.size === 0) return
    for (const { local, attachment, session } of this.#clients.all())
      if (local && attachment.embedded) this.touch(session, now)
  }

  /** @param sound nothing is known to be wrong with this peer's state. */
  tick(now: number, sound: boolean): void {
    if (this.#readOnly.begins(now, sound))
      for (const client of this.#clients.all()) if (!client.attached && client.local) this.attach(client, false, now)
    for (const session of this.#sessions.silent(now)) {
      const client = this.#clients.ofSession(session)
      const runsWithPeer = client?.attachment.embedded === true && !this.#options.ownThread
      if (client !== undefined && (runsWithPeer || !client.idle)) this.#sessions.touch(session, now)
      else {
        this.#end(session)
        if (client !== undefined) this.#hooks.detach(client, 'SESSION_EXPIRED')
      }
    }
  }

  get nextAt(): number {
    return Math.min(this.#sessions.nextAt, this.#readOnly.nextAt)
  }

  /** The client closes its local session. No other peer is involved. */
  close(client: AttachedClient): void {
    this.#sessions.end(client.session)
    this.#hooks.ended(client.session, client.identities, 'OK')
    this.#hooks.detach(client, 'CLOSED', 'not-applied')
  }

  /** There is a leader again. The client reconnects, with a new session, and can write. */
  endReadOnly(client: AttachedClient): void {
    this.#end(client.session)
    this.#hooks.detach(client, 'CONNECTION_LOSS')
  }

  /**
   * The attachment has ended. If it had requests in flight, its local session ends too: their results could be
   * confused with those of the next attachment.
   */
  left(client: AttachedClient): void {
    if (client.local && client.attached && client.outstanding().some(each => each.submitted)) this.#end(client.session)
  }
}

function wantsEphemeral(request: Request): boolean {
  if (request.kind === 'multi') return request.steps.some(wantsEphemeral)
  return request.kind === 'create' && request.mode.ephemeral
}

/**
 * Decides whether this peer serves reads without a leader (C15).
 * - It does so only for clients that accept it, after `readOnlyAfterMs`, and from a state without a known fault.
 * - It accepts no writes and opens only local sessions.
 * - When there is a leader again, these clients are detached and reconnect to a working ensemble.
 */
class ReadOnlyMode {
  readonly #afterMs: number
  /** When the leader was lost. Undefined while there is one. */
  #alone: number | undefined
  /** The time without a leader was long enough when `begins` was last called. */
  #due = false
  #on = false

  constructor({ readOnlyModeEnabled, readOnlyAfterMs, tickMs }: ProtocolOptions, now: number) {
    this.#afterMs = readOnlyModeEnabled ? Math.max(readOnlyAfterMs, tickMs) : Number.POSITIVE_INFINITY
    this.#alone = now
  }

  get on(): boolean {
    return this.#on
  }

  alone(now: number): void {
    this.#alone ??= now
  }

  led(): void {
    this.#alone = undefined
    this.#due = false
    this.#on = false
  }

  /**
   * @param sound the state has no known fault.
   * @returns true when read-only mode begins.
   */
  begins(now: number, sound: boolean): boolean {
    this.#due = this.#alone !== undefined && now - this.#alone >= this.#afterMs
    const on = sound && this.#due
    const begun = on && !this.#on
    this.#on = on
    return begun
  }

  /** When to call `begins` next. */
  get nextAt(): number {
    return this.#due || this.#alone === undefined ? Number.POSITIVE_INFINITY : this.#alone + this.#afterMs
  }
}

/** Read-only mode accepts only reads and closeSession. */
export function isRefusedReadOnly({ kind }: Request, isRead: boolean): boolean {
  return !isRead && kind !== 'closeSession'
}
