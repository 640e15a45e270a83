/**
 * One connection of a ZooKeeper client. Its stages: preamble → attaching → attached → ending.
 *
 * - The first message must be a connect request or a four-letter word.
 * - Responses are sent in request order, each with the xid of its request (C2).
 * - A watch event is sent before any response that reflects its change, because both come from one FIFO (W1).
 * - Malformed input closes only this connection.
 * - If the client reads slowly, its requests wait. If too many wait, reading stops, and its session may expire.
 */
import type { Socket } from 'node:net'
import type { ChannelAttachment, ChannelReceiver } from '../../client/channel/channel.js'
import type { ErrorCode, Outcome, ReplyCode } from '../../model/errors.js'
import type { SessionId } from '../../model/ids.js'
import type { ClientRequest } from '../../model/messages/request.js'
import type { Response } from '../../model/messages/response.js'
import type { WatchEvent } from '../../model/messages/watch-event.js'
import { ZERO, type Zxid } from '../../model/zxid.js'
import { isOurLimit, replyCodeOf } from '../jute/error-codes.js'
import { OpCode } from '../jute/op-codes.js'
import type { JuteWriter } from '../jute/writer.js'
import { writeAnswer, writeChallenge, writeEvent, writeRefusal, writeSession } from './answer-frames.js'
import type { ConnectionPorts, Origin } from './connection-dependencies.js'
import { type FrameTaker, IncomingFrames } from './incoming-frames.js'
import type { Refusal } from './limits/client-port-limits.js'
import { AnswerRoom } from './limits/response-backpressure.js'
import { OutQueue } from './out-queue.js'
import { type Asked, AskedRequests, type Asker, SIGN_OF_LIFE } from './outstanding-requests.js'
import type { SaslExchange } from './tls/sasl-exchange.js'
import { Traffic } from './traffic.js'
import { readRequest, readSaslToken, readSessionRequest } from './wire-request.js'

export class ClientConnection implements ChannelReceiver, FrameTaker, Asker {
  readonly traffic = new Traffic()
  readonly origin: Origin
  readonly isSecure: boolean
  session: SessionId | undefined
  timeoutMs = 0
  #lastZxid: Zxid = ZERO
  readonly #socket: Socket
  readonly #ports: ConnectionPorts
  readonly #frames: IncomingFrames
  readonly #out: OutQueue
  readonly #room: AnswerRoom
  /** Bytes that `#push` wrote since the out queue was last empty. */
  #toldBytes = 0
  #stage: 'greeting' | 'attaching' | 'attached' | 'ending' = 'greeting'
  #attachment: ChannelAttachment | undefined
  #dataBytesMax = 0
  #sasl: SaslExchange | undefined
  /** The client accepts read-only service, and this peer has no leader. */
  #readOnly = false
  /** The connect request had the `readOnly` field. */
  #knowsReadOnly = false
  readonly #asked: AskedRequests
  /** A request that closes the connection was received. Later requests are ignored. */
  #lastTaken = false
  /** When the closing connection last sent bytes. */
  #endingSince = 0

