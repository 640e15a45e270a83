/**
 * One connection of a ZooKeeper client. Its stages: greeting → attaching → attached → ending.
 *
 * - Before a session exists, only a ConnectRequest or a four-letter word is understood.
 * - Answers leave in the order of the requests, each with the xid of its request (C2).
 * - An event leaves before any answer that reflects its change, because both come from one FIFO (W1).
 * - Unreadable input ends this connection only.
 * - If the client reads slowly, its requests wait. If too many wait, it is not read from, and its session may expire.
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
  /** Bytes that `#tell` wrote since the queue was last empty. */
  #toldBytes = 0
  #stage: 'greeting' | 'attaching' | 'attached' | 'ending' = 'greeting'
  #attachment: ChannelAttachment | undefined
  #dataBytesMax = 0
  #sasl: SaslExchange | undefined
  /** The client accepts read-only service, and this peer has no leader. */
  #readOnly = false
  /** The client knows of read-only servers. */
  #knowsReadOnly = false
  readonly #asked: AskedRequests
  /** A request that ends the connection was taken. No later one is taken. */
  #lastTaken = false
  /** When bytes last left the ending connection. */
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

  /** Unanswered requests. */
  get outstanding(): number {
    return this.#asked.count
  }

  get isEnding(): boolean {
    return this.#stage === 'ending'
  }

  /** When the connection ends if the client stays silent: its session expires, or it did not ask for one in time. */
  get endsAt(): number {
    if (this.session === undefined) return this.origin.openedAt + this.#ports.limits.sessionlessTimeoutMs
    return this.#asked.lastAt + this.timeoutMs
  }

  /** Java's interest set of a selector: 1 if the connection is read from, plus 4 if bytes are unsent. */
  get interest(): number {
    return (this.#socket.isPaused() ? 0 : 1) + (this.#out.bytes > 0 ? 4 : 0)
  }

  /** Closes the connection without sending the rest. Its session lives on. */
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

  // --- what the client sends

  isBlocked(): boolean {
    if (this.#stage === 'attaching' || this.isEnding || this.#lastTaken) return true
    const { limits, shared } = this.#ports
    const own = this.#asked.count + this.#room.count
    if (own >= limits.connectionOutstandingMax || this.#room.bytes > limits.frameBytesMax) return true
    if (own === 0 || !shared.crowded) return false
    shared.wait(this)
    return true
  }

  /** There may be room for requests again. Ends a half-closed connection after its last answer. */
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

  /** Sends the waiting requests whose answers have room. */
  #ask(): void {
    const { shared } = this.#ports
    while (this.#room.count > 0) {
      if (this.#asked.count > 0 && shared.crowded) return shared.wait(this)
      const next = this.#room.next(this.#asked.count, this.#out.bytes)
      if (next === undefined) return
      this.#asked.add(next.request, next.bytes)
    }
  }

  /** Some bytes have left. */
  #sent(): void {
    if (this.#out.bytes === 0) this.#toldBytes = 0
    this.#endingSince = this.#ports.clock.now()
    this.goOn()
  }

  /** A request has its turn. After the connection has ended, this can only be its closeSession. */
  send(cxid: number, request: ClientRequest): void {
    this.#attachment?.send(cxid, request)
    if (this.isEnding) this.#attachment?.detach()
  }

  // --- what the channel tells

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
    // No answer can express this failure. The client sees its connection lost.
    if (replyCode === undefined || this.#asked.first?.cxid !== cxid) return this.end()
    this.#answer(this.#asked.take(cxid), this.#lastZxid, replyCode, undefined)
  }

  /** Sends the refusal at once, ahead of the answers to earlier requests, and ends the connection. */
  #turnedAway(cxid: number, code: ReplyCode): void {
    const asked = this.#asked.find(cxid)
    if (asked !== undefined) this.#write(writer => writeRefusal(writer, asked, code))
    this.end()
  }

  event(event: WatchEvent): void {
    this.#tell(writer => writeEvent(writer, event))
  }

  /** Writes a frame that cannot wait for room. Too many unread bytes of such frames end the connection. */
  #tell(frame: (writer: JuteWriter) => void): void {
    this.#toldBytes += this.#write(frame, 'event')
    if (this.#toldBytes > this.#ports.limits.outQueueBytesMax) this.giveUp()
  }

  /** Outside a working ensemble, clients that are not read-only go elsewhere. After a stall they wait for the leader. */
  serving(serving: boolean, confirming = false): void {
    if (!serving && !confirming && !this.#readOnly) this.end()
  }

  detached(code: ErrorCode): void {
    if (this.#stage === 'attaching' && code === 'SESSION_EXPIRED')
      this.#write(writer => writeSession(writer, undefined, this.#readOnlyAsTold))
    this.end()
  }

  // --- what the client is sent

  /** Undefined for a client that does not know of read-only servers. */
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

  // --- the end

  /** Sends what is written, then closes the connection. */
  end(text?: string): void {
    if (this.isEnding) return
    this.#leave()
    this.#out.end(text)
  }

  /** Leaves the session, which lives on without this connection. */
  #leave(): void {
    if (this.isEnding) return
    for (const { request, bytes } of this.#room.rest()) this.#asked.add(request, bytes)
    this.#stage = 'ending'
    this.#endingSince = this.#ports.clock.now()
    if (!this.#asked.clear()) this.#attachment?.detach()
    this.#ports.shared.forget(this)
  }
}
