/**
 * The transport of a peer that listens before it has an id. It answers join requests until the host calls `listen`.
 * The host then gets all new connections. The port stays open during the handover.
 */
import { encodeRefusal } from '../../platform/transport/handshake.js'
import type { Connection, ConnectionHandlers, Transport } from '../../platform/transport/transport.js'
import { answerOn, EXCHANGE_MS, type ExchangeDependencies, isHead, type Respond } from './exchange.js'

export class JoinListener implements Transport {
  readonly #dependencies: ExchangeDependencies
  readonly #transport: Transport
  #listeners: Parameters<Transport['listen']> | undefined

  constructor(dependencies: ExchangeDependencies) {
    this.#dependencies = dependencies
    this.#transport = dependencies.transport!
  }

  get address(): string {
    return this.#transport.address
  }

  answerWith(respond: Respond): Promise<void> {
    return this.listen(connection => this.#receive(connection, respond))
  }

  /** A second call replaces the listeners. */
  async listen(...listeners: Parameters<Transport['listen']>): Promise<void> {
    const listens = this.#listeners !== undefined
    this.#listeners = listeners
    if (listens) return
    await this.#transport.listen(
      connection => this.#listeners![0](connection),
      refused => this.#listeners![1]?.(refused),
    )
  }

  understands(address: string): boolean {
    return this.#transport.understands(address)
  }

  dial(...target: Parameters<Transport['dial']>): Promise<Connection> {
    return this.#transport.dial(...target)
  }

  close(): Promise<void> {
    return this.#transport.close()
  }

  #receive(connection: Connection, respond: Respond): void {
    const cancelDeadline = this.#dependencies.clock.schedule(EXCHANGE_MS, () => connection.destroy())
    let request: ConnectionHandlers | undefined
    connection.start({
      frame: bytes => {
        if (request !== undefined) request.frame(bytes)
        else if (isHead(bytes)) request = answerOn(connection, this.#dependencies, respond)
        else {
          connection.send([encodeRefusal({ code: 'CLOSED', reason: 'the peer at this address has not joined yet' })])
          connection.close()
        }
      },
      closed: error => {
        cancelDeadline()
        request?.closed(error)
      },
      drained() {},
    })
  }
}