  constructor(socket: Socket, origin: Origin, ports: ConnectionPorts) {
    this.#socket = socket
    this.#ports = ports
    this.#out = new OutQueue(socket, ports.clock, () => this.#sent())
    this.#room = new AnswerRoom(ports.limits.outQueueBytesMax, ports.shared)
    this.#asked = new AskedRequests(ports, this)
    this.origin = origin
    this.isSecure = 'encrypted' in socket
    this.#frames = new IncomingFrames(socket, ports, this)
    socket.on('close', () => this.#leave())
  }

  get outstanding(): number {
    return this.#asked.count
  }

  get isEnding(): boolean {
    return this.#stage === 'ending'
  }

  /** When an idle connection ends: at the expiry of its session, or at the timeout for the connect request. */
  get endsAt(): number {
    if (this.session === undefined) return this.origin.openedAt + this.#ports.limits.sessionlessTimeoutMs
    return this.#asked.lastAt + this.timeoutMs
  }

  /** Java's selector interest set: 1 while the socket is being read, plus 4 if bytes are unsent. */
  get interest(): number {
    return (this.#socket.isPaused() ? 0 : 1) + (this.#out.bytes > 0 ? 4 : 0)
  }

  /** Closes the connection and drops unsent frames. The session stays alive. */
  giveUp(passed?: Refusal): void {
    if (passed !== undefined) this.#ports.refused(passed, this.origin)
    this.#leave()
    this.#socket.destroy()
  }

  /** Called periodically. Closes the connection if it has exceeded a time limit. */
  sweep(now: number): void {
    const { sessionlessTimeoutMs, frameTimeoutMs } = this.#ports.limits
    this.#out.rest()
    const sessionless = this.#stage === 'greeting' || this.#stage === 'attaching'
    if (sessionless && now - this.origin.openedAt > sessionlessTimeoutMs) this.giveUp()
    else if (this.#frames.isLate(now)) this.giveUp()
    else if (this.isEnding && now - this.#endingSince > frameTimeoutMs) this.giveUp()
  }

  // --- input from the client

  isBlocked(): boolean {
    if (this.#stage === 'attaching' || this.isEnding || this.#lastTaken) return true
    const { limits, shared } = this.#ports
    const own = this.#asked.count + this.#room.count
    if (own >= limits.connectionOutstandingMax || this.#room.bytes > limits.frameBytesMax) return true
    if (own === 0 || !shared.crowded) return false
    shared.wait(this)
    return true
  }

  /** Resumes after back-pressure. Closes a half-closed connection after its last response. */
  goOn(): void {
    this.#ask()
    this.#frames.goOn()
    if (this.#frames.isOver && this.#asked.count === 0 && this.#room.count === 0) this.end()
  }

  take(frame: Uint8Array): void {
    for (const traffic of [this.traffic, this.#ports.traffic]) traffic.received += 1
    if (this.#stage === 'greeting') this.#attach(frame)
    else this.#request(frame)
  }

  #attach(frame: Uint8Array): void {
    const { readOnly, ...asked } = readSessionRequest(frame)
    const { tokens, localSessions } = this.#ports
    if (!this.#ports.serves()) return this.giveUp()
    const isNew = asked.resume === undefined
    if (!tokens.take(isNew ? (localSessions ? 'local' : 'global') : 'renew')) return this.giveUp('connectionTokensMax')
    this.#stage = 'attaching'
    this.#ports.introduced(this.origin)
    this.#knowsReadOnly = readOnly !== undefined
    this.#frames.established()
    this.#readOnly = readOnly === true && this.#ports.readOnly()
    const attach = (): void => {
      const channel = this.#ports.channel(this.origin)
      this.#dataBytesMax = channel.dataBytesMax
      this.#attachment = channel.attach({ ...asked, readOnly: this.#readOnly }, this)
    }
    if (isNew) this.#asked.open(attach)
    else attach()
  }

  #request(frame: Uint8Array): void {
    if (!this.#ports.shared.admits(frame.length)) return this.giveUp('largeRequestBytesMax')
    let request = readRequest(frame, this.#dataBytesMax)
    if (request.opCode === OpCode.sasl) {
      this.#sasl ??= this.#ports.sasl(this.origin)
      const step = this.#sasl.step(readSaslToken(frame), this.origin.place)
      if ('challenge' in step) return this.#tell(writer => writeChallenge(writer, request.xid, step.challenge))
      request = { ...request, translated: step }
    }
    if (request.translated.isMarked) this.#out.recordPerFrame = false
    this.#lastTaken = request.translated.last === true
    this.#room.add({ request, bytes: frame.length })
    this.#ask()
    if (this.#room.count > 0) this.#asked.touch()
  }

  /** Submits the waiting requests whose responses fit into the out queue. */
  #ask(): void {
    const { shared } = this.#ports
    while (this.#room.count > 0) {
      if (this.#asked.count > 0 && shared.crowded) return shared.wait(this)
      const next = this.#room.next(this.#asked.count, this.#out.bytes)
      if (next === undefined) return
      this.#asked.add(next.request, next.bytes)
    }
  }

  /** Called when a socket write completes. */
  #sent(): void {
    if (this.#out.bytes === 0) this.#toldBytes = 0
    this.#endingSince = this.#ports.clock.now()
    this.goOn()
  }

  /** Forwards a request that has passed the throttle. On a closed connection this can only be its closeSession. */
  send(cxid: number, request: ClientRequest): void {
    this.#attachment?.send(cxid, request)
    if (this.isEnding) this.#attachment?.detach()
  }

  // --- callbacks of the channel

  attached(granted: Parameters<ChannelReceiver['attached']>[0]): void {
    const since = this.#asked.opened()
    if (since !== undefined) this.#answered({ opCode: OpCode.createSession, xid: 0, since }, ZERO, 0)
    this.#stage = 'attached'
    this.#readOnly = granted.readOnly === true
    this.session = granted.session
    this.timeoutMs = granted.timeoutMs
    this.#write(writer => writeSession(writer, granted, this.#readOnlyAsTold))
    this.goOn()
  }

  reply(cxid: number, zxid: Zxid, response: Response): void {
    if (this.isEnding) return
    const asked = this.#asked.take(cxid)
    const code = asked.translated.refusal ?? (response.kind === 'error' ? response.code : undefined)
    this.#answer(asked, zxid, code, response)
  }

  failed(cxid: number, code: ErrorCode, outcome: Outcome): void {
    if (code === 'AUTH_FAILED' || code === 'SESSION_CLOSED_REQUIRE_SASL_AUTH') return this.#turnedAway(cxid, code)
    const replyCode = outcome === 'not-applied' && isOurLimit(code) ? replyCodeOf(code) : undefined
    // No ZooKeeper code expresses this failure, so the client sees a connection loss.
    if (replyCode === undefined || this.#asked.first?.cxid !== cxid) return this.end()
    this.#answer(this.#asked.take(cxid), this.#lastZxid, replyCode, undefined)
  }

  /** Sends the error at once, ahead of the responses to earlier requests, and closes the connection. */
  #turnedAway(cxid: number, code: ReplyCode): void {
    const asked = this.#asked.find(cxid)
    if (asked !== undefined) this.#write(writer => writeRefusal(writer, asked, code))
    this.end()
  }

  event(event: WatchEvent): void {
    this.#tell(writer => writeEvent(writer, event))
  }

  /** Writes a frame that is exempt from back-pressure. Too many unsent bytes of such frames close the connection. */
  #tell(frame: (writer: JuteWriter) => void): void {
    this.#toldBytes += this.#write(frame, 'event')
    if (this.#toldBytes > this.#ports.limits.outQueueBytesMax) this.giveUp()
  }

  /** Without a quorum, only read-only clients stay connected. After a stall, all wait for the leader to confirm. */
  serving(serving: boolean, confirming = false): void {
    if (!serving && !confirming && !this.#readOnly) this.end()
  }

  detached(code: ErrorCode): void {
    if (this.#stage === 'attaching' && code === 'SESSION_EXPIRED')
      this.#write(writer => writeSession(writer, undefined, this.#readOnlyAsTold))
    this.end()
  }

  // --- output to the client

  /** Undefined for a client without read-only support. */
  get #readOnlyAsTold(): boolean | undefined {
    return this.#knowsReadOnly ? this.#readOnly : undefined
  }

  #answer(asked: Asked, zxid: Zxid, code: ReplyCode | undefined, response: Response | undefined): void {
    this.#lastZxid = zxid
    if (asked.translated !== SIGN_OF_LIFE.translated) {
      const bytes = this.#write(writer => writeAnswer(writer, asked, zxid, code, response))
      this.#answered(asked, zxid, bytes)
      this.#room.answered(asked.opCode, bytes)
    }
    if (asked.translated.last) this.end()
    this.#asked.over(asked)
    this.goOn()
  }

  #answered({ opCode, xid, since }: Pick<Asked, 'opCode' | 'xid' | 'since'>, zxid: Zxid, bytes: number): void {
    const answer = { opCode, xid, zxid, bytes, since, at: this.#ports.clock.now() }
    for (const traffic of [this.traffic, this.#ports.traffic]) traffic.answered(answer)
  }

  #write(frame: (writer: JuteWriter) => void, as: 'frame' | 'event' = 'frame'): number {
    if (this.isEnding) return 0
    const bytes = this.#out[as](frame)
    for (const traffic of [this.traffic, this.#ports.traffic]) traffic.sent += 1
    return bytes
  }

  // --- closing

  /** Flushes the out queue, then closes the connection. */
  end(text?: string): void {
    if (this.isEnding) return
    this.#leave()
    this.#out.end(text)
  }

  /** Detaches from the session, which stays alive. */
  #leave(): void {
    if (this.isEnding) return
    for (const { request, bytes } of this.#room.rest()) this.#asked.add(request, bytes)
    this.#stage = 'ending'
    this.#endingSince = this.#ports.clock.now()
    if (!this.#asked.clear()) this.#attachment?.detach()
    this.#ports.shared.forget(this)
  }
}
