/**
 * Stops a peer or client in order: it aborts a signal, waits for the work that listens to it, and then closes.
 * `untilShutdown` and `start` share one for each target, so none of them closes it under another.
 */

import { readFileSync } from 'node:fs'
import { ZooKeeperError } from '../model/errors.js'
import { EXIT_AFTER_MS } from '../model/timing.js'
import { HttpDrain } from './stopping/http-drain.js'
import { clearTimeout, setTimeout } from './timers.js'

/** The key of a started client's own `Shutdown`. It is registered, so another copy of this package finds it too. */
export const SHUTDOWN = Symbol.for('vivarium.shutdown')

const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT']

/** Makes a member leave for good, unless the signal has another use in this process. */
const LEAVE_SIGNAL = 'SIGUSR2'
const OTHER_LISTENER = `${LEAVE_SIGNAL} has another listener in this process, so the member does not leave by it`

/** How long the work of `beforeStop` may take. */
const STOP_MS = 5000

/** A piece of work. It may take `timeout` ms after stopping has begun. */
interface Work {
  readonly timeout: number
}

interface Member {
  warn(message: string): void
}

/** What a `Shutdown` uses of its process. */
export interface ShutdownRuntime {
  readonly signals: Record<'prependListener' | 'off', (name: NodeJS.Signals, listener: SignalListener) => void>
  /** Returns a function that cancels the timer. */
  schedule(afterMs: number, callback: () => void): () => void
  watchHttp(drain: HttpDrain): void
}

type SignalListener = (name: NodeJS.Signals) => void

export const systemShutdownRuntime: ShutdownRuntime = {
  signals: process,
  schedule(afterMs, callback) {
    const timer = setTimeout(callback, afterMs)
    return () => clearTimeout(timer)
  },
  watchHttp: drain => drain.watch(),
}

export class Shutdown {
  readonly #controller = new AbortController()
  readonly signal = this.#controller.signal
  /** The first signal of the process. */
  received: NodeJS.Signals | undefined
  /** That signal asks a member to leave for good. */
  leaves = false
  readonly http = new HttpDrain()
  readonly #close: () => Promise<void>
  readonly #member: Member | undefined
  readonly #runtime: ShutdownRuntime
  readonly #isUnderNodemon: boolean
  readonly #signals: readonly NodeJS.Signals[]
  readonly #works = new Set<Work>()
  readonly #stops = new Set<() => Promise<unknown>>()
  /** Set when stopping begins. */
  #closed: Promise<void> | undefined
  #closeNow = (): void => undefined
  #isListening = false
  #listensWithoutWork = false
  #isHeld = false
  #hasOwner = false
  #markEnded = (): void => undefined
  /** Resolves when the target is closed. */
  readonly ended = new Promise<void>(resolve => {
    this.#markEnded = resolve
  })

  /** @param member if the target is a member, which can leave */
  constructor(close: () => Promise<void>, member?: Member, runtime = systemShutdownRuntime) {
    this.#close = close
    this.#member = member
    this.#runtime = runtime
    this.#isUnderNodemon = member !== undefined && isUnderNodemon()
    this.#signals = member === undefined ? STOP_SIGNALS : [...STOP_SIGNALS, LEAVE_SIGNAL]
  }

