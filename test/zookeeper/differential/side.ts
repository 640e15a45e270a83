/**
 * Drives one of the two servers through a sequence, and records what each session receives, step by step, in order.
 * - Both sides are driven by the same steps. This file does not know which side it drives.
 * - After each step every session sends a sync, so all effects of the step are received before the next one begins.
 */

import type { SessionId } from '../../../lib/model/ids.ts'
import { isAfter, ZERO, type Zxid, zxid } from '../../../lib/model/zxid.ts'
import { OpCode, Xid } from '../../../lib/zookeeper/jute/op-codes.ts'
import { JuteReader } from '../../../lib/zookeeper/jute/reader.ts'
import * as records from '../../../lib/zookeeper/jute/records.ts'
import { WireClient, type WireFrame } from '../../support/zookeeper/wire-client.ts'
import { type Asked, opCodeOf, readBody, type Value, writeBody } from './asked.ts'
import { SESSIONS, type Step } from './sequence.ts'

/** Something that a session received. */
export type Heard =
  | { readonly kind: 'answer'; readonly asked: Asked; readonly zxid: Zxid; readonly err: number; readonly body: Value }
  | {
      readonly kind: 'event'
      readonly type: number
      readonly state: number
      readonly path: string
      readonly zxid: Zxid
    }
  | { readonly kind: 'session'; readonly session: SessionId; readonly timeOut: number; readonly bytes: number }
  | { readonly kind: 'refused'; readonly timeOut: number; readonly bytes: number }
  | { readonly kind: 'closed' }

const BARRIER: Asked = { op: 'sync', path: 'barrier' }
const FUTURE = zxid(0x7fffffff, 0xffffffff)
const TIMEOUT_MS = 30_000
/** How often a connection is retried while the server lags behind what the client has seen. */
const ATTEMPTS = 200

class Session {
  client: WireClient | undefined
  credentials: { readonly session: SessionId; readonly passwd: Uint8Array } | undefined
  /** The distinct zxids that the session has received, in order. */
  readonly seen: Zxid[] = []
  readonly auths: Asked[] = []
  readonly asked = new Map<number, Asked>()
  port = 0
  heard: Heard[] = []
  #taken = 0
  /** The next xid of this session. */
  #xid = 0

  get lastZxid(): Zxid {
    return this.seen.at(-1) ?? ZERO
  }

  send(asked: Asked): number {
    const xid = asked.op === 'ping' ? Xid.ping : asked.op === 'auth' ? Xid.auth : ++this.#xid
    this.asked.set(xid, asked)
    this.client!.frame(writer => {
      records.requestHeader.write(writer, { xid: asked.op === 'ping' ? asked.xid : xid, type: opCodeOf(asked) })
      writeBody(writer, asked, this.seen)
    })
    return xid
  }

  /** Moves what has arrived since the last call into `heard`. */
  take(): void {
    const { client } = this
    if (client === undefined) return
    for (; this.#taken < client.frames.length; this.#taken++) this.#hear(client.frames[this.#taken]!)
    if (!client.ended) return
    this.heard.push({ kind: 'closed' })
    this.client = undefined
  }

  connected(client: WireClient): void {
    this.client = client
    this.#taken = 0
    const { sessionId, timeOut } = client.response
    this.credentials = client.session
    this.heard.push({ kind: 'session', session: sessionId, timeOut, bytes: client.responseBytes?.length ?? 0 })
  }

  #hear({ xid, zxid, err, body }: WireFrame): void {
    const reader = new JuteReader(body)
    if (xid === Xid.notification) {
      const { type, state, path } = records.watcherEvent.read(reader)
      this.heard.push({ kind: 'event', type, state, path, zxid })
      return
    }
    const asked = this.asked.get(xid)
    if (asked === undefined) throw new Error(`a response with the xid ${xid}, which no request has`)
    if (zxid.epoch <= 0x7fffffff && isAfter(zxid, this.lastZxid)) this.seen.push(zxid)
    if (asked.op === 'auth' && err === 0 && !this.auths.includes(asked)) this.auths.push(asked)
    this.heard.push({ kind: 'answer', asked, zxid, err, body: err === 0 ? readBody(reader, asked) : body.length })
  }
}

export class Side {
  readonly #ports: readonly number[]
  readonly #sessions = Array.from({ length: SESSIONS }, () => new Session())

  /** @param ports of the servers; all sessions first connect to the one at index `first` */
  constructor(ports: readonly number[], first: number) {
    this.#ports = ports
    for (const session of this.#sessions) session.port = first % ports.length
  }

  /** Plays a step. Returns what each session received. */
  async play(step: Step): Promise<readonly (readonly Heard[])[]> {
    switch (step.kind) {
      case 'batch':
        await this.#batch(this.#sessions[step.session]!, step.asked)
        break
      case 'reconnect':
        await this.#reconnect(this.#sessions[step.session]!, step.hop, step.first)
        break
      case 'lost':
        await this.#lose(this.#sessions[step.session]!)
        break
      case 'revenant':
        await this.#revenant(this.#sessions[step.session]!)
        break
      case 'extraSession':
        await this.#extraSession(this.#sessions[0]!, step.timeOut)
        break
      case 'intruder':
        await this.#intruder(this.#sessions[step.session]!)
        break
      case 'twice':
        await this.#ensure(this.#sessions[step.session]!)
        await this.#twice(this.#sessions[step.session]!)
        break
      case 'broken':
        await this.#broken(this.#sessions[step.session]!, step.hex)
        break
      case 'prophet':
        await this.#refusal(this.#sessions[0]!, { lastZxidSeen: FUTURE })
        break
    }
    await Promise.all(this.#sessions.map(session => this.#barrier(session)))
    return this.#sessions.map(session => {
      const { heard } = session
      session.heard = []
      return heard
    })
  }

