/**
 * A network on loopback only. Every member is dialled at an address of this process, which forwards the bytes.
 * - It can hold, delay or slow down the bytes, or reset a connection in the middle of a frame. It never changes them.
 * - It learns the dialling member from the hello, which is the first frame.
 * - A cut direction holds its bytes, and also the end of the connection.
 * - After the cut, a connection continues or is reset at random, because real networks do both.
 */
import { connect, createServer, type Server, type Socket } from 'node:net'
import { decodeHello } from '../../../lib/platform/transport/handshake.ts'
import { freePorts } from '../../support/free-ports.ts'
import type { FaultRandom } from '../fault-random.ts'
import type { Direction, Network } from '../harness/network.ts'

/** How a direction treats its bytes. */
export interface Shaping {
  readonly delayMs?: number
  /** @default no limit */
  readonly bytesPerSecond?: number
  /** Nothing passes. The sender's buffers fill, and it has to wait. */
  readonly clogged?: boolean
  /** Resets the connection after this many more bytes, even in the middle of a frame. */
  readonly resetAfterBytes?: number
}

export interface ProxyNetwork extends Network {
  /** Replaces the previous settings. A direction without a setting passes everything at once. */
  shaping(of: (from: number, to: number) => Shaping | undefined): void
  /** Forwards any protocol from the port `shown` to `port`. The bytes of the dialling side have this direction. */
  relay(shown: number, port: number, direction: Direction): Promise<void>
  /** The number of connections that were reset. */
  readonly resets: number
}

/** The bytes that one direction may hold before the sender has to wait. */
const HELD_BYTES_MAX = 256 * 1024
const SLICE_MS = 20

export async function proxied(members: number, random: Pick<FaultRandom, 'withProbability'>): Promise<ProxyNetwork> {
  const ports = await freePorts(members * 2)
  const real = ports.slice(0, members)
  const shown = ports.slice(members)
  const pipes = new Set<Pipe>()
  const conditions: Conditions = { cut: [], shaping: () => undefined, resets: 0 }
  const servers: Server[] = []
  const listen = async (port: number, accept: (socket: Socket) => void): Promise<void> => {
    const server = createServer({ allowHalfOpen: true }, socket => {
      socket.on('error', () => socket.destroy())
      accept(socket)
    })
    await new Promise<void>(resolve => server.listen(port, '127.0.0.1', resolve))
    servers.push(server)
  }
  for (const [index, port] of shown.entries())
    await listen(port, socket =>
      helloOf(socket).then(
        ({ from, bytes }) => forward(socket, real[index]!, [from, index + 1], conditions, pipes, bytes),
        () => socket.destroy(),
      ),
    )
  return {
    addresses: shown.map(port => `tcp://127.0.0.1:${port}`),
    listen: member => ({ port: real[member - 1]!, advertise: `tcp://127.0.0.1:${shown[member - 1]}` }),
    prefix: () => [],
    cut: async (directions: readonly Direction[]) => {
      const freed = [...pipes].filter(pipe => pipe.cut)
      conditions.cut = directions
      for (const pipe of freed) if (!pipe.cut && random.withProbability(0.5)) pipe.break()
      for (const pipe of pipes) pipe.move()
    },
    relay: (shown, port, direction) => listen(shown, socket => forward(socket, port, direction, conditions, pipes)),
    shaping: of => {
      conditions.shaping = of
      for (const pipe of pipes) pipe.turn()
    },
    get resets() {
      return conditions.resets
    },
    close: async () => {
      for (const pipe of pipes) pipe.break()
      await Promise.all(servers.map(server => new Promise(resolve => server.close(resolve))))
    },
  }
}

interface Conditions {
  cut: readonly Direction[]
  shaping: (from: number, to: number) => Shaping | undefined
  resets: number
}

/** The dialling member, and the bytes that were read to learn it. */
async function helloOf(socket: Socket): Promise<{ from: number; bytes: Buffer }> {
  let bytes = Buffer.alloc(0)
  for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
    bytes = Buffer.concat([bytes, chunk as Buffer])
    if (bytes.length < 4 || bytes.length < 4 + bytes.readInt32BE(0)) continue
    return { from: decodeHello(bytes.subarray(4, 4 + bytes.readInt32BE(0))).peer, bytes }
  }
  throw new Error('the connection has ended before its hello')
}

