/**
 * Lets a call skip its recipe's wait queue: it reads the recipe's znodes, and writes if they are still unchanged.
 * - Only a call that has no other beside it tries that. Later calls wait for its attempt, so all keep their order.
 * - A conflict wastes a write, so the calls after one use the wait queue for a while.
 * - Apache ZooKeeper cannot check that children are unchanged. So a client of `connect()` always uses the wait queue.
 */
import type { ClientInternals } from '../../client/session/client-internals.ts'
import { unlessAborted } from './scope.ts'

const PAUSE_MS = 1000

/** `busy` and `conflict` leave the tree as it was. `conflict` means that the write has failed. */
export type Attempt<R> = { readonly result: R } | 'busy' | 'conflict'

export class FastPath {
  readonly #internals: ClientInternals
  #calls = 0
  #attempt: Promise<unknown> | undefined
  #pausedUntil = Number.NEGATIVE_INFINITY

  constructor(internals: ClientInternals) {
    this.#internals = internals
  }

  /** Whether other calls wait for the attempt. It should then not write, since their writes can go together. */
  get hasWaiters(): boolean {
    return this.#calls > 1
  }

  /** Resolves with the result of `fast`, or else of `queued`. */
  async run<R>(signal: AbortSignal, fast: () => Promise<Attempt<R>>, queued: () => Promise<R>): Promise<R> {
    const { clock, hasZxidChecks } = this.#internals
    try {
      if (++this.#calls === 1 && hasZxidChecks && clock.now() >= this.#pausedUntil) {
        const attempt = fast()
        this.#attempt = attempt.catch(() => undefined)
        const end = await attempt
        if (typeof end === 'object') return end.result
        if (end === 'conflict') this.#pausedUntil = clock.now() + PAUSE_MS
      } else if (this.#attempt !== undefined) await unlessAborted(signal, this.#attempt)
      signal.throwIfAborted()
      return await queued()
    } finally {
      if (--this.#calls === 0) this.#attempt = undefined
    }
  }
}