  /** Closes every session, connected or not. One that expired later would consume a zxid during another sequence. */
  async close(): Promise<void> {
    for (const session of this.#sessions) {
      if (session.credentials === undefined) continue
      await this.#ensure(session)
      const { client } = session
      client?.send(OpCode.closeSession)
      await client?.until(() => client.ended)
    }
  }

  async #batch(session: Session, all: readonly Asked[]): Promise<void> {
    await this.#ensure(session)
    const client = session.client!
    const before = client.frames.filter(({ xid }) => xid !== Xid.notification).length
    for (const asked of all) session.send(asked)
    const answers = () => client.frames.filter(({ xid }) => xid !== Xid.notification).length - before
    await client.until(() => answers() >= all.length || client.ended)
    if (endsConnection(all.at(-1)!, client.frames.at(-1)?.err ?? 0)) await client.until(() => client.ended)
    session.take()
    if (all.at(-1)?.op === 'closeSession') this.#forget(session)
  }

  async #barrier(session: Session): Promise<void> {
    const { client } = session
    if (client !== undefined && !client.ended) {
      const xid = session.send(BARRIER)
      await client.until(() => client.frames.some(frame => frame.xid === xid) || client.ended)
    }
    session.take()
  }

  async #ensure(session: Session): Promise<void> {
    if (session.client === undefined) await this.#connect(session)
  }

  /** Reconnects with the session's credentials, last zxid and identities. Sends `first` without awaiting an answer. */
  async #connect(session: Session, first: readonly Asked[] = []): Promise<void> {
    const all = [...session.auths, ...first]
    for (let attempt = 1; ; attempt++) {
      const client = await WireClient.open(this.#ports[session.port]!)
      client.hello({
        timeOut: TIMEOUT_MS,
        readOnly: session.port === 1 ? undefined : false,
        lastZxidSeen: session.lastZxid,
        ...session.credentials,
      })
      session.client = client
      for (const asked of all) session.send(asked)
      await client.until(() => client.responseBytes !== undefined || client.ended)
      if (client.responseBytes === undefined && attempt < ATTEMPTS) {
        await new Promise(resolve => setTimeout(resolve, 10))
        continue
      }
      session.connected(client)
      const answers = () => client.frames.filter(({ xid }) => xid !== Xid.notification).length
      await client.until(() => answers() >= all.length || client.ended)
      session.take()
      return
    }
  }

  async #reconnect(session: Session, hop: boolean, first: readonly Asked[]): Promise<void> {
    await this.#ensure(session)
    await this.#lose(session)
    if (hop) session.port = (session.port + 1) % this.#ports.length
    await this.#connect(session, first)
  }

  async #intruder(session: Session): Promise<void> {
    await this.#ensure(session)
    await this.#lose(session)
    const { session: id } = session.credentials!
    await this.#refusal(session, { session: id, passwd: new Uint8Array(16).fill(1) })
  }

  async #revenant(session: Session): Promise<void> {
    await this.#ensure(session)
    const { session: id, passwd } = session.credentials!
    await this.#batch(session, [{ op: 'closeSession' }])
    await this.#refusal(session, { session: id, passwd })
  }

  async #extraSession(host: Session, timeOut: number): Promise<void> {
    const client = await WireClient.connect(this.#ports[host.port]!, { timeOut })
    const { sessionId, timeOut: granted } = client.response
    host.heard.push({ kind: 'session', session: sessionId, timeOut: granted, bytes: client.responseBytes!.length })
    client.send(OpCode.closeSession)
    await client.until(() => client.ended)
  }

  async #twice(session: Session): Promise<void> {
    const former = session.client!
    session.client = undefined
    await this.#connect(session)
    await former.until(() => former.ended)
  }

  async #broken(session: Session, hex: string): Promise<void> {
    await this.#ensure(session)
    const client = session.client!
    client.socket.write(Buffer.from(hex, 'hex'))
    await client.until(() => client.ended)
    session.take()
  }

  async #refusal(session: Session, options: Parameters<typeof WireClient.connect>[1]): Promise<void> {
    const client = await WireClient.connect(this.#ports[session.port]!, options)
    const bytes = client.responseBytes?.length ?? 0
    session.heard.push({ kind: 'refused', bytes, timeOut: bytes === 0 ? 0 : client.response.timeOut })
    await client.until(() => client.ended)
  }

  async #lose(session: Session): Promise<void> {
    await session.client?.close()
    session.take()
  }

  #forget(session: Session): void {
    session.credentials = undefined
    session.seen.length = 0
    session.auths.length = 0
  }
}

function endsConnection(asked: Asked, err: number): boolean {
  if (asked.op === 'closeSession') return true
  if (asked.op === 'auth') return err !== 0
  return asked.op === 'raw' && err === -6
}
