/**
 * One socket to a server: sends the connect request, then carries requests, responses and watch events.
 *
 * - Requests are pipelined. All requests of one event-loop turn go out in one write.
 * - Callers get responses in request order, although ZooKeeper sends some early (`auth` replies and rejections).
 * - An oversized request is rejected locally, since the server would close the connection.
 * ZooKeeper: ClientCnxn.
 */
import type { ErrorCode } from '../../model/errors.ts'
import { type ErrorResponse, errorResponse, type Response } from '../../model/messages/response.ts'
import type { WatchEvent } from '../../model/messages/watch-event.ts'
import { later, sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { nextTick } from '../../platform/timers.ts'
import { FRAME_HEADER_BYTES, FrameDecoder } from '../../platform/transport/frame.ts'
import { UNSTORED } from '../jute/extensions.ts'
import { eventOf } from '../jute/model-values.ts'
import { NO_ZXID, OpCode, Xid } from '../jute/op-codes.ts'
import { JuteReader } from '../jute/reader.ts'
import * as records from '../jute/records.ts'
import { JuteWriter } from '../jute/writer.ts'
import { codeOf } from './calls/wire-answers.ts'
import type { WireCall } from './calls/wire-call.ts'
import type { Endpoint, WireDependencies, WireSocket } from './wire-dependencies.ts'

/** The upper bound of vivarium's `answerBytesMax`. Memory grows only with the bytes received. */
const ANSWER_BYTES_MAX = 1024 * 1024 * 1024
const XID_MAX = 0x7fffffff
/** Such an Apache ZooKeeper server sends a reply header with an error in place of a connect response. */
const NO_READ_ONLY_SESSION = 'the server has opened no session; a read-only one needs localSessionsEnabled'

/** The request was not sent. */
export interface Refusal {
  readonly kind: 'refused'
  readonly code: ErrorCode
}
export type Answer<R = Response> = R | ErrorResponse | Refusal
export type Answered<R = Response> = (answer: Answer<R>, zxid: Zxid) => void

interface ConnectionListener {
  granted?(session: records.ConnectResponse): void
  /** Called when bytes arrive, before they are decoded. */
  heard?(now: number): void
  /** True while responses and events of the last read are being delivered, one per tick. */
  isDelivering?(): boolean
  event?(event: WatchEvent): void
  draining?(): void
  /** Not called after `close`. */
  closed(why: string, code: ErrorCode): void
}

interface PendingRequest {
  readonly xid: number
  readonly read: WireCall<unknown>['read'] | undefined
  readonly answered: Answered<unknown>
  answer: unknown
  next: PendingRequest | undefined
}

export class WireConnection {
  listener: ConnectionListener
  readonly #socket: WireSocket
  readonly #clock: ClientClock
  readonly #frameBytesMax: number
  readonly #writer = new JuteWriter()
  readonly #decoder = new FrameDecoder({ frameBytesMax: ANSWER_BYTES_MAX, reusesBuffer: true })
  #first: PendingRequest | undefined
  #last: PendingRequest | undefined
  #xid = 0
  #zxid = ZERO
  #heardAt = Number.NEGATIVE_INFINITY
  #answeredAt = Number.NEGATIVE_INFINITY
  #stage: 'connecting' | 'granted' | 'closed' = 'connecting'

  constructor(
    deps: WireDependencies,
    endpoint: Endpoint,
    connectRequest: records.ConnectRequest,
    frameBytesMax: number,
    listener: ConnectionListener,
  ) {
    this.listener = listener
    this.#clock = deps.clock
    this.#frameBytesMax = frameBytesMax
    this.#socket = deps.dial(endpoint, {
      opened: () => {
        this.#writer.begin()
        records.connectRequest.write(this.#writer, connectRequest)
        this.#writer.end()
        this.#flush()
      },
      data: bytes => this.#take(bytes),
      // During the handshake, no call of the application is in flight.
      draining: () => (this.listener.draining ? this.listener.draining() : this.fail('it is stopping')),
      closed: why => this.fail(why),
    })
  }

  get isClosed(): boolean {
    return this.#stage === 'closed'
  }

  get hasUnanswered(): boolean {
    return this.#first !== undefined
  }

  /** When the last response arrived, or part of a frame that may be one. Watch events do not count. */
  get answeredAt(): number {
    return this.#decoder.midFrame ? this.#heardAt : this.#answeredAt
  }

  /** Call only after `granted`. If the connection ends first, `answered` is not called. */
  send<R>(call: WireCall<R>, answered: Answered<R>): void {
    if (this.isClosed) return
    const writer = this.#writer
    const before = writer.length
    const xid = this.#xidFor(call.opCode)
    if (before === 0) this.#flushSoon()
    writer.begin()
    writer.int(xid)
    writer.int(call.opCode)
    call.write(writer)
    writer.end()
    if (writer.length - before - FRAME_HEADER_BYTES <= this.#frameBytesMax)
      return this.#append(xid, call.read, answered, undefined)
    const earlier = writer.take().subarray(0, before)
    if (before > 0) this.#socket.write(earlier)
    this.completeLocally({ kind: 'refused', code: 'DATA_TOO_LARGE' }, answered)
  }

  /** Completes a request locally, in request order. */
  completeLocally<R>(answer: Answer<R>, answered: Answered<R>): void {
    this.#append(0, undefined, answered, answer)
    this.#deliver()
  }

  /** Closes the connection and notifies the listener. */
  fail(why: string, code: ErrorCode = 'CONNECTION_LOSS'): void {
    if (this.isClosed) return
    this.close()
    this.listener.closed(why, code)
  }

  close(): void {
    this.#stage = 'closed'
    this.#socket.close()
  }

  #xidFor(opCode: number): number {
    if (opCode === OpCode.auth) return Xid.auth
    if (opCode === OpCode.ping) return Xid.ping
    this.#xid = (this.#xid % XID_MAX) + 1
    return this.#xid
  }

  #append<R>(xid: number, read: PendingRequest['read'], answered: Answered<R>, answer: unknown): void {
    const pending: PendingRequest = { xid, read, answered: answered as Answered<unknown>, answer, next: undefined }
    if (this.#last === undefined) this.#first = pending
    else this.#last.next = pending
    this.#last = pending
  }

  readonly #flush = (): void => {
    if (this.#writer.length === 0 || this.isClosed) return
    // Wait for the requests that those deliveries trigger. Otherwise each event would cost a system call.
    if (this.listener.isDelivering?.()) void Promise.resolve().then(this.#flushSoon)
    else this.#socket.write(this.#writer.take())
  }

  readonly #flushSoon = (): void => nextTick(this.#flush)

  #take(bytes: Uint8Array): void {
    this.#heardAt = this.#clock.now()
    this.listener.heard?.(this.#heardAt)
    this.#decoder.push(bytes)
    try {
      while (!this.isClosed) {
        const frame = this.#decoder.next()
        if (frame === undefined) return
        if (this.#stage === 'granted') this.#read(new JuteReader(frame))
        else if (frame.length === records.replyHeader.bytesMin) this.fail(NO_READ_ONLY_SESSION)
        else this.#granted(records.connectResponse.read(new JuteReader(frame)))
      }
    } catch (error) {
      this.fail(`the answer is not in ZooKeeper's protocol (${(error as Error).message})`)
    }
  }

  #granted(session: records.ConnectResponse): void {
    this.#stage = 'granted'
    this.#answeredAt = this.#heardAt
    this.#decoder.established()
    this.listener.granted?.(session)
  }

  #read(reader: JuteReader): void {
    const xid = reader.int()
    const zxid = reader.zxid()
    const error = reader.int()
    if (xid === Xid.notification) return this.listener.event?.(eventOf(records.watcherEvent.read(reader), zxid))
    this.#answeredAt = this.#heardAt
    let pending = this.#first
    while (pending !== undefined && (pending.xid !== xid || pending.answer !== undefined)) pending = pending.next
    if (pending === undefined) reader.fail(`an answer to request ${xid}, which was not sent`)
    // Ignore the zxid of an early response: it is ahead of the responses still outstanding.
    if (pending === this.#first && !sameZxid(zxid, NO_ZXID)) this.#zxid = later(this.#zxid, zxid)
    const code = error === 0 || error === UNSTORED ? undefined : codeOf(error)
    const why = code && fatalCodes.get(code)
    if (why !== undefined) {
      if (code !== 'SESSION_MOVED') pending.answered({ kind: 'refused', code }, this.#zxid)
      return this.fail(why, code)
    }
    if (error === UNSTORED) pending.answer = readUnstored(reader, zxid, pending.read!)
    else pending.answer = code === undefined ? pending.read!(reader, zxid) : errorResponse(code)
    this.#deliver()
  }

  #deliver(): void {
    for (let pending = this.#first; pending?.answer !== undefined && !this.isClosed; pending = this.#first) {
      this.#first = pending.next
      if (this.#first === undefined) this.#last = undefined
      pending.answered(pending.answer, this.#zxid)
    }
  }
}

function readUnstored(reader: JuteReader, zxid: Zxid, read: WireCall<unknown>['read']): Response {
  const needs = reader.zxid()
  const error = reader.int()
  const response = error === 0 ? (read(reader, zxid) as Response) : errorResponse(codeOf(error))
  return { kind: 'unstored', needs, response }
}

/** The server sends nothing more after these codes. */
const fatalCodes = new Map<ErrorCode, string>([
  ['SESSION_EXPIRED', 'the session has expired'],
  ['SESSION_MOVED', 'the session has moved to another server'],
  ['AUTH_FAILED', 'the server has refused the credentials'],
  ['SESSION_CLOSED_REQUIRE_SASL_AUTH', 'the server requires valid credentials: pass the option sasl or auth'],
])
