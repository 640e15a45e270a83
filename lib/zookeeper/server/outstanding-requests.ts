/**
 * The outstanding requests of one connection, in order. Some of them may be waiting in the request throttle.
 *
 * - Requests reach the channel in order. A response always belongs to the first outstanding request (C2).
 * - The shared limits of the port count each request once on arrival and once on completion.
 */

import { invariant } from '../../model/invariant.js'
import type { ClientRequest } from '../../model/messages/request.js'
import type { ClientClock } from '../../platform/clock.js'
import { OpCode } from '../jute/op-codes.js'
import { refused, type Translated } from '../jute/translate.js'
import type { ClientPortLimits } from './limits/client-port-limits.js'
import type { RequestThrottle, Throttled } from './limits/request-throttle.js'
import type { SharedLimits } from './limits/shared-limits.js'
import type { Traffic } from './traffic.js'
import type { WireRequest } from './wire-request.js'

export interface AskedPorts {
  readonly limits: Pick<ClientPortLimits, 'throttledOpWaitMs'>
  readonly shared: SharedLimits
  readonly throttle: RequestThrottle
  readonly clock: ClientClock
  /** Statistics of the whole port. */
  readonly traffic: Pick<Traffic, 'throttledOps' | 'dropped'>
}

/** The connection that the requests belong to. */
export interface Asker {
  readonly timeoutMs: number
  send(cxid: number, request: ClientRequest): void
  giveUp(): void
}

export class Asked implements Throttled {
  /** The request's number on the channel. `xid` is its number on the wire. */
  readonly cxid: number
  readonly xid: number
  readonly opCode: number
  translated: Translated
  /** Length of its frame. */
  readonly bytes: number
  readonly since: number
  readonly #asker: Asker
  readonly #ports: AskedPorts

  constructor(cxid: number, { xid, opCode, translated }: WireRequest, bytes: number, asker: Asker, ports: AskedPorts) {
    this.cxid = cxid
    this.xid = xid
    this.opCode = opCode
    this.translated = translated
    this.bytes = bytes
    this.since = ports.clock.now()
    this.#asker = asker
    this.#ports = ports
  }

  get endsSession(): boolean {
    return this.opCode === OpCode.closeSession
  }
  get lateAfterMs(): number {
    return this.endsSession ? Number.POSITIVE_INFINITY : this.#asker.timeoutMs
  }

  /** Sends the request. One that waited too long fails with THROTTLED_OP, in request order. */
  pass(waitedMs: number): void {
    const { limits, traffic } = this.#ports
    const max = limits.throttledOpWaitMs
    if (max > 0 && waitedMs > max && this.#maySayThrottled) {
      this.translated = refused('THROTTLED_OP')
      traffic.throttledOps += 1
    }
    this.#asker.send(this.cxid, this.translated.request)
  }

  drop(): void {
    this.#ports.traffic.dropped += 1
    this.#asker.giveUp()
  }

  get #maySayThrottled(): boolean {
    return this.opCode !== OpCode.ping && this.translated.request.kind !== 'auth' && this.translated.last !== true
  }
}

/** A ping that keeps the session alive while the client's requests are held back. The client gets no response. */
export const SIGN_OF_LIFE: WireRequest = {
  xid: 0,
  opCode: OpCode.ping,
  translated: { request: { kind: 'ping' }, answer: () => {} },
}

export class AskedRequests {
  readonly #ports: AskedPorts
  readonly #asker: Asker
  /** When the last request arrived. */
  lastAt: number
  #isTelling = false
  #lastCxid = 0
  #asked: Asked[] = []
  /** The pending request for a new session. */
  #opening: Throttled | undefined

  constructor(ports: AskedPorts, asker: Asker) {
    this.#ports = ports
    this.#asker = asker
    this.lastAt = ports.clock.now()
  }

  get count(): number {
    return this.#asked.length
  }
  get first(): Asked | undefined {
    return this.#asked[0]
  }

  /** A new session passes through the throttle like any request. */
  open(begin: () => void): void {
    const since = this.#ports.clock.now()
    this.#opening = { since, lateAfterMs: Number.POSITIVE_INFINITY, pass: begin, drop: () => this.#asker.giveUp() }
    this.#ports.throttle.submit(this.#opening)
  }

  /** Call when the session is open. Returns when it was requested, or undefined for a resumed session. */
  opened(): number | undefined {
    const since = this.#opening?.since
    if (since !== undefined) this.#ports.throttle.over()
    this.#opening = undefined
    return since
  }

  add(request: WireRequest, bytes: number): void {
    const { shared, throttle } = this.#ports
    this.#lastCxid += 1
    const asked = new Asked(this.#lastCxid, request, bytes, this.#asker, this.#ports)
    this.#asked.push(asked)
    this.lastAt = asked.since
    shared.asked(bytes)
    throttle.submit(asked)
  }

  /** Keeps the session alive with a ping when a request arrives and is held back. */
  touch(): void {
    this.lastAt = this.#ports.clock.now()
    if (this.#isTelling) return
    this.#isTelling = true
    this.add(SIGN_OF_LIFE, 0)
  }

  find(cxid: number): Asked | undefined {
    return this.#asked.find(each => each.cxid === cxid)
  }

  /** Removes the request whose response has arrived. Call `complete` once the response is written. */
  take(cxid: number): Asked {
    const asked = this.#asked.shift()
    invariant(asked?.cxid === cxid, 'answers come in the order of the requests')
    return asked
  }

  over({ bytes, translated }: Asked): void {
    if (translated === SIGN_OF_LIFE.translated) this.#isTelling = false
    this.#ports.shared.freed(bytes)
    this.#ports.throttle.over()
    this.#ports.shared.answered()
  }

  /**
   * Drops the outstanding requests of a closed connection. True if a closeSession still waits in the throttle;
   * `send` is then called for it later.
   */
  clear(): boolean {
    const { shared, throttle } = this.#ports
    const asked = this.#asked
    this.#asked = []
    const waiting = asked.filter(each => throttle.isWaiting(each))
    const [first] = waiting
    const outlives = first?.endsSession === true && throttle.outlive(first)
    for (const each of asked) shared.freed(each.bytes)
    // No request follows a closeSession.
    if (!outlives) for (const each of waiting) throttle.forget(each)
    if (this.#opening !== undefined && throttle.isWaiting(this.#opening)) throttle.forget(this.#opening)
    else this.opened()
    this.#opening = undefined
    if (asked.length > 0) shared.answered(asked.length)
    throttle.over(asked.length - waiting.length)
    return outlives
  }
}