/** Connects both sides. */
function forward(
  inner: Socket,
  port: number,
  [from, to]: Direction,
  conditions: Conditions,
  pipes: Set<Pipe>,
  first?: Buffer,
): void {
  const outer = connect({ port, host: '127.0.0.1', allowHalfOpen: true })
  outer.on('error', () => outer.destroy())
  const both = [new Pipe(inner, outer, from, to, conditions, first), new Pipe(outer, inner, to, from, conditions)]
  for (const pipe of both) {
    pipes.add(pipe)
    pipe.ended = () => pipes.delete(pipe)
  }
}

/** One direction of one connection. */
class Pipe {
  ended = (): void => {}
  readonly #source: Socket
  readonly #target: Socket
  readonly #from: number
  readonly #to: number
  readonly #conditions: Conditions
  readonly #queue: { readonly bytes: Buffer | undefined; readonly dueAt: number }[] = []
  #held = 0
  #left: number | undefined
  #allowance = 0
  #timer: NodeJS.Timeout | undefined
  #over = false

  constructor(source: Socket, target: Socket, from: number, to: number, conditions: Conditions, first?: Buffer) {
    this.#source = source
    this.#target = target
    this.#from = from
    this.#to = to
    this.#conditions = conditions
    this.turn()
    if (first !== undefined) this.#take(first)
    source.on('data', chunk => this.#take(chunk as Buffer))
    source.on('end', () => this.#take(undefined))
    source.on('close', () => this.#take(undefined))
    target.on('drain', () => this.move())
    // Later bytes from the source are dropped. The pipe of the other direction reports the close to the source.
    target.on('close', () => this.#end())
    source.resume()
  }

  get cut(): boolean {
    return this.#conditions.cut.some(([from, to]) => from === this.#from && to === this.#to)
  }

  /** Applies changed settings. */
  turn(): void {
    this.#left = this.#shaping.resetAfterBytes
    this.move()
  }

  /** Resets both sides. */
  break(): void {
    this.#conditions.resets += 1
    this.#source.resetAndDestroy()
    this.#target.resetAndDestroy()
    this.#end()
  }

  get #shaping(): Shaping {
    return this.#conditions.shaping(this.#from, this.#to) ?? {}
  }

  #take(bytes: Buffer | undefined): void {
    if (this.#over) return
    this.#queue.push({ bytes, dueAt: performance.now() + (this.#shaping.delayMs ?? 0) })
    this.#held += bytes?.length ?? 0
    if (this.#held > HELD_BYTES_MAX) this.#source.pause()
    this.move()
  }

  /** Forwards everything that may pass at this moment. */
  move(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    if (this.#over) return
    const { bytesPerSecond, clogged } = this.#shaping
    if (this.cut || clogged === true) return
    if (bytesPerSecond !== undefined) this.#allowance = (bytesPerSecond * SLICE_MS) / 1000
    while (this.#queue.length > 0) {
      const { bytes, dueAt } = this.#queue[0]!
      const wait = dueAt - performance.now()
      if (wait > 0) return this.#later(wait)
      if (bytes === undefined) {
        this.#queue.length = 0
        this.#target.end()
        return
      }
      if (bytesPerSecond !== undefined && this.#allowance <= 0) return this.#later(SLICE_MS)
      if (this.#target.writableNeedDrain) return
      this.#queue.shift()
      if (!this.#pass(bytes, bytesPerSecond === undefined ? undefined : this.#allowance)) return
    }
    if (this.#held <= HELD_BYTES_MAX) this.#source.resume()
  }

  /** Returns false when the connection has been reset. */
  #pass(bytes: Buffer, allowance: number | undefined): boolean {
    const length = Math.min(bytes.length, Math.ceil(allowance ?? bytes.length), this.#left ?? bytes.length)
    if (length < bytes.length) this.#queue.unshift({ bytes: bytes.subarray(length), dueAt: 0 })
    this.#held -= length
    this.#allowance -= length
    if (!this.#target.destroyed) this.#target.write(bytes.subarray(0, length))
    if (this.#left === undefined) return true
    this.#left -= length
    if (this.#left > 0) return true
    // Let the bytes before the reset arrive: half a frame.
    this.#target.end(() => this.break())
    return false
  }

  #later(ms: number): void {
    this.#timer = setTimeout(() => this.move(), ms)
  }

  #end(): void {
    clearTimeout(this.#timer)
    this.#over = true
    this.#queue.length = 0
    this.#source.resume()
    this.ended()
  }
}
