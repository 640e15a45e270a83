/** The timers and sockets that some code has made and not ended, also those that do not keep the process alive. */
import { AsyncLocalStorage, createHook } from 'node:async_hooks'
import { turns } from '../../support/until.ts'

const KINDS = new Set(['Timeout', 'TCPWRAP'])
/** Node.js reports the end of a resource a few turns of the event loop later. */
const REPORT_TURNS = 10

export class Leftovers {
  readonly #inside = new AsyncLocalStorage<true>()
  readonly #live = new Map<number, string>()
  readonly #hook = createHook({
    init: (id, kind) => {
      if (KINDS.has(kind) && this.#inside.getStore()) this.#live.set(id, kind)
    },
    destroy: id => this.#live.delete(id),
  }).enable()

  /** Counts what `work` makes, also in its later callbacks. */
  of<R>(work: () => R): R {
    return this.#inside.run(true, work)
  }

  /** Stops counting. Resolves with the kinds of what is left. */
  async end(): Promise<string[]> {
    await turns(REPORT_TURNS)
    this.#hook.disable()
    this.#inside.disable()
    return [...this.#live.values()]
  }
}
