/** The Transport of one process, over the simulated network (virtual-network.ts). */
import { ZooKeeperError } from '../../model/errors.ts'
import type { PeerId } from '../../model/ids.ts'
import type { Connection, Transport } from '../../platform/transport/transport.ts'
import type { VirtualProcess } from './virtual-process.ts'
import type { Wire } from './wire.ts'

export interface Listener {
  readonly process: VirtualProcess
  readonly accept: (connection: Connection) => void
  readonly opened: (wire: Wire) => void
  /** Its connections would not deliver a damaged frame, so they get none. */
  readonly isAuthenticated?: boolean
}

/** The number alone decides where a dial arrives. */
const ADDRESS = /^memory:\/\/(?:[\w.-]+:)?(\d{1,4})$/

export const addressOf = (peer: PeerId): string => `memory://${peer}`

interface TransportDependencies {
  readonly listen: (listener: Listener) => void
  readonly unlisten: () => void
  /** Returns a function that cancels the dial. */
  readonly dial: (to: PeerId, opened: (wire: Wire) => void, failed: (error: ZooKeeperError) => void) => () => void
}

export class VirtualTransport implements Transport {
  readonly address: string
  readonly #process: VirtualProcess
  readonly #network: TransportDependencies
  readonly #wires = new Set<Wire>()
  readonly #dials = new Set<(error: ZooKeeperError) => void>()
  #listening = false
  #closed = false

  constructor(peer: PeerId, process: VirtualProcess, network: TransportDependencies) {
    this.address = addressOf(peer)
    this.#process = process
    this.#network = network
  }

  understands(address: string): boolean {
    return ADDRESS.test(address)
  }

  async listen(accept: (connection: Connection) => void): Promise<void> {
    if (this.#closed) throw closedError()
    if (this.#listening) throw new ZooKeeperError('BAD_OPTIONS', 'this transport listens already')
    this.#network.listen({ process: this.#process, accept, opened: wire => this.#opened(wire) })
    this.#listening = true
  }

  dial(address: string, { signal }: { readonly signal: AbortSignal }): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const aborted = () => new ZooKeeperError('ABORTED', `dialling ${address} was aborted`)
      if (signal.aborted) return reject(aborted())
      if (this.#closed) return reject(closedError())
      const settle = (): void => {
        this.#dials.delete(fail)
        signal.removeEventListener('abort', onAbort)
      }
      const fail = (error: ZooKeeperError): void => {
        cancel()
        settle()
        reject(error)
      }
      const onAbort = (): void => fail(aborted())
      const cancel = this.#network.dial(
        Number(ADDRESS.exec(address)?.[1]) as PeerId,
        wire => {
          settle()
          this.#opened(wire)
          resolve(wire)
        },
        fail,
      )
      this.#dials.add(fail)
      signal.addEventListener('abort', onAbort)
    })
  }

  /** Resolves after the `closed` handlers of the connections have run. */
  async close(): Promise<void> {
    this.#closed = true
    if (this.#listening) this.#network.unlisten()
    for (const fail of [...this.#dials]) fail(closedError())
    for (const wire of this.#wires) wire.close()
    this.#wires.clear()
    await new Promise<void>(resolve => this.#process.clock.afterLoop(resolve))
  }

  #opened(wire: Wire): void {
    for (const known of this.#wires) if (known.ended) this.#wires.delete(known)
    this.#wires.add(wire)
  }
}

function closedError(): ZooKeeperError {
  return new ZooKeeperError('TRANSPORT_FAILED', 'this transport is closed')
}