  /** For a framework that has its own listeners for the signals, and calls `begin` or `hold`. */
  adopt(): void {
    this.#hasOwner = true
    this.#runtime.watchHttp(this.http)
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

  /** Makes `stop` a piece of work when stopping begins. Unlike `enter`, it listens for no signal. */
  beforeStop(stop: () => Promise<unknown>): () => void {
    this.#stops.add(stop)
    return () => this.#stops.delete(stop)
  }

  /** Once stopping has begun, resolves when the target is closed. */
  leave(work: Work): Promise<void> | undefined {
    this.#works.delete(work)
    if (this.#works.size > 0) return this.#closed
    if (this.#closed !== undefined) this.#closeNow()
    else if (!this.#listensWithoutWork) {
      this.#stopListening()
      if (!this.#hasOwner) this.http.end()
    }
    return this.#closed
  }

  /** Only the first call counts. */
  begin(reason: ZooKeeperError): void {
    if (this.#closed !== undefined) return
    for (const stop of this.#stops) {
      const work = { timeout: STOP_MS }
      this.#works.add(work)
      void Promise.resolve()
        .then(stop)
        .finally(() => void this.leave(work))
    }
    const timeout = [...this.#works].reduce((longest, work) => Math.max(longest, work.timeout), 0)
    this.#closed = new Promise<void>(resolve => {
      const cancel = this.#runtime.schedule(timeout, resolve)
      this.#closeNow = () => {
        cancel()
        // The framework may have got the same signal, and be about to call `hold`.
        if (this.#hasOwner) this.#runtime.schedule(0, resolve)
        else resolve()
      }
    }).then(() => (this.#isHeld ? undefined : this.#close().finally(() => this.end())))
    // Each piece of work reports a failure when it has ended.
    this.#closed.catch(() => undefined)
    this.http.begin()
    this.#controller.abort(reason)
  }

  /** Like `begin`, but the caller closes the target. Resolves when the work has ended. */
  async hold(reason: ZooKeeperError): Promise<void> {
    this.#isHeld = true
    this.begin(reason)
    await Promise.allSettled([this.#closed])
  }

  /** Whether a member leaves for good at this signal of the process. */
  leavesAt(name: string | undefined): boolean {
    return name === LEAVE_SIGNAL && !this.#isForOthers(name) && this.#member !== undefined && !this.#isUnderNodemon
  }

  /** The target is closed. Gives the signals their default effect again. */
  end(): void {
    this.#stopListening()
    this.http.end()
    this.#markEnded()
  }

  #isForOthers(name: string): boolean {
    if (name !== LEAVE_SIGNAL || !hasOtherListener()) return false
    this.#member?.warn(OTHER_LISTENER)
    return true
  }

  #stopListening(): void {
    this.#isListening = false
    for (const name of this.#signals) this.#runtime.signals.off(name, this.#onSignal)
  }

  /** Further signals are ignored until the target is closed, because npm repeats the one from the terminal. */
  readonly #onSignal = (name: NodeJS.Signals): void => {
    if (this.received !== undefined || this.#isForOthers(name)) return
    this.received = name
    this.leaves = this.leavesAt(name)
    this.begin(new ZooKeeperError('ABORTED', `the process has received ${name}`))
  }

  #startListening(): void {
    if (this.signal.aborted || this.#isListening) return
    this.#isListening = true
    this.#runtime.watchHttp(this.http)
    // First, because another listener may close a server, or remove itself.
    for (const name of this.#signals) this.#runtime.signals.prependListener(name, this.#onSignal)
  }
}

/** How long a new application waits for the former one to close the client. */
const FORMER_APPLICATION_MS = 5000

/** Calls `start` for an application. At a hot reload the former one may still be closing the client that they share. */
export async function startAfresh<Client extends { readonly signal: AbortSignal; close(): Promise<void> }>(
  start: () => Promise<Client>,
): Promise<Client> {
  const client = await start()
  if (!client.signal.aborted) return client
  const shutdown: Shutdown = Reflect.get(client, SHUTDOWN) as Shutdown
  // A failure to close is logged.
  const timer = setTimeout(() => client.close().catch(() => undefined), FORMER_APPLICATION_MS)
  await shutdown.ended
  clearTimeout(timer)
  return start()
}

/** The timer does not keep the process alive, so one that has nothing left to do ends at once. */
export function exitSoon(hasFailed: boolean): void {
  if (hasFailed) process.exitCode = 1
  setTimeout(() => process.exit(), EXIT_AFTER_MS).unref()
}

const NODEMON = /(?:^|[\s/\0])nodemon(?:\.js)?(?:$|[\s\0])/
/** nodemon may run a shell, which runs npm or tsx, which runs the program. */
const ANCESTORS_MAX = 8

/**
 * True for `--report-on-signal`, `--heapsnapshot-signal` and the like. Code that stops the process, as that of NestJS
 * or signal-exit does, listens for SIGTERM too. Its listeners may be closures of one function, so their text counts.
 */
function hasOtherListener(): boolean {
  const stopping = process.listeners('SIGTERM').map(String)
  return process.listeners(LEAVE_SIGNAL).some(listener => !stopping.includes(String(listener)))
}

/** nodemon restarts by this signal, and sets no variable. Ask before the signal, which also ends a shell in between. */
function isUnderNodemon(): boolean {
  const { _: command = '', npm_lifecycle_script: script = '' } = process.env
  if (NODEMON.test(command) || NODEMON.test(script)) return true
  try {
    for (let pid = process.ppid, count = 0; pid > 0 && count < ANCESTORS_MAX; count++) {
      if (NODEMON.test(readFileSync(`/proc/${pid}/cmdline`, 'utf8'))) return true
      pid = Number(/^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
    }
  } catch {
    // Only Linux has /proc, and it may hide the processes of other users.
  }
  return false
}
