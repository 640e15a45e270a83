/**
 * A minimal client of ZooKeeper's protocol over a socket. It sends any request, valid or not.
 * It keeps everything that comes back, in order. It does not reconnect or ping by itself.
 */
import { connect as dial, type Socket } from 'node:net'
import type { SessionId } from '../../../lib/model/ids.ts'
import { ZERO, type Zxid } from '../../../lib/model/zxid.ts'
import { DigestMd5Client } from '../../../lib/platform/auth/digest-md5.ts'
import { FrameDecoder } from '../../../lib/platform/transport/frame.ts'
import { vivariumMark } from '../../../lib/zookeeper/jute/extensions.ts'
import { OpCode, Xid } from '../../../lib/zookeeper/jute/op-codes.ts'
import { JuteReader } from '../../../lib/zookeeper/jute/reader.ts'
import * as records from '../../../lib/zookeeper/jute/records.ts'
import type { Jute } from '../../../lib/zookeeper/jute/schema.ts'
import { JuteWriter } from '../../../lib/zookeeper/jute/writer.ts'

/** A frame after the ConnectResponse. */
export interface WireFrame {
  readonly xid: number
  readonly zxid: Zxid
  readonly err: number
  /** The bytes after the header. */
  readonly body: Uint8Array
}

export interface ConnectOptions {
  readonly timeOut?: number
  readonly session?: SessionId
  readonly passwd?: Uint8Array
  readonly lastZxidSeen?: Zxid
  /** Undefined leaves out the field, as clients before 3.4 do. */
  readonly readOnly?: boolean | undefined
}

/** The records of the requests that `post` and `call` send by name. */
const requests = {
  addWatch: records.addWatchRequest,
  auth: records.authPacket,
  closeSession: undefined,
  create: records.createRequest,
  exists: records.watchRequest,
  getData: records.watchRequest,
  ping: undefined,
  sasl: records.saslToken,
  setData: records.setDataRequest,
  setWatches: records.setWatchesRequest,
  sync: records.syncRequest,
  whoAmI: vivariumMark,
}
const responses = {
  create: records.pathResponse,
  getData: records.dataResponse,
  sasl: records.saslToken,
  whoAmI: records.clientInfos,
}
type ValueOf<Record> = Record extends Jute<infer Value> ? Value : undefined
type RequestName = keyof typeof requests
type BodyOf<Name extends RequestName> = ValueOf<(typeof requests)[Name]>

export class WireClient {
  readonly socket: Socket
  readonly #decoder = new FrameDecoder({ firstFrameBytesMax: 4 * 1024 * 1024, frameBytesMax: 4 * 1024 * 1024 })
  readonly frames: WireFrame[] = []
  #response: records.ConnectResponse | undefined
  /** The bytes of the ConnectResponse as received. */
  responseBytes: Uint8Array | undefined
  ended = false
  #listeners: (() => void)[] = []
  #lastXid = 0

