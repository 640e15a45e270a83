/** Forwards TCP connections on 127.0.0.1, each to the next of its targets. A cut delays both data and FINs. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

type Direction = 'there' | 'back'

export class Relay {
  readonly #server = createServer({ noDelay: true, allowHalfOpen: true }, socket => this.#accept(socket))
  readonly #sockets = new Set<Socket>()
  readonly #targets: readonly number[]
  #accepted = 0
  #cut: readonly Direction[] = []
  readonly #held: { readonly step: () => void; readonly bytes: Buffer | undefined }[] = []

  private constructor(targets: readonly number[]) {
    this.#targets = targets
  }

  static async to(ports: readonly number[]): Promise<Relay> {
    const relay = new Relay(ports)
    await once(relay.#server.listen(0, '127.0.0.1'), 'listening')
    return relay
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  cut(): void {
    this.#cut = ['there', 'back']
  }

  /** Cuts only the direction from the targets. */
  cutAnswers(): void {
    this.#cut = ['back']
  }

  /** Whether this text is among the held bytes. */
  holds(text: string): boolean {
    return Buffer.concat(this.#held.flatMap(({ bytes }) => (bytes === undefined ? [] : [bytes]))).includes(text)
  }

  heal(): void {
    this.#cut = []
    for (const { step } of this.#held.splice(0)) step()
  }

  /** Closes the current connections. Held bytes are lost. */
  reset(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  async close(): Promise<void> {
    this.reset()
    await once(this.#server.close(), 'close')
  }

  #accept(inner: Socket): void {
    const port = this.#targets[this.#accepted++ % this.#targets.length]!
    const outer = connect({ port, host: '127.0.0.1', noDelay: true, allowHalfOpen: true })
    this.#forward(inner, outer, 'there')
    this.#forward(outer, inner, 'back')
  }

  #forward(from: Socket, to: Socket, direction: Direction): void {
    const pass = (step: () => void, bytes?: Buffer) =>
      this.#cut.includes(direction) ? this.#held.push({ step, bytes }) : step()
    this.#sockets.add(from)
    from.on('data', (bytes: Buffer) => pass(() => to.write(bytes), bytes))
    from.on('end', () => pass(() => to.end()))
    from.on('error', () => pass(() => to.destroy()))
    from.on('close', () => this.#sockets.delete(from))
  }
}
