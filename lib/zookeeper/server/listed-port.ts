/**
 * A second listening port beside a configured one, while the member list names another port for this peer.
 * It listens on the configured interface, so a reconfig exposes the peer to no further network.
 */
import type { Listener } from '../../platform/transport/listener.js'
import { reasonIn } from './limits/rare-warnings.js'
import { type ListeningPorts, listen } from './listening.js'

export class ListedPort {
  readonly #configured: ListeningPorts
  readonly #newListener: () => Listener
  #port: number
  #listener: Listener | undefined
  #closed: Promise<unknown> = Promise.resolve()

  constructor(configured: ListeningPorts, newListener: () => Listener) {
    this.#configured = configured
    this.#newListener = newListener
    this.#port = configured.at.port
  }

  /** Connections to the previous port stay open. @param port @default only the configured port */
  use(port = this.#configured.at.port): void {
    if (port === this.#port) return
    const { name, at, warn } = this.#configured
    const listener = port === at.port ? undefined : this.#newListener()
    this.#closed = Promise.all([this.#closed, this.#listener?.close()]).then(() => undefined)
    this.#port = port
    this.#listener = listener
    if (listener === undefined) return
    listen(listener, { name, at: { ...at, port }, warn }).catch((error: unknown) => {
      if (listener !== this.#listener) return
      warn(`${name} does not listen at the port that the member list names`, { port, why: reasonIn(error) })
    })
  }

  /** Resolves when the last connection has ended. */
  close(): Promise<unknown> {
    this.use()
    return this.#closed
  }
}
