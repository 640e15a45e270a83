/**
 * One share of a service's keys at its owner: its running handlers, and how it drains before a move.
 * - While it drains, it admits only requests of handlers. Its own handlers may be waiting for those.
 * - If its handlers do not end in time, it serves again, and drains once more when those have ended.
 * - The application sees one lease throughout. Its signal is replaced when a handler begins after an abort.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import type { ClientClock } from '../../platform/clock.ts'
import { onAbort, waitFor } from '../../platform/waits.ts'
import type { Lease } from '../lease/lease.ts'
import { ShareState } from './frames.ts'
import { currentHandling, type Handling } from './handling.ts'

export interface ShareEvents {
  /** `state` has changed. */
  changed(): void
  /** The handlers have not ended within `ms`, so the share serves again. */
  postponed(handlers: number, ms: number): void
}

/** Handlers that end within this time see no abort. */
const ABORT_MS = 500
/** How long the other keys of the share wait for its handlers. It doubles with each attempt. */
const [DRAIN_FIRST_MS, DRAIN_LONGEST_MS] = [4000, 16_000]

export class Share {
  /** What the application gets. */
  readonly lease: Lease
  /** What the callers must know beside the tree. */
  state: ShareState = ShareState.AS_IN_TREE
  readonly #grant: Lease
  readonly #clock: ClientClock
  readonly #events: ShareEvents
  /** Each with the signal that the lease had at its start. */
  readonly #running = new Map<Handling, AbortSignal>()
  #controller: AbortController
  #isDrained = false

  constructor(grant: Lease, clock: ClientClock, events: ShareEvents) {
    this.#grant = grant
    this.#clock = clock
    this.#events = events
    this.#controller = controllerOf(grant)
    onAbort(grant.signal, () => this.#controller.abort(grant.signal.reason))
    this.lease = withSignal(grant, () => this.#readSignal())
  }

  /** Reading the signal checks the deadline of the lease. */
  admits(isNested: boolean): boolean {
    return !this.#isDrained && !this.#grant.signal.aborted && (isNested || this.state !== ShareState.DRAINING)
  }

  /** Call it before the handler begins. */
  add(handling: Handling): void {
    this.#renewSignal()
    this.#running.set(handling, this.#controller.signal)
    void handling.ended.then(() => this.#running.delete(handling))
  }

  /** Resolves when the handlers that run now have ended. */
  handlersEnded(): Promise<unknown> {
    return Promise.all([...this.#running.keys()].map(({ ended }) => ended))
  }

  /** Resolves when no handler runs and none will begin, or when the lease is lost. */
  async drain(): Promise<void> {
    for (let limitMs = DRAIN_FIRST_MS; this.#isBusy; limitMs = Math.min(2 * limitMs, DRAIN_LONGEST_MS)) {
      this.#enter(ShareState.DRAINING)
      const deadline = this.#clock.now() + limitMs
      while (this.#isBusy && this.#clock.now() < deadline)
        if (!(await this.#handlersEndWithin(ABORT_MS)))
          this.#controller.abort(new ZooKeeperError('ABORTED', `${this.#grant.path}: its keys are about to move`))
      if (!this.#isBusy) break
      this.#renewSignal()
      this.#enter(ShareState.SERVING)
      this.#events.postponed(this.#running.size, limitMs)
      await this.#handlersEndWithin(undefined)
    }
    this.#isDrained = true
    this.#enter(ShareState.AS_IN_TREE)
  }

  #readSignal(): AbortSignal {
    const handling = currentHandling()
    const signal = handling && this.#running.get(handling)
    if (handling === undefined || signal === undefined) return this.#controller.signal
    handling.signal = signal
    return signal
  }

  get #isBusy(): boolean {
    return this.#running.size > 0 && !this.#grant.signal.aborted
  }

  #handlersEndWithin(ms: number | undefined): Promise<boolean> {
    const begin = (resolve: (ended: boolean) => void) => void this.handlersEnded().then(() => resolve(true))
    return waitFor(this.#clock, { ms, signal: this.#grant.signal }, () => false, begin)
  }

  #enter(state: ShareState): void {
    if (state === this.state) return
    this.state = state
    this.#events.changed()
  }

  #renewSignal(): void {
    const isAborted = this.#controller.signal.reason !== undefined
    if (isAborted && !this.#grant.signal.aborted) this.#controller = controllerOf(this.#grant)
  }
}

/** Each read of its signal checks the deadline of the lease, as that of the lease's own signal does. */
function controllerOf(grant: Lease): AbortController {
  const controller = new AbortController()
  const { signal } = controller
  const throwIfAborted = (): void => {
    if (signal.aborted) throw signal.reason
  }
  Object.defineProperties(signal, {
    aborted: { get: () => grant.signal.aborted || signal.reason !== undefined },
    throwIfAborted: { value: throwIfAborted },
  })
  if (grant.signal.aborted) controller.abort(grant.signal.reason)
  return controller
}

function withSignal(grant: Lease, signal: () => AbortSignal): Lease {
  return new Proxy(grant, {
    get(_, name) {
      if (name === 'signal') return signal()
      const value: unknown = Reflect.get(grant, name)
      // A proxy does not have the private fields that the methods read.
      return typeof value === 'function' && name !== 'constructor' ? value.bind(grant) : value
    },
  })
}
