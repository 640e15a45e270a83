/** Scripted servers without a tree, injected as the dependencies of `connect`, on a manual clock. */
import type { Client } from '../../../../lib/client/client.ts'
import { zookeeperCodes } from '../../../../lib/model/errors.ts'
import { sessionIdFromWords } from '../../../../lib/model/ids.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import { FrameDecoder } from '../../../../lib/platform/transport/frame.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import type { ConnectOptions } from '../../../../lib/zookeeper/client/connect-options.ts'
import { openConnection } from '../../../../lib/zookeeper/client/open-connection.ts'
import type { Endpoint, SocketHandlers, WireSocket } from '../../../../lib/zookeeper/client/wire-dependencies.ts'
import { vivariumMark } from '../../../../lib/zookeeper/jute/extensions.ts'
import { OpCode } from '../../../../lib/zookeeper/jute/op-codes.ts'
import { JuteReader } from '../../../../lib/zookeeper/jute/reader.ts'
import * as records from '../../../../lib/zookeeper/jute/records.ts'
import { JuteWriter } from '../../../../lib/zookeeper/jute/writer.ts'
import { settled, VirtualClock } from '../../../support/virtual-clock.ts'

/** `cut off`: a follower without its leader. `deposed`: a leader of Apache ZooKeeper without its followers. */
export type Mood = 'serving' | 'refusing' | 'silent' | 'cut off' | 'deposed' | 'read-only' | 'foreign'

const STEP_MS = 10

export class ScriptedServers {
  readonly clock = new VirtualClock()
  /** By address. @default 'serving' */
  readonly moods = new Map<string, Mood>()
  /** A name that is not here is its own address. */
  readonly names = new Map<string, () => Promise<string[]>>()
  readonly dialled: { address: string; at: number }[] = []
  /** The opcodes in each write. */
  readonly writes: number[][] = []
  readonly open = new Set<SocketHandlers>()
  isVivarium = true
  /** The next connections, whatever their address: each answers so many requests and then nothing. -1 never opens. */
  readonly stalls: number[] = []
  /** How long each answer takes. */
  delayMs = 0
  #sessions = 0

  connect(servers: string, options: ConnectOptions = {}, seed = 1): Promise<Client> {
    return openConnection(servers, options && { learnServers: false, ...options }, {
      clock: this.clock,
      random: new SeededRandom(seed, 'connect'),
      resolve: async host => (await this.names.get(host)?.()) ?? [host],
      dial: (endpoint, handlers) => this.#dial(endpoint, handlers),
    })
  }

  /** The address that was dialled last. */
  get address(): string {
    return this.dialled.at(-1)!.address
  }

  async advance(ms: number): Promise<void> {
    await settled()
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      this.clock.advanceSync(STEP_MS)
      await settled()
    }
  }

  hangUp(): void {
    for (const handlers of this.open) handlers.closed('the server has closed the connection')
  }

  #dial(endpoint: Endpoint, handlers: SocketHandlers): WireSocket {
    const address = 'path' in endpoint ? endpoint.path : endpoint.address
    const mood = (): Mood => this.moods.get(address) ?? 'serving'
    const soon = (act: () => void): void => queueMicrotask(() => this.open.has(handlers) && act())
    const decoder = new FrameDecoder({ firstFrameBytesMax: 2 ** 21 })
    this.dialled.push({ address, at: this.clock.now() })
    this.open.add(handlers)
    const answersMax = this.stalls.shift() ?? Number.POSITIVE_INFINITY
    if (answersMax >= 0) soon(() => (mood() === 'refusing' ? handlers.closed('ECONNREFUSED') : handlers.opened()))
    const take = (reader: JuteReader): void => {
      if (decoder.completed > answersMax) return
      if (mood() === 'foreign') return soon(() => handlers.data(Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n')))
      const writer = new JuteWriter()
      writer.begin()
      const isAnswered =
        decoder.completed === 1 ? this.#handshake(reader, writer, mood()) : this.#answer(reader, writer, mood())
      writer.end()
      const send = (): void => soon(() => handlers.data(writer.take()))
      if (isAnswered && this.delayMs > 0) this.clock.schedule(this.delayMs, send)
      else if (isAnswered && mood() !== 'silent') send()
      else if (mood() === 'read-only') soon(() => handlers.closed('the server has closed the connection'))
    }
    return {
      close: () => void this.open.delete(handlers),
      write: bytes => {
        this.writes.push([])
        decoder.push(bytes)
        for (let frame = decoder.next(); frame !== undefined; frame = decoder.next()) take(new JuteReader(frame))
      },
    }
  }

  #handshake(reader: JuteReader, writer: JuteWriter, mood: Mood): boolean {
    const asked = records.connectRequest.read(reader)
    const sessionId = asked.sessionId === records.NO_SESSION ? sessionIdFromWords(1, ++this.#sessions) : asked.sessionId
    records.connectResponse.write(writer, { ...asked, sessionId, readOnly: mood === 'read-only' })
    return mood === 'read-only' ? asked.readOnly === true : mood !== 'cut off'
  }

  #answer(reader: JuteReader, writer: JuteWriter, mood: Mood): boolean {
    const { xid, type } = records.requestHeader.read(reader)
    this.writes.at(-1)!.push(type)
    const isMissing = type === OpCode.exists || type === OpCode.create2
    records.replyHeader.write(writer, { xid, zxid: ZERO, err: isMissing ? zookeeperCodes.NO_NODE : 0 })
    if (type === OpCode.multi) records.multiHeader.write(writer, { type: OpCode.check, done: false, err: 0 })
    if (type === OpCode.whoAmI) {
      records.clientInfos.write(writer, { clientInfo: [] })
      vivariumMark.write(writer, this.isVivarium)
    }
    if (type === OpCode.multi) return mood !== 'cut off' && mood !== 'deposed'
    return type !== OpCode.sync || mood !== 'cut off'
  }
}
