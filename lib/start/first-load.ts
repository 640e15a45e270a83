/**
 * Keeps an instance of `start()` from running on its defaults by accident (C28).
 *
 * - Settings, mirrors and flags that have no data wait for the first session. All share one deadline.
 * - The deadline fails no call, because a service may start without a quorum.
 * - What goes on without data is logged, and keeps the instance unready until it is loaded or closed.
 */

import type { ClientInternals, FirstLoad, LoadingMirror, SessionWait } from '../client/session/client-internals.js'
import { hasCode, ZooKeeperError } from '../model/errors.js'
import { blockingCause, causeFields, type Health, withCause } from '../model/health-causes.js'
import { onAbort, waitFor } from '../platform/waits.js'

const PATHS_SHOWN = 5

function aclStep(path: string): string {
  return `An ACL hides ${path}. Give this instance a login that may read it`
}

export class StartedFirstLoad implements FirstLoad {
  readonly #internals: ClientInternals
  readonly #deadline: number
  readonly #stopping: AbortSignal
  readonly #missing = new Set<{ readonly path: string; readonly mirror: LoadingMirror | undefined }>()

  /** @param deadline on the client's clock */
  constructor(internals: ClientInternals, deadline: number, stopping: AbortSignal) {
    this.#internals = internals
    this.#deadline = deadline
    this.#stopping = stopping
  }

  async wait(mirror: LoadingMirror, { signal, deadline = this.#deadline }: SessionWait): Promise<void> {
    const { path } = mirror
    const ms = Math.min(deadline, this.#deadline) - this.#internals.clock.now()
    if (ms > 0 && !this.#stopping.aborted) await this.#joined(mirror, ms, signal)
    if (signal?.aborted)
      throw new ZooKeeperError('ABORTED', `loading ${path}: aborted by its signal`, { path, cause: signal.reason })
    // A stop during the start is no failure, and a rejection would end most programs with the exit code 1.
    if (this.#stopping.aborted && !hasCode(this.#stopping.reason, 'ABORTED')) throw this.#stopping.reason
    if (mirror.state !== 'loading') return
    const message = `${path} is not loaded, so its defaults apply. This instance is unready until it has the fleet's values`
    const fields = { ...causeFields('not-loaded'), ...(mirror.refusal?.() && { next: aclStep(path) }) }
    if (!this.#paths.includes(path)) this.#internals.warn(message, fields)
    const release = this.keepUnready(path, mirror)
    mirror.ready.then(release, release)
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

  /** A restored replica has data before it serves. With the session the mirror is live, as after a quick join. */
  #joined(mirror: LoadingMirror, ms: number, signal: AbortSignal | undefined): Promise<unknown> {
    const atLimit = () => undefined
    return waitFor<unknown>(this.#internals.clock, { ms, signal, isAwaited: true }, atLimit, (resolve, reject) => {
      const done = new AbortController()
      Promise.all([mirror.ready, this.#internals.nextSession({ signal: done.signal })]).then(resolve, reject)
      const unlisten = onAbort(this.#stopping, () => resolve(undefined))
      return () => {
        unlisten()
        done.abort()
      }
    })
  }
}
