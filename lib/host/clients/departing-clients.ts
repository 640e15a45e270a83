/**
 * The clients that a closing peer waits for: each ends its session, which nobody could continue elsewhere.
 * So their ephemeral znodes disappear now, and not when the sessions expire.
 */

import type { ClientId } from '../../model/ids.js'
import type { ClientClock } from '../../platform/clock.js'

export class DepartingClients {
  readonly #clock: ClientClock
  readonly #clients = new Set<ClientId>()
  #allLeft: () => void = () => undefined

  constructor(clock: ClientClock) {
    this.#clock = clock
  }

  /** Resolves when all of these have left, or after `limitMs`, with the time that it took. */
  wait(clients: Iterable<ClientId>, limitMs: number): Promise<number> {
    for (const client of clients) this.#clients.add(client)
    if (this.#clients.size === 0) return Promise.resolve(0)
    const since = this.#clock.now()
    return new Promise(resolve => {
      const cancel = this.#clock.schedule(limitMs, () => resolve(limitMs))
      this.#allLeft = () => {
        cancel()
        resolve(Math.min(this.#clock.now() - since, limitMs))
      }
    })
  }

  left(client: ClientId): void {
    if (this.#clients.delete(client) && this.#clients.size === 0) this.#allLeft()
  }
}
