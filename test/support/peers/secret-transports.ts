/** Transports with a secret or TLS, and a proxy between them. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import type { Transport } from '../../../lib/index.ts'
import { Recorder } from '../../../lib/testing/compliance/transport-bench.ts'
import type { TcpOptions } from '../../../transports/tcp/index.ts'
import { METHODS } from '../../../transports/tcp/nonce.ts'
import { parseTcpAddress } from '../../../transports/tcp/tcp-address.ts'
import { resolveTcpOptions } from '../../../transports/tcp/tcp-options.ts'
import { TcpTransport } from '../../../transports/tcp/tcp-transport.ts'
import { until } from '../until.ts'

export const [OLD, NEW, OTHER] = ['the-old-secret-3f9a', 'the-new-secret-77c1', 'another-secret-02be']

/** What a side on Node.js offers by default. */
export const ON_NODE = METHODS.tls + METHODS.cipher

/** `tcp()` on Bun or Deno. With `methods` 0, that of a release which is too old. */
export function tcpWithoutPsk(options: TcpOptions, methods: number = METHODS.cipher): Transport {
  return new TcpTransport({ ...resolveTcpOptions(options), methods })
}

/** Returns the bytes that a proxy forwards. `index` counts the chunks of one direction of one connection. */
export type Forward = (chunk: Buffer, direction: 'out' | 'back', index: number) => Buffer

/** Everything that one test opens. */
export class SecretBench {
  /** The connections that each listening transport has handed to its owner. */
  readonly accepted = new Map<Transport, Recorder[]>()
  /** The connections to all proxies and servers. */
  dials = 0
  readonly #transports = new Set<Transport>()
  readonly #servers: Server[] = []
  readonly #sockets: Socket[] = []

  /** The transport closes with the bench. */
  keep(transport: Transport): Transport {
    this.#transports.add(transport)
    return transport
  }

  async listen(transport: Transport): Promise<Transport> {
    const accepted: Recorder[] = []
    this.accepted.set(this.keep(transport), accepted)
    await transport.listen(connection => accepted.push(new Recorder(connection)))
    return transport
  }

  async dial(dialler: Transport, address: string): Promise<Recorder> {
    return new Recorder(await this.keep(dialler).dial(address, { signal: new AbortController().signal }))
  }

  /** Resolves with both ends when a frame has gone each way. */
  async link(dialler: Transport, acceptor: Transport, forward: Forward = chunk => chunk) {
    const near = await this.dial(dialler, await this.proxy(acceptor, forward))
    const accepted = this.accepted.get(acceptor)!
    const text = `plain text of dial ${this.dials}`
    near.send(text)
    await until('heard', () => accepted.at(-1)?.texts()[0] === text)
    const far = accepted.at(-1)!
    far.send(text)
    await near.hasFrames(1)
    return { near, far }
  }

  /** Resolves with the errors of the dialler and of the acceptor. */
  async refusal(dialler: Transport, acceptor: Transport, forward: Forward = chunk => chunk): Promise<Error[]> {
    const accepted = this.accepted.get(acceptor)!
    const before = accepted.length
    const error = await this.failedDial(dialler, await this.proxy(acceptor, forward))
    await until('refused', () => accepted[before]?.closings.length === 1)
    return [error, accepted[before]!.closings[0]!]
  }

  failedDial(dialler: Transport, address: string): Promise<Error> {
    return this.dial(dialler, address).then(
      () => Promise.reject(new Error('the dial has succeeded')),
      error => error,
    )
  }

  connect({ address }: Transport): Socket {
    return this.#keep(connect(parseTcpAddress(address)!))
  }

  async serve(onSocket: (socket: Socket) => void): Promise<string> {
    const server = createServer(socket => {
      this.dials++
      onSocket(this.#keep(socket))
    })
    this.#servers.push(server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  proxy(acceptor: Transport, forward: Forward): Promise<string> {
    const pass = (from: Socket, to: Socket, direction: 'out' | 'back') => {
      let index = 0
      from.on('data', (chunk: Buffer) => to.write(forward(chunk, direction, index++))).on('close', () => to.end())
    }
    return this.serve(near => {
      const far = this.connect(acceptor)
      pass(near, far, 'out')
      pass(far, near, 'back')
    })
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    await Promise.all([...this.#transports].map(transport => transport.close()))
    await Promise.all(this.#servers.map(server => once(server.close(), 'close')))
  }

  #keep(socket: Socket): Socket {
    this.#sockets.push(socket)
    return socket.setNoDelay().on('error', () => undefined)
  }
}