  private constructor(socket: Socket) {
    this.socket = socket
    socket.setNoDelay(true)
    socket.on('data', chunk => this.#receive(chunk as Buffer))
    socket.on('error', () => {})
    socket.on('close', () => {
      this.ended = true
      this.#notify()
    })
  }

  /** Opens a connection without sending anything. */
  static async open(port: number): Promise<WireClient> {
    const socket = dial(port, '127.0.0.1')
    await new Promise<void>((resolve, reject) => socket.once('connect', resolve).once('error', reject))
    return new WireClient(socket)
  }

  /** Requests a session. If it is refused, `response.timeOut` is 0, or the connection has ended without an answer. */
  static async connect(port: number, options: ConnectOptions = {}): Promise<WireClient> {
    return (await WireClient.open(port)).#handshake(options)
  }

  /** The same over a socket that the caller has dialled: TLS, or a Unix socket. */
  static over(socket: Socket, options: ConnectOptions = {}): Promise<WireClient> {
    return new WireClient(socket).#handshake(options)
  }

  async #handshake(options: ConnectOptions): Promise<WireClient> {
    this.hello(options)
    await this.until(() => this.#response !== undefined || this.ended)
    return this
  }

  hello({ timeOut = 10_000, session, passwd, lastZxidSeen = ZERO, ...rest }: ConnectOptions = {}): void {
    this.frame(writer =>
      records.connectRequest.write(writer, {
        protocolVersion: 0,
        lastZxidSeen,
        timeOut,
        sessionId: session ?? records.NO_SESSION,
        passwd: passwd ?? new Uint8Array(records.PASSWORD_BYTES),
        readOnly: 'readOnly' in rest ? rest.readOnly : false,
      }),
    )
  }

  get response(): records.ConnectResponse {
    if (this.#response === undefined) throw new Error('no ConnectResponse has come')
    return this.#response
  }

  get session(): { readonly session: SessionId; readonly passwd: Uint8Array } {
    const { sessionId, passwd } = this.response
    return { session: sessionId, passwd: passwd ?? new Uint8Array(0) }
  }

  /** Sends one frame with this content. */
  frame(write: (writer: JuteWriter) => void): void {
    const writer = new JuteWriter()
    writer.begin()
    write(writer)
    writer.end()
    this.socket.write(writer.take())
  }

  /** Sends a request; returns its xid. */
  send<B>(type: number, body: Jute<B>, value: B, xid?: number): number
  send(type: number, body?: undefined, value?: undefined, xid?: number): number
  send<B>(type: number, body?: Jute<B>, value?: B, xid = this.nextXid()): number {
    this.frame(writer => {
      records.requestHeader.write(writer, { xid, type })
      body?.write(writer, value as B)
    })
    return xid
  }

  nextXid(): number {
    this.#lastXid += 1
    return this.#lastXid
  }

  /** Sends a request and waits for its answer. */
  async ask<B>(type: number, body?: Jute<B>, value?: B): Promise<WireFrame> {
    return this.answer(this.send(type, body as Jute<B>, value as B))
  }

  /** Sends a request by its name, and returns its xid. Without `body` it sends only the header. */
  post<Name extends RequestName>(name: Name, body?: BodyOf<Name>, xid?: number): number {
    const record = body === undefined ? undefined : requests[name]
    return this.send(OpCode[name], record as Jute<unknown>, body, xid)
  }

  /** @example const { err } = await client.call('exists', { path: '/a', watch: false }) */
  call<Name extends RequestName>(name: Name, body?: BodyOf<Name>): Promise<WireFrame> {
    return this.answer(this.post(name, body))
  }

  async ping(): Promise<WireFrame> {
    const before = this.frames.filter(({ xid }) => xid === Xid.ping).length
    this.send(OpCode.ping, undefined, undefined, Xid.ping)
    await this.until(() => this.frames.filter(({ xid }) => xid === Xid.ping).length > before)
    return this.frames.filter(({ xid }) => xid === Xid.ping).at(-1)!
  }

  async answer(xid: number): Promise<WireFrame> {
    await this.until(() => this.frames.some(frame => frame.xid === xid) || this.ended)
    const found = this.frames.find(frame => frame.xid === xid)
    if (found === undefined) throw new Error(`the connection has ended without an answer to ${xid}`)
    return found
  }

  /** The events received so far, with their positions among the frames. */
  get events(): { readonly type: number; readonly path: string; readonly zxid: Zxid }[] {
    return this.frames
      .filter(({ xid }) => xid === Xid.notification)
      .map(({ body, zxid }) => {
        const { type, path } = records.watcherEvent.read(new JuteReader(body))
        return { type, path, zxid }
      })
  }

  async until(condition: () => boolean, withinMs = 15_000): Promise<void> {
    const deadline = Date.now() + withinMs
    while (!condition()) {
      if (Date.now() > deadline) throw new Error(`not so within ${withinMs} ms: ${condition}`)
      await new Promise<void>(resolve => {
        const timer = setTimeout(resolve, Math.max(1, deadline - Date.now()))
        this.#listeners.push(() => {
          clearTimeout(timer)
          resolve()
        })
      })
    }
  }

  async close(): Promise<void> {
    this.socket.destroy()
    await this.until(() => this.ended)
  }

  #receive(chunk: Buffer): void {
    this.#decoder.push(chunk)
    for (let frame = this.#decoder.next(); frame !== undefined; frame = this.#decoder.next()) this.#take(frame)
    this.#notify()
  }

  #take(frame: Uint8Array): void {
    const reader = new JuteReader(frame)
    if (this.#response === undefined) {
      this.responseBytes = frame.slice()
      this.#response = records.connectResponse.read(reader)
      return
    }
    const { xid, zxid, err } = records.replyHeader.read(reader)
    this.frames.push({ xid, zxid, err, body: frame.slice(16) })
  }

  #notify(): void {
    const listeners = this.#listeners
    this.#listeners = []
    for (const listener of listeners) listener()
  }
}

/** The answer to a four-letter word. Gives up after `withinMs`, because a starting server may never answer. */
export async function word(port: number, text: string, withinMs = 5000): Promise<string> {
  const socket = dial(port, '127.0.0.1')
  socket.setTimeout(withinMs, () => socket.destroy())
  const parts: Buffer[] = []
  socket.on('data', part => parts.push(part as Buffer))
  socket.on('error', () => {})
  socket.write(text)
  await new Promise(resolve => socket.once('close', resolve))
  return Buffer.concat(parts).toString()
}

/** Reads the body of an answer as this record. */
export function bodyOf<T>({ body }: WireFrame, record: Jute<T>): T {
  return record.read(new JuteReader(body))
}

/** Reads the body of the answer to the request with this name. */
export function responseTo<Name extends keyof typeof responses>(name: Name, frame: WireFrame) {
  return bodyOf(frame, responses[name] as Jute<ValueOf<(typeof responses)[Name]>>)
}

/** The client's side of a SASL exchange by DIGEST-MD5, with a fixed nonce. */
export function saslUser(username: string, password: string): Pick<DigestMd5Client, 'respond' | 'verify'> {
  return new DigestMd5Client({ username, password }, new Uint8Array(16))
}
