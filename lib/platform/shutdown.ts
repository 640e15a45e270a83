/**
 * Stops a peer or client in order: it aborts a signal, waits for the work that listens to it, and then closes.
 * `untilShutdown` and `start` share one for each target, so none of them closes it under another.
 */
import { ZooKeeperError } from '../model/errors.js'
import { clearTimeout, setTimeout } from './timers.js'

/** The key of a started client's own `Shutdown`. It is registered, so another copy of this package finds it too. */
export const SHUTDOWN = Symbol.for('vivarium.shutdown')

export const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT']

/** A piece of work. It may take `timeout` ms after stopping has begun. */
interface Work {
  readonly timeout: number
}

export class Shutdown {
  readonly #controller = new AbortController()
  readonly signal = this.#controller.signal
  /** The first signal of the process. */
  received: NodeJS.Signals | undefined
  readonly #close: () => Promise<void>
  readonly #signals: readonly NodeJS.Signals[]
  readonly #works = new Set<Work>()
  /** Set when stopping begins. */
  #closed: Promise<void> | undefined
  #closeNow = (): void => undefined
  #isListening = false
  #listensWithoutWork = false

  constructor(close: () => Promise<void>, signals = STOP_SIGNALS) {
    this.#close = close
    this.#signals = signals
  }

  /** Listens for the signals from now on, also while there is no work. */
  listen(): void {
    this.#listensWithoutWork = true
    this.#startListening()
  }

  enter(work: Work): void {
    this.#startListening()
    this.#works.add(work)
  }

  /** Once stopping has begun, resolves when the target is closed. */
  leave(work: Work): Promise<void> | undefined {
    this.#works.delete(work)
    if (this.#works.size > 0) return this.#closed
    if (this.#closed !== undefined) this.#closeNow()
    else if (!this.#listensWithoutWork) this.stopListening()
    return this.#closed
  }

  /** Only the first call counts. */
  begin(reason: ZooKeeperError): void {
    if (this.#closed !== undefined) return
    const timeout = [...this.#works].reduce((longest, work) => Math.max(longest, work.timeout), 0)
    this.#closed = new Promise<void>(resolve => {
      const timer = setTimeout(resolve, timeout)
      this.#closeNow = () => {
        clearTimeout(timer)
        resolve()
      }
    })
      .then(() => this.#close())
      .finally(() => this.stopListening())
    // Each piece of work reports a failure when it has ended.
    this.#closed.catch(() => undefined)
    this.#controller.abort(reason)
  }

  /** Gives the signals their default effect again. */
  stopListening(): void {
    this.#isListening = false
    for (const name of this.#signals) process.off(name, this.#onSignal)
  }

  /** Further signals are ignored until the target is closed, because npm repeats the one from the terminal. */
  readonly #onSignal = (name: NodeJS.Signals): void => {
    this.received ??= name
    this.begin(new ZooKeeperError('ABORTED', `the process has received ${name}`))
  }

  #startListening(): void {
    if (this.signal.aborted || this.#isListening) return
    this.#isListening = true
    for (const name of this.#signals) process.on(name, this.#onSignal)
  }
}

/** How long the application's own code may run after a shutdown, before the process is ended. */
const EXIT_AFTER_MS = 1000

/** The timer does not keep the process alive, so one that has nothing left to do ends at once. */
export function exitSoon(hasFailed: boolean): void {
  if (hasFailed) process.exitCode = 1
  setTimeout(() => process.exit(), EXIT_AFTER_MS).unref()
}
