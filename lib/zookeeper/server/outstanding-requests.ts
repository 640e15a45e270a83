/**
 * The outstanding requests of one connection, in order. Some of them may be waiting in the request throttle.
 *
 * - Requests reach the channel in order. A response always belongs to the first outstanding request (C2).
 * - The shared limits of the port count each request once on arrival and once on completion.
 */

import { invariant } from '../../model/invariant.ts'
import type { ClientRequest } from '../../model/messages/request.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { OpCode } from '../jute/op-codes.ts'
import { refused, type Translated } from '../jute/translate.ts'
import type { ClientPortLimits } from './limits/client-port-limits.ts'
import type { RequestThrottle, Throttled } from './limits/request-throttle.ts'
import type { SharedLimits } from './limits/shared-limits.ts'
import type { Traffic } from './traffic.ts'
import type { WireRequest } from './wire-frames.ts'

export interface RequestDependencies {
  readonly limits: Pick<ClientPortLimits, 'throttledOpWaitMs'>
  readonly shared: SharedLimits
  readonly throttle: RequestThrottle
  readonly clock: ClientClock
  /** Statistics of the whole port. */
  readonly traffic: Pick<Traffic, 'throttledOps' | 'dropped'>
}

/** The connection that the requests belong to. */
export interface RequestOwner {
  readonly timeoutMs: number
  send(cxid: number, request: ClientRequest): void
  abort(): void
}

export class OutstandingRequest implements Throttled {
  /** The request's number on the channel. `xid` is its number on the wire. */
  readonly cxid: number
  readonly xid: number
  readonly opCode: number
  translated: Translated
  /** Length of its frame. */
  readonly bytes: number
  readonly since: number
  readonly #owner: RequestOwner
  readonly #deps: RequestDependencies

  constructor(
    cxid: number,
    { xid, opCode, translated }: WireRequest,
    bytes: number,
    owner: RequestOwner,
    deps: RequestDependencies,
  ) {
    this.cxid = cxid
    this.xid = xid
    this.opCode = opCode
    this.translated = translated
    this.bytes = bytes
    this.since = deps.clock.now()
    this.#owner = owner
    this.#deps = deps
  }

  get endsSession(): boolean {
    return this.opCode === OpCode.closeSession
  }
  get lateAfterMs(): number {
    return this.endsSession ? Number.POSITIVE_INFINITY : this.#owner.timeoutMs
  }

  /** Sends the request. One that waited too long fails with THROTTLED_OP, in request order. */
  pass(waitedMs: number): void {
    const { limits, traffic } = this.#deps
    const max = limits.throttledOpWaitMs
    if (max > 0 && waitedMs > max && this.#mayBeThrottled) {
      this.translated = refused('THROTTLED_OP')
      traffic.throttledOps += 1
    }
    this.#owner.send(this.cxid, this.translated.request)
  }

  drop(): void {
    this.#deps.traffic.dropped += 1
    this.#owner.abort()
  }

  get #mayBeThrottled(): boolean {
    return this.opCode !== OpCode.ping && this.translated.request.kind !== 'auth' && this.translated.last !== true
  }
}

/** A ping that keeps the session alive while the client's requests are held back. The client gets no response. */
export const KEEP_ALIVE_PING: WireRequest = {
  xid: 0,
  opCode: OpCode.ping,
  translated: { request: { kind: 'ping' }, answer: () => {} },
}

/** More than the requests of any handshake. */
const HANDSHAKE_CXIDS = 1024

export class OutstandingRequests {
  readonly #deps: RequestDependencies
  readonly #owner: RequestOwner
  /** When the last request arrived. */
  lastAt: number
  #isPinging = false
  #lastCxid = 0
  #outstanding: OutstandingRequest[] = []
  /** The pending request for a new session. */
  #opening: Throttled | undefined

  constructor(deps: RequestDependencies, owner: RequestOwner) {
    this.#deps = deps
    this.#owner = owner
    this.lastAt = deps.clock.now()
  }

  get count(): number {
    return this.#outstanding.length
  }
  get first(): OutstandingRequest | undefined {
    return this.#outstanding[0]
  }

  /** A new session passes through the throttle like any request. */
  open(begin: () => void): void {
    const since = this.#deps.clock.now()
    this.#opening = { since, lateAfterMs: Number.POSITIVE_INFINITY, pass: begin, drop: () => this.#owner.abort() }
    this.#deps.throttle.submit(this.#opening)
  }

  /** Call when the session is open. Returns when it was requested, or undefined for a resumed session. */
  opened(): number | undefined {
    const since = this.#opening?.since
    if (since !== undefined) this.#deps.throttle.release()
    this.#opening = undefined
    return since
  }

  add(request: WireRequest, bytes: number): void {
    const { shared, throttle } = this.#deps
    this.#lastCxid += 1
    const pending = new OutstandingRequest(this.#lastCxid, request, bytes, this.#owner, this.#deps)
    this.#outstanding.push(pending)
    this.lastAt = pending.since
    shared.submitted(bytes)
    throttle.submit(pending)
  }

  /**
   * Numbers later requests above those of a handshake. The core matches txns to requests by cxid, and must not take the
   * fence that the client sends on its next connection for a request of this one.
   */
  skipHandshakeCxids(): void {
    this.#lastCxid = Math.max(this.#lastCxid, HANDSHAKE_CXIDS)
  }

  /** Keeps the session alive with a ping when a request arrives and is held back. */
  touch(): void {
    this.lastAt = this.#deps.clock.now()
    if (this.#isPinging) return
    this.#isPinging = true
    this.add(KEEP_ALIVE_PING, 0)
  }

  find(cxid: number): OutstandingRequest | undefined {
    return this.#outstanding.find(each => each.cxid === cxid)
  }

  /** Removes the request whose response has arrived. Call `complete` once the response is written. */
  take(cxid: number): OutstandingRequest {
    const pending = this.#outstanding.shift()
    invariant(pending?.cxid === cxid, 'answers come in the order of the requests')
    return pending
  }

  complete({ bytes, translated }: OutstandingRequest): void {
    if (translated === KEEP_ALIVE_PING.translated) this.#isPinging = false
    this.#deps.shared.free(bytes)
    this.#deps.throttle.release()
    this.#deps.shared.answered()
  }

  /**
   * Drops the outstanding requests of a closed connection. True if a closeSession still waits in the throttle;
   * `send` is then called for it later.
   */
  clear(): boolean {
    const { shared, throttle } = this.#deps
    const pending = this.#outstanding
    this.#outstanding = []
    const waiting = pending.filter(each => throttle.isWaiting(each))
    const [first] = waiting
    const outlives = first?.endsSession === true && throttle.outlive(first)
    for (const each of pending) shared.free(each.bytes)
    // No request follows a closeSession.
    if (!outlives) for (const each of waiting) throttle.forget(each)
    if (this.#opening !== undefined && throttle.isWaiting(this.#opening)) throttle.forget(this.#opening)
    else this.opened()
    this.#opening = undefined
    if (pending.length > 0) shared.answered(pending.length)
    throttle.release(pending.length - waiting.length)
    return outlives
  }
}
