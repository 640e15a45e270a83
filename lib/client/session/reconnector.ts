/**
 * Keeps a client attached. It reattaches after a lost connection and, with `onExpiry: 'renew'`, opens a new session
 * after expiry.
 *
 * - A call is sent only while attached, after the client's identities and watches.
 * - Only the channel knows the deadline that the leader confirmed. It reports either expiry or that deadline.
 * - `lastZxidSeen` never decreases, unless the replica is replaced. Only ordinary replies increase it (C3).
 */

import type { ErrorCode } from '../../model/errors.ts'
import { type SessionId, sessionIdToBigint } from '../../model/ids.ts'
import { withJsonForm } from '../../model/json-form.ts'
import { STORED_PATH } from '../../model/messages/peer-paths.ts'
import type { AuthRequest, ClientRequest, LookUpRequest } from '../../model/messages/request.ts'
import type { ResponseAt } from '../../model/messages/response.ts'
import type { WatchEvent } from '../../model/messages/watch-event.ts'
import { leaseMs } from '../../model/tree/session-record.ts'
import { later, ZERO, type Zxid } from '../../model/zxid.ts'
import type { AttachOptions, Channel } from '../channel/channel.ts'
import { isTransient } from '../channel/retry.ts'
import type { ResolvedOptions } from '../values/client-options.ts'
import { FeedGate } from './feed-gate.ts'
import { LiveAttachment } from './live-attachment.ts'
import { type PendingCall, PendingCalls } from './pending-calls.ts'
import type { Positions } from './positions.ts'
import { isFinal, whyEnded } from './session-end.ts'
import type { ClientState, SessionInfo, SessionListener } from './session-types.ts'

/** The callbacks into the session. */
interface ReconnectorDependencies {
  readonly positions: Pick<Positions, 'saw' | 'attaching' | 'replaced'>
  listener(): SessionListener | undefined
  retryLater(attempt: number, callback: () => void): () => void
  changed(state: ClientState): void
  /** The client is attached. @param until returns the end of the session's lease. */
  held(until: () => number): void
  /** The store has all lasting txns up to this zxid. */
  stored(zxid: Zxid): void
  /** The session has expired and will be renewed. */
  expired(): void
  /** The replica is about to close. */
  close(): void
  /** The client has ended for good. */
  ended(code: ErrorCode): void
}

interface Identity {
  readonly session: SessionId
  readonly password: Uint8Array
  readonly timeoutMs: number
}

export class Reconnector {
  readonly pending: PendingCalls
  readonly gate: FeedGate
  attached = false
  serving = true
  /** The application has called `close()`. */
  closing = false
  /** How many sessions have expired and were renewed. */
  renewals = 0
  lastZxidSeen: Zxid = ZERO
  /** `lastZxidSeen` before the replica was replaced, until the next attachment. */
  seenAtFormerReplica: Zxid = ZERO
  lastLoss: ErrorCode | undefined
  readonly #channel: Channel
  readonly #options: ResolvedOptions<unknown>
  readonly #session: ReconnectorDependencies
  /** The credentials from `addAuth`. Every attachment gets them first, also that of a renewed session. */
  #credentials: readonly AuthRequest[] = []
  #attachment: LiveAttachment | undefined
  #attempt = 0
  #beganAt = 0
  /** The current session, or the last one. */
  #identity: Identity | undefined
  /** The client has a session, as far as it knows. */
  #exists = false
  /** The client considers its previous session expired, but the ensemble may still have it. */
  #hasFormer = false
  #isDraining = false
  #isOver = false
  #cancelBackOff: (() => void) | undefined
  #cancelExpiry: (() => void) | undefined

