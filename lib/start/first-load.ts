/**
 * Keeps an instance of `start()` from running on its defaults by accident (C28).
 *
 * - Settings, mirrors and flags that have no data wait for them. A call with a timeout goes on, and its reads throw.
 * - A path that is still missing at the shared deadline, or that goes on without data, is logged. It keeps the instance
 *   unready until it is loaded or closed.
 */

import type { ClientInternals, FirstLoad, LoadingMirror, SessionWait } from '../client/session/client-internals.ts'
import { hasCode, ZooKeeperError } from '../model/errors.ts'
import { blockingCause, causeFields, type Health, withCause } from '../model/health-causes.ts'
import { onAbort, waitFor } from '../platform/waits.ts'

const PATHS_SHOWN = 5
/** Outlasts a stop. */
const EXIT_WAIT_MS = 600_000

function aclStep(path: string): string {
  return `An ACL hides ${path}. Give this instance a login that may read it`
}

export class StartedFirstLoad implements FirstLoad {
  readonly #internals: ClientInternals
  readonly #deadline: number
  readonly #stopping: AbortSignal
  readonly #willExit: () => boolean
  readonly #isTakingOver: boolean
  readonly #missing = new Set<{ readonly path: string; readonly mirror: LoadingMirror | undefined }>()

  /** @param leftMs until the shared deadline */
  constructor(
    internals: ClientInternals,
    leftMs: number,
    stopping: AbortSignal,
    willExit: () => boolean,
    isTakingOver = false,
  ) {
    this.#internals = internals
    this.#willExit = willExit
    this.#isTakingOver = isTakingOver
    this.#deadline = internals.clock.now() + leftMs
    this.#stopping = stopping
  }

  async wait(mirror: LoadingMirror, { signal, deadline = Number.POSITIVE_INFINITY }: SessionWait): Promise<void> {
    const { path } = mirror
    // A restored replica has data before it serves. With the session the mirror is live, as after a quick join.
    // In a takeover the session comes only after `listen`, and the data come from the former process.
    const joined = (signal: AbortSignal) =>
      Promise.all([mirror.ready, this.#isTakingOver || this.#internals.nextSession({ signal })])
    await this.#until(path, joined, Math.min(deadline, this.#deadline), signal)
    if (mirror.state !== 'loading') return
    const message = `${path} is not loaded. This instance is unready until it has the fleet's values`
    const fields = { ...causeFields('not-loaded'), ...(mirror.refusal?.() && { next: aclStep(path) }) }
    if (!this.#paths.includes(path)) this.#internals.warn(message, fields)
    const release = this.keepUnready(path, mirror)
    mirror.ready.then(release, release)
    await this.#until(path, () => mirror.ready, deadline, signal)
    // The caller's next read would throw. The timer lets the stop end the process, which would exit with 13 by itself.
    if (mirror.state === 'loading' && !Number.isFinite(deadline) && this.#willExit())
      await waitFor(this.#internals.clock, { ms: EXIT_WAIT_MS, isAwaited: true }, () => undefined)
  }

  keepUnready(path: string, mirror?: LoadingMirror): () => void {
    const entry = { path, mirror }
    this.#missing.add(entry)
    return () => void this.#missing.delete(entry)
  }

  addTo(health: Health): Health {
    if (this.#missing.size === 0 || this.#stopping.aborted) return health
    const paths = this.#paths.slice(0, PATHS_SHOWN).join(', ')
    const hidden = [...this.#missing].find(({ mirror }) => mirror?.refusal?.())
    const next = hidden && aclStep(hidden.path)
    const cause = blockingCause('not-loaded', `this instance has no valid values of the fleet for ${paths}`, next)
    // Why the peer does not serve stays the first cause.
    return withCause(health, { ...cause, blocking: health.ok })
  }

  get #paths(): string[] {
    return [...new Set([...this.#missing].map(({ path }) => path))]
  }

  /** Resolves with the work, at the deadline, or at a stop. */
  async #until(
    path: string,
    work: (done: AbortSignal) => Promise<unknown>,
    deadline: number,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const { clock } = this.#internals
    const ms = deadline - clock.now()
    const limits = { ms: Number.isFinite(ms) ? ms : undefined, signal, isAwaited: true }
    const atLimit = () => undefined
    if (ms > 0 && !this.#stopping.aborted)
      await waitFor<unknown>(clock, limits, atLimit, (resolve, reject) => {
        const done = new AbortController()
        work(done.signal).then(resolve, reject)
        const unlisten = onAbort(this.#stopping, () => resolve(undefined))
        return () => {
          unlisten()
          done.abort()
        }
      })
    if (signal?.aborted)
      throw new ZooKeeperError('ABORTED', `loading ${path}: aborted by its signal`, { path, cause: signal.reason })
    // A stop during the start is no failure, and a rejection would end most programs with the exit code 1.
    if (this.#stopping.aborted && !hasCode(this.#stopping.reason, 'ABORTED')) throw this.#stopping.reason
  }
}
