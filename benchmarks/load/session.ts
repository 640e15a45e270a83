/**
 * A session of ZooKeeper's protocol that costs its process little, so that a benchmark measures the servers.
 * Requests are pipelined, go out in one write per turn of the event loop, and are answered in order.
 */
import { connect, type Socket } from 'node:net'
import { OpCode, Xid } from '../../lib/zookeeper/jute/op-codes.ts'
import { JuteReader } from '../../lib/zookeeper/jute/reader.ts'
import { connectResponse } from '../../lib/zookeeper/jute/records.ts'
import { type Credentials, connectFrame, type RequestFrame, requestFrame, XID_AT } from './requests.ts'

/** The code of an answer that did not come: the connection ended. */
const CONNECTION_LOSS = -4
const HEADER_BYTES = 4
/** All sockets read into it, one after the other. So a read costs no buffer and passes no stream. */
const INCOMING = Buffer.alloc(64 * 1024)

/** `error` is 0, or ZooKeeper's code. `body` is valid until the callback returns. */
export type Answered = (error: number, body: Buffer) => void

/** The server has answered that the session has expired. */
export class SessionExpired extends Error {}

export class Session {
  readonly #socket: Socket
  readonly #answered: Answered[] = []
  /** Answers taken from the front of `#answered`. */
  #taken = 0
  #xid = 0
  #rest: Buffer | undefined
  #out: Buffer[] = []
  /** Gets the connect response, or undefined if the connection ends first. */
  #begun: ((response: Buffer | undefined) => void) | undefined
  #response: Buffer | undefined
  #isOpen = true
  /** Called for each event of a watch. */
  onEvent: (() => void) | undefined
  /** Called when the connection has ended. */
  onEnd: (() => void) | undefined

  private constructor(host: string) {
    const [address, port] = host.split(':')
    const callback = (bytes: number): boolean => {
      this.#receive(INCOMING.subarray(0, bytes))
      return true
    }
    const socket = connect({
      host: address!,
      port: Number(port),
      noDelay: true,
      onread: { buffer: INCOMING, callback },
    })
    this.#socket = socket
    socket.on('error', () => {})
    socket.on('close', () => this.#end())
  }

  /**
   * @param host such as `127.0.0.1:2181`
   * @param resumed the session to continue. Without it, a new one begins.
   */
  static async open(host: string, timeoutMs = 30_000, resumed?: Credentials): Promise<Session> {
    const session = new Session(host)
    const answered = new Promise<Buffer | undefined>(resolve => {
      session.#begun = resolve
    })
    session.#socket.write(connectFrame(timeoutMs, resumed))
    session.#response = await answered
    if (session.#response === undefined) throw new Error(`${host} gives no session`)
    // protocolVersion, then timeOut, which is 0 for a refusal.
    if (session.#response.readInt32BE(4) <= 0) throw new SessionExpired(`${host} refuses the session`)
    return session
  }

  get credentials(): Credentials {
    return connectResponse.read(new JuteReader(this.#response!))
  }

  get isOpen(): boolean {
    return this.#isOpen
  }

  /** The frame may be used again at once: it is copied. */
  send(frame: RequestFrame, answered: Answered): void {
    if (!this.#isOpen) {
      setImmediate(answered, CONNECTION_LOSS, Buffer.alloc(0))
      return
    }
    const copy = Buffer.from(frame)
    this.#xid = (this.#xid + 1) & 0x7fffffff
    copy.writeInt32BE(this.#xid, XID_AT)
    this.#answered.push(answered)
    if (this.#out.push(copy) === 1) process.nextTick(() => this.#flush())
  }

  /** Rejects if the answer is an error that is not among `allowed`. */
  call(frame: RequestFrame, ...allowed: readonly number[]): Promise<Buffer> {
    return new Promise((resolve, reject) =>
      this.send(frame, (error, body) => {
        if (error === 0 || allowed.includes(error)) resolve(Buffer.from(body))
        else reject(new Error(`a request failed with ${error}`))
      }),
    )
  }

  /** Ends the session and its connection. */
  async close(): Promise<void> {
    await this.call(requestFrame(OpCode.closeSession), CONNECTION_LOSS)
    this.#socket.destroy()
  }

  /** Ends the connection alone. */
  destroy(): void {
    this.#socket.destroy()
  }

  #flush(): void {
    const out = this.#out
    this.#out = []
    this.#socket.write(out.length === 1 ? out[0]! : Buffer.concat(out))
  }

  #receive(chunk: Buffer): void {
    const bytes = this.#rest === undefined ? chunk : Buffer.concat([this.#rest, chunk])
    let at = 0
    while (bytes.length - at >= HEADER_BYTES) {
      const end = at + HEADER_BYTES + bytes.readInt32BE(at)
      if (end > bytes.length) break
      this.#take(bytes.subarray(at + HEADER_BYTES, end))
      at = end
    }
    this.#rest = at === bytes.length ? undefined : Buffer.from(bytes.subarray(at))
  }

  #take(frame: Buffer): void {
    if (this.#begun !== undefined) {
      this.#begun(Buffer.from(frame))
      this.#begun = undefined
      return
    }
    const xid = frame.readInt32BE(0)
    if (xid === Xid.notification) return this.onEvent?.()
    if (xid < 0) return
    const answered = this.#answered[this.#taken++]!
    if (this.#taken === 1024) this.#answered.splice(0, this.#taken)
    if (this.#taken === 1024) this.#taken = 0
    // xid, zxid, err
    answered(frame.readInt32BE(12), frame.subarray(16))
  }

  #end(): void {
    this.#isOpen = false
    this.#begun?.(undefined)
    for (const answered of this.#answered.splice(0).slice(this.#taken)) answered(CONNECTION_LOSS, Buffer.alloc(0))
    this.#taken = 0
    this.onEnd?.()
  }
}
