/**
 * What a malicious or faulty program may do to a client port. Each attack is one connection, from its beginning to its
 * end. An attack waits for the server no longer than it must, but some stay until the server closes the connection.
 */
import { connect, type Socket } from 'node:net'
import { ZERO } from '../../../lib/model/zxid.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { OpCode } from '../../../lib/zookeeper/jute/op-codes.ts'
import * as records from '../../../lib/zookeeper/jute/records.ts'
import { JuteWriter } from '../../../lib/zookeeper/jute/writer.ts'

export interface Attack {
  readonly name: string
  /** The share in percent. */
  readonly share: number
  run(attacker: Attacker): Promise<void>
}

/** One connection, from an address of its own range. */
export class Attacker {
  readonly random: SeededRandom
  readonly #socket: Socket
  readonly #ended: Promise<void>
  #received = 0
  #wake: (() => void) | undefined
  #closed = false

  constructor(port: number, localAddress: string, random: SeededRandom) {
    this.random = random
    this.#socket = connect({ port, host: '127.0.0.1', localAddress })
    this.#socket.on('error', () => {})
    this.#socket.on('data', chunk => {
      this.#received += chunk.length
      this.#wake?.()
    })
    this.#ended = new Promise(resolve =>
      this.#socket.once('close', () => {
        this.#closed = true
        this.#wake?.()
        resolve()
      }),
    )
  }

  send(bytes: Uint8Array): void {
    this.#socket.write(bytes)
  }

  frame(write: (writer: JuteWriter) => void): void {
    const writer = new JuteWriter()
    writer.begin()
    write(writer)
    writer.end()
    this.send(writer.take())
  }

  request(type: number, body: Uint8Array = new Uint8Array(0), xid = 1): void {
    this.frame(writer => {
      records.requestHeader.write(writer, { xid, type })
      for (const byte of body) writer.byte(byte)
    })
  }

  /** Requests a session. Resolves when there is one, or when the connection has ended. */
  async attach(): Promise<void> {
    this.frame(writer =>
      records.connectRequest.write(writer, {
        protocolVersion: 0,
        lastZxidSeen: ZERO,
        timeOut: 1000,
        sessionId: records.NO_SESSION,
        passwd: new Uint8Array(records.PASSWORD_BYTES),
        readOnly: false,
      }),
    )
    await this.#more(37)
  }

  async answer(): Promise<void> {
    await this.#more(this.#received + 16)
  }

  stopReading(): void {
    this.#socket.pause()
  }

  /** Ends the connection abruptly, after the bytes have been sent. Otherwise the server would not see the attack. */
  async leave(): Promise<void> {
    const said = new Promise<void>(resolve => this.#socket.write(new Uint8Array(0), () => resolve()))
    await Promise.race([said, this.#ended])
    if (this.random.withProbability(0.3)) this.#socket.resetAndDestroy()
    else this.#socket.destroy()
    await this.#ended
  }

  /** Resolves when the server has closed the connection. */
  async thrownOut(): Promise<void> {
    await this.#ended
  }

  async #more(bytes: number): Promise<void> {
    while (this.#received < bytes && !this.#closed) {
      await new Promise<void>(resolve => {
        this.#wake = resolve
      })
    }
  }
}

const length = (value: number): Buffer => {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(value)
  return bytes
}

const open = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]

export const attacks: readonly Attack[] = [
  {
    name: 'random bytes',
    share: 25,
    async run(attacker) {
      attacker.send(attacker.random.bytes(1 + attacker.random.below(400)))
      await attacker.leave()
    },
  },
  {
    name: 'an invalid length',
    share: 15,
    async run(attacker) {
      if (attacker.random.withProbability(0.5)) await attacker.attach()
      attacker.send(length(attacker.random.pick([-1, -0x80000000, 0x7fffffff, 1_048_576, 9000, 0x72756f6b])))
      await attacker.thrownOut()
    },
  },
  {
    name: 'an unfinished frame',
    share: 15,
    async run(attacker) {
      if (attacker.random.withProbability(0.5)) await attacker.attach()
      const announced = attacker.random.pick([5, 100, 1_000_000])
      attacker.send(length(announced))
      attacker.send(attacker.random.bytes(attacker.random.below(Math.min(announced, 200))))
      await attacker.leave()
    },
  },
  {
    name: 'one byte, and silence',
    share: 1,
    async run(attacker) {
      if (attacker.random.withProbability(0.5)) await attacker.attach()
      attacker.send(Buffer.from([0]))
      await attacker.thrownOut()
    },
  },
  {
    name: 'an opcode that no client sends',
    share: 15,
    async run(attacker) {
      await attacker.attach()
      const { check, createSession, deleteContainer, sasl } = OpCode
      const opCode = attacker.random.pick([check, createSession, deleteContainer, sasl, 0, 10, -1, 999, 0x7fffffff])
      attacker.request(opCode, attacker.random.bytes(attacker.random.below(30)))
      await attacker.thrownOut()
    },
  },
  {
    name: 'malformed bodies',
    share: 15,
    async run(attacker) {
      await attacker.attach()
      const opCodes = Object.values(OpCode).filter(opCode => opCode !== OpCode.closeSession)
      for (let xid = 1; xid <= 5; xid++)
        attacker.request(attacker.random.pick(opCodes), attacker.random.bytes(attacker.random.below(60)), xid)
      await attacker.answer()
      await attacker.leave()
    },
  },
  {
    name: 'invalid passwords',
    share: 5,
    async run(attacker) {
      attacker.frame(writer =>
        records.connectRequest.write(writer, {
          protocolVersion: 0,
          lastZxidSeen: ZERO,
          timeOut: 0x7fffffff,
          sessionId: '0100000000000001' as never,
          passwd: attacker.random.bytes(attacker.random.below(40)),
          readOnly: undefined,
        }),
      )
      await attacker.thrownOut()
    },
  },
  {
    name: 'responses are never read',
    share: 1,
    async run(attacker) {
      await attacker.attach()
      const data = Buffer.alloc(100_000)
      attacker.frame(writer => {
        records.requestHeader.write(writer, { xid: 1, type: OpCode.create })
        records.createRequest.write(writer, { path: '/unread', data, acl: open, flags: 3 })
      })
      attacker.stopReading()
      for (let xid = 2; xid < 40; xid++) attacker.request(OpCode.getChildren2, Buffer.from('\0\0\0\x01/\0'), xid)
      await new Promise(resolve => setTimeout(resolve, attacker.random.below(50)))
      await attacker.leave()
    },
  },
  {
    name: 'an idle connection',
    share: 8,
    run: attacker => attacker.leave(),
  },
]