  constructor(channel: Channel, options: ResolvedOptions<unknown>, session: ReconnectorDependencies) {
    this.#channel = channel
    this.#options = options
    this.#session = session
    this.gate = new FeedGate(channel)
    this.pending = new PendingCalls({
      calls: options.pendingCallsMax,
      bytes: options.pendingBytesMax,
      inFlight: options.inFlightMax,
    })
    channel.onReplaced?.(() => this.#onReplaced())
    channel.onEnsembleStopped?.(
      mayExpire => this.#onEnsembleStopped(mayExpire),
      () => this.closing,
    )
  }

  /** See `Channel.blockingCause`. */
  get blockingCause(): string | undefined {
    return this.#channel.blockingCause?.()
  }

  get info(): SessionInfo {
    return withJsonForm({
      id: this.#identity === undefined ? 0n : sessionIdToBigint(this.#identity.session),
      timeoutMs: this.#identity?.timeoutMs ?? this.#options.sessionTimeoutMs,
    })
  }

  /** True until the first session of a client that was opened without waiting for one. */
  get isStarting(): boolean {
    return !this.#options.wait && this.#identity === undefined
  }

  /** True if no session exists, none is being opened, and no call waits for one. */
  get isIdle(): boolean {
    const isAttaching = this.#attachment !== undefined && !this.#hasFormer
    return !this.#exists && !isAttaching && this.pending.count === 0
  }

  flush(): void {
    if (this.attached && !this.#isDraining) this.pending.sendWaiting(this.#send)
  }

  /** Sends a call ahead of the queued ones. Only while attached. */
  sendInternal(call: PendingCall): void {
    this.pending.sendFirst(call, this.#send)
  }

  lookUp(request: LookUpRequest): ResponseAt | undefined {
    const found = this.attached ? this.#attachment!.lookUp(request) : undefined
    if (found !== undefined) this.lastZxidSeen = later(this.lastZxidSeen, found.zxid)
    return found
  }

  /** A new list after each change. */
  get credentials(): readonly AuthRequest[] {
    return this.#credentials
  }

  addCredentials(request: AuthRequest): void {
    if (!this.#credentials.some(each => isSame(each, request))) this.#credentials = [...this.#credentials, request]
  }

  removeCredentials(request: AuthRequest): void {
    this.#credentials = this.#credentials.filter(each => each !== request)
  }

  end(): void {
    this.#isOver = true
    this.#cancelExpiry?.()
    this.#cancelBackOff?.()
    this.#attachment?.leave()
    this.#attachment = undefined
    this.attached = false
  }

  attach(): void {
    this.#cancelBackOff?.()
    this.serving = true
    this.#isDraining = false
    const { session, password } = this.#identity ?? {}
    const options = {
      timeoutMs: this.#options.sessionTimeoutMs,
      resume: this.#exists || this.#hasFormer ? { session: session!, password: password! } : undefined,
      lastZxidSeen: this.lastZxidSeen,
      ...(this.#options.author !== undefined && { author: this.#options.author }),
      ...(this.#options.service !== undefined && { service: this.#options.service }),
    }
    if (this.#hasFormer) {
      const former = { ...options, timeoutMs: this.info.timeoutMs }
      this.#attachment = closeFormer(this.#channel, former, this.#credentials, code => this.#onFormerClosed(code))
      return
    }
    this.#attachment = new LiveAttachment(
      this.#channel.followSubtree === undefined ? this.gate : this.#channel,
      options,
      {
        attached: identity => this.#onAttached(identity),
        reply: (cxid, zxid, response) => {
          this.lastZxidSeen = later(this.lastZxidSeen, zxid)
          if (response.kind !== 'unstored') this.pending.answered(cxid, { zxid, response })
          else this.pending.answered(cxid, { zxid, response: response.response, needs: response.needs })
          this.flush()
        },
        failed: (cxid, code, outcome) => {
          if (code === 'SESSION_EXPIRED') this.#onExpired()
          this.pending.failed(cxid, code, outcome)
          this.flush()
        },
        event: event => this.#onEvent(event),
        serving: serving => this.#onServing(serving),
        closing: () => this.#session.close(),
        draining: () => {
          this.#isDraining = true
        },
        detached: (code, taken) => this.#onDetached(code, taken),
      },
    )
  }

  /** If the replica stops, attach at once. Its refusal then ends the client, so no timer outlives the peer (R3). */
  #attachLater(): void {
    const cancelTimer = this.#session.retryLater(this.#attempt++, () => this.attach())
    const cancelWait = this.#channel.onStopped?.(() => this.attach())
    this.#cancelBackOff = () => {
      this.#cancelBackOff = undefined
      cancelTimer()
      cancelWait?.()
    }
  }

  #onAttached(identity: Identity): void {
    const attachment = this.#attachment!
    const isNew = !this.#exists
    this.#cancelExpiry?.()
    this.#identity = identity
    this.#exists = true
    this.attached = true
    this.seenAtFormerReplica = ZERO
    if (isNew) this.#beganAt = this.#channel.clock.now()
    // After a renewal, the back-off resets only once the new session has lasted a whole timeout.
    if (!isNew || this.renewals === 0) this.#attempt = 0
    this.pending.restart()
    for (const credentials of this.#credentials) this.#restore(credentials)
    if (!this.closing) {
      for (const request of this.#session.listener()?.restoreRequests(this.lastZxidSeen) ?? []) this.#restore(request)
    }
    this.#session.positions.attaching()
    this.flush()
    if (this.#isOver) return
    this.#session.held(() => attachment.heldUntil(identity.timeoutMs))
    this.#session.changed(this.serving ? 'connected' : 'suspended')
    if (!this.closing) this.#session.listener()?.resumed()
  }

  /**
   * Restores an identity or a batch of watches. If the peer refuses it, the session tries a new attachment.
   * A final code such as AUTH_FAILED would recur on every attachment. The channel then ends this attachment, and the
   * session with it.
   */
  #restore(request: ClientRequest): void {
    const refused = ({ code }: { readonly code: ErrorCode }): void => {
      if (!this.attached || this.#isOver || isFinal(code)) return
      this.#attachment?.leave()
      this.#onDetached('CONNECTION_LOSS')
    }
    const answered = ({ response }: ResponseAt): void => {
      if (response.kind === 'error') refused(response)
    }
    this.sendInternal({ request, answered, failed: refused, internal: true })
  }

  #onEvent(event: WatchEvent): void {
    if (event.path === STORED_PATH) return this.#session.stored(event.zxid!)
    if (event.zxid !== undefined) this.#session.positions.saw(event.zxid)
    this.#session.listener()?.event(event)
  }

  #onServing(serving: boolean): void {
    if (this.serving === serving) return
    this.serving = serving
    if (!this.attached) return
    this.#session.changed(serving ? 'connected' : 'suspended')
    if (this.closing) return
    if (serving) this.#session.listener()?.resumed()
    else this.#session.listener()?.suspended()
  }

  #onDetached(reported: ErrorCode, taken?: number): void {
    // A first session that expired while it was being opened is only a failed attempt: the application never had it.
    const code = reported === 'SESSION_EXPIRED' && this.isStarting ? 'CONNECTION_LOSS' : reported
    this.pending.takenUpTo(taken)
    if (this.attached && code === 'CONNECTION_LOSS') this.#expireAt(this.#attachment!.heldUntil(this.info.timeoutMs))
    this.#attachment = undefined
    this.attached = false
    const isRenewed = code === 'SESSION_EXPIRED' && this.#renews
    if (!isRenewed && (isFinal(code) || code === 'CLOSED')) {
      this.#session.ended(code)
      return
    }
    this.lastLoss = code
    if (isRenewed) this.#onExpired()
    this.#session.changed('connecting')
    if (isRenewed) this.pending.lost(code, whyEnded(code))
    else this.pending.lost('CONNECTION_LOSS', 'the connection was lost before it was answered')
    if (!this.closing) this.#session.listener()?.suspended()
    if (!this.#isOver) this.#attachLater()
  }

  /** Without a leader, the next attach request gets no reply. The session must still expire on time (C16). */
  #expireAt(heldUntil: number): void {
    const { expiresWithLease, clock } = this.#channel
    if (expiresWithLease !== true || heldUntil === Number.NEGATIVE_INFINITY) return
    this.#cancelExpiry = clock.schedule(Math.max(0, heldUntil - clock.now()), () => this.#expire())
  }

  #expire(): void {
    this.#cancelBackOff?.()
    this.#attachment?.leave()
    this.#onDetached('SESSION_EXPIRED')
  }

  #onReplaced(): void {
    if (this.#isOver) return
    this.#session.positions.replaced()
    this.seenAtFormerReplica = later(this.seenAtFormerReplica, this.lastZxidSeen)
    this.lastZxidSeen = ZERO
    this.#attempt = 0
    this.#expire()
  }

  #onEnsembleStopped(mayExpire: boolean): void {
    if (this.#isOver) return
    const awaitsOnlyClose = this.closing && this.pending.count === 1
    if (awaitsOnlyClose) this.#session.ended('CLOSED')
    else if (mayExpire && this.#exists) this.#expire()
  }

  #onFormerClosed(code: ErrorCode | undefined): void {
    this.#attachment = undefined
    if (code !== undefined && isTransient(code)) {
      this.lastLoss = code
      this.#attachLater()
      return
    }
    // The former session may still be alive, and a new one would be refused for the same reason.
    if (code !== undefined && code !== 'SESSION_EXPIRED' && isFinal(code)) return this.#session.ended(code)
    this.#hasFormer = false
    this.attach()
  }

  /**
   * The session has expired. The channel first fails the requests in flight, each with its outcome, and then ends the
   * attachment. Later requests belong to the next session.
   */
  #onExpired(): void {
    this.attached = false
    this.#cancelExpiry?.()
    if (!this.#exists || !this.#renews) return
    this.#exists = false
    this.#hasFormer = true
    this.renewals++
    if (this.#channel.clock.now() - this.#beganAt >= this.info.timeoutMs) this.#attempt = 0
    this.#session.expired()
  }

  get #renews(): boolean {
    return this.#options.onExpiry === 'renew' && !this.closing
  }

  readonly #send = (cxid: number, request: ClientRequest): void => this.#attachment!.send(cxid, request)
}

function isSame(a: AuthRequest, b: AuthRequest): boolean {
  return a.scheme === b.scheme && a.auth.length === b.auth.length && a.auth.every((byte, at) => byte === b.auth[at])
}

/**
 * Closes a session that the client considers expired. The client's deadline is conservative, so the ensemble may still
 * have the session and its ephemeral znodes. They must be gone before the next session begins (S11).
 * @param options with the negotiated timeout of the session.
 * @param over is called once, unless the client leaves the attachment. No code means that the session was closed.
 * SESSION_EXPIRED means that it had already ended.
 */
function closeFormer(
  channel: Channel,
  options: AttachOptions,
  identities: readonly AuthRequest[],
  over: (code?: ErrorCode) => void,
): LiveAttachment {
  const last = identities.length + 1
  const { clock } = channel
  const since = clock.now()
  const ended = (code?: ErrorCode): void => {
    // After a whole lease without confirmation, the peer reports expiry on its own. Only the leader knows whether
    // the session has ended, so the client retries.
    const isGuess = code === 'SESSION_EXPIRED' && clock.now() - since >= leaseMs(options.timeoutMs)
    over(isGuess ? 'CONNECTION_LOSS' : code)
  }
  const answered = (cxid: number, code?: ErrorCode): void => {
    if (cxid !== last) return
    attachment.leave()
    ended(code)
  }
  const attachment = new LiveAttachment(channel, options, {
    attached: () => {
      for (const [index, credentials] of identities.entries()) attachment.send(index + 1, credentials)
      attachment.send(last, { kind: 'closeSession' })
    },
    reply: cxid => answered(cxid),
    failed: answered,
    event: () => undefined,
    serving: () => undefined,
    detached: ended,
  })
  return attachment
}
