/**
 * Stops a peer or client in one order, whatever the cause. Each step has its own limit (model/timing.ts).
 * 1. A signal aborts. The application's work, jobs and requests end, while recipes hand over to other instances.
 * 2. The recipes that the work may still have needed stop.
 * 3. The target closes.
 * `untilShutdown` and `start` share one for each target, so none of them closes it under another.
 */

import type { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import { ZooKeeperError } from '../model/errors.ts'
import { DEFAULT_DRAIN_MS, EXIT_AFTER_MS, STOP_WORK_MS } from '../model/timing.ts'
import { bindContext } from './async-context.ts'
import { awaitingCallers } from './caller.ts'
import type { LogFields } from './logger.ts'
import { onFatalHangup } from './stopping/hangup.ts'
import { HttpDrain } from './stopping/http-drain.ts'
import { RunningCalls } from './stopping/running-calls.ts'
import type { StopParts } from './stopping/stop-parts.ts'
import { clearTimeout, setTimeout } from './timers.ts'
import { onSettled, waitFor } from './waits.ts'

/** The key of a started client's own `Shutdown`. It is registered, so another copy of this package finds it too. */
export const SHUTDOWN = Symbol.for('vivarium.shutdown')

const STOP_SIGNALS: readonly NodeJS.Signals[] = ['SIGTERM', 'SIGINT']

/** Makes a member leave for good, unless the signal has another use in this process. */
const LEAVE_SIGNAL = 'SIGUSR2'
const OTHER_LISTENER = `${LEAVE_SIGNAL} has another listener in this process, so the member does not leave by it`

const LATE_WORK = 'the stop goes on, although work of untilShutdown or an HTTP request has not ended'
const LATE_RECIPE = 'the stop goes on, although a handler, an onRelease or a handover of a bus has not ended'
const OPEN_RESPONSES =
  `the stop still waits for open HTTP responses after ${DEFAULT_DRAIN_MS} ms, and this instance keeps its locks. ` +
  'End streams when zk.signal aborts'

/** Workers count as idle after this time without a job, which outlasts the gap between two waiting items. */
const IDLE_MS = 250

/** A piece of work. It may take `timeout` ms after stopping has begun. */
export interface Work {
  readonly timeout: number
  /** It may go on in the next step, so it is not late at its timeout. */
  readonly isHandover?: boolean
  /**
   * For a worker that ends only with the client: the number of its jobs so far. Undefined during a job, and if one is
   * due within `withinMs`.
   */
  idleAfter?(withinMs: number): number | undefined
  /** Whether it waits for this call of `close()`, which then must not wait for it. */
  awaits?(call: { readonly stack: string; readonly wasStopping: boolean }): boolean
}

interface Log {
  warn(message: string, fields?: LogFields): void
}

/** What a `Shutdown` uses of its process. */
export interface ShutdownRuntime {
  readonly signals: EventEmitter
  /** Returns a function that cancels the timer. */
  schedule(afterMs: number, callback: () => void): () => void
  watchHttp(drain: HttpDrain): void
}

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
  readonly signal: AbortSignal = this.#controller.signal
  readonly #abort = bindContext((reason: ZooKeeperError) => this.#controller.abort(reason))
  /** The first signal of the process. */
  received: NodeJS.Signals | undefined
  /** That signal asks a member to leave for good. */
  leaves = false
  readonly http = new HttpDrain()
  readonly calls = new RunningCalls()
  /** Those of the client. Only `start()` sets them. */
  parts: StopParts | undefined
  readonly #close: () => Promise<void>
  readonly #member: Log | undefined
  readonly #log: Log | undefined
  readonly #runtime: ShutdownRuntime
  readonly #isUnderNodemon: boolean
  readonly #signals: readonly NodeJS.Signals[]
  readonly #works = new Set<Work>()
  /** Set when stopping begins. */
  #closed: Promise<void> | undefined
  #workEnded: Promise<void> | undefined
  #recipesStopped: Promise<unknown> | undefined
  #stopRecorded: Promise<unknown> | undefined
  #forgetHangup: (() => void) | undefined
  #closeNow = (): void => undefined
  #isListening = false
  #listensWithoutWork = false
  #isHeld = false
  #hasOwner = false
  #hasEnded = false
  readonly #end = Promise.withResolvers<void>()
  /** Resolves when the target is closed. */
  readonly ended = this.#end.promise

  /** @param member if the target is a member, which can leave */
  constructor(close: () => Promise<void>, member?: Log, runtime = systemShutdownRuntime, log?: Log) {
    this.#close = close
    this.#member = member
    this.#log = log
    this.#runtime = runtime
    this.#isUnderNodemon = member !== undefined && isUnderNodemon()
    this.#signals = member === undefined ? STOP_SIGNALS : [...STOP_SIGNALS, LEAVE_SIGNAL]
  }

  /** For a framework that has its own listeners for the signals, and calls `begin` or `hold`. */
  adopt(): void {
    this.#hasOwner = true
    this.#runtime.watchHttp(this.http)
  }

  /** Listens for the signals from now on, also while there is no work, and for SIGHUP. */
  listen(): void {
    this.#listensWithoutWork = true
    this.#startListening()
    if (this.#isListening) this.#forgetHangup ??= onFatalHangup(this.#runtime.signals, this.#onSignal)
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
    else if (!this.#listensWithoutWork) {
      this.#stopListening()
      if (!this.#hasOwner) this.http.end()
    }
    return this.#closed
  }

  /** Only the first call counts. */
  begin(reason: ZooKeeperError): void {
    if (this.#closed !== undefined) return
    // Requests share the limit of the application's work, if it has any.
    if (this.http.isBusy) this.#run({ timeout: this.#works.size > 0 ? 0 : STOP_WORK_MS }, () => this.http.drained())
    const [own, ownTimeout] = [[...this.#works], this.#longestTimeout]
    for (const handOver of this.parts?.steps(part => part.handover?.()) ?? [])
      this.#run({ timeout: STOP_WORK_MS, isHandover: true }, handOver)
    const recorded = this.calls.recordStop(this.#runtime)
    if (recorded) this.#run({ timeout: STOP_WORK_MS, isHandover: true }, () => recorded)
    const timeout = this.#longestTimeout
    this.calls.begin(this.#runtime)
    this.#workEnded = new Promise<void>(resolve => {
      const cancel = this.#runtime.schedule(timeout, () => {
        this.#warnOfWork(timeout)
        resolve()
      })
      // A handover does not prolong the limit of the application's work.
      const cancelOwn =
        own.length > 0 && ownTimeout < timeout
          ? this.#runtime.schedule(ownTimeout, () => {
              this.#warnOfWork(ownTimeout)
              for (const work of own) void this.leave(work)
            })
          : undefined
      this.#closeNow = () => {
        cancel()
        cancelOwn?.()
        // The framework may have got the same signal, and be about to call `hold`.
        if (this.#hasOwner) this.#runtime.schedule(0, resolve)
        else resolve()
      }
    }).then(() => this.calls.ended())
    this.#closed = this.#workEnded.then(() => (this.#isHeld ? undefined : this.#close().finally(() => this.end())))
    // Each piece of work reports a failure when it has ended.
    this.#closed.catch(() => undefined)
    this.http.begin()
    this.#abort(reason)
  }

  /** Call it after `begin`. Resolves when the target may close. @param workMs a further limit for the work */
  async finishWork(workMs?: number): Promise<void> {
    if (this.#works.size > 0 || this.calls.isAwaited) {
      const cancel = this.#whenIdle(Math.min(this.#longestTimeout, workMs ?? Number.POSITIVE_INFINITY), () =>
        this.#closeNow(),
      )
      await this.#waitAtMost(workMs, this.#workEnded!, () => this.#warnOfWork(workMs!))
      cancel()
    }
    this.#closeNow()
    // A worker without a signal has taken further items meanwhile.
    this.#stopRecorded ??= this.calls.recordStop(this.#runtime)
    const warn = () => this.#log?.warn(`${LATE_RECIPE} within ${STOP_WORK_MS} ms`)
    const steps = this.parts?.steps(part => part.afterWork) ?? []
    if (steps.length > 0)
      this.#recipesStopped ??= this.#waitAtMost(STOP_WORK_MS, Promise.all(steps.map(step => step())), warn)
    await Promise.all([this.#recipesStopped, this.#stopRecorded])
  }

  /**
   * For `close()`, which must await it. Work that waits for that call counts as ended.
   * V8's asynchronous stack shows such work. AsyncLocalStorage tells only who began a call, and not who awaits it.
   */
  async releaseCallers(wasStopping: boolean): Promise<void> {
    if (![...this.#works].some(work => work.awaits)) return
    // The callers attach to the promise first.
    await new Promise<void>(resolve => this.#runtime.schedule(0, resolve))
    const stack = awaitingCallers()
    for (const work of this.#works) if (work.awaits?.({ stack, wasStopping })) void this.leave(work)
  }

  /** Like `begin`, but the caller closes the target. Resolves when the work has ended. */
  async hold(reason: ZooKeeperError): Promise<void> {
    this.#isHeld = true
    this.begin(reason)
    if (this.http.servers.length > 0) {
      const cancel = this.#runtime.schedule(DEFAULT_DRAIN_MS, () => {
        if (this.http.isBusy) this.#log?.warn(OPEN_RESPONSES)
      })
      void this.ended.then(cancel)
    }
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
    if (!this.#hasEnded) this.#whenStuck(() => this.#abandon())
    this.#hasEnded = true
    this.#end.resolve()
  }

  /** A function that is left behind may still end. Once the event loop is empty, it cannot. */
  #whenStuck(callback: () => void): void {
    if (!this.calls.isEmpty) this.calls.onEmpty(onSettled(emptyLoop(this.#runtime.signals), callback, callback))
  }

  /**
   * A call that could only fail stays pending, and a top-level `await` of it would make the exit code 13. So the
   * process exits when it next has nothing to do. The timer makes Node.js report that again.
   */
  #abandon(): void {
    this.calls.abandon()
    this.#runtime.schedule(0, () => this.#whenStuck(() => process.exit()))
  }

  #run(work: Work, act: () => Promise<unknown>): void {
    this.#works.add(work)
    void Promise.resolve()
      .then(act)
      .finally(() => void this.leave(work))
  }

  get #longestTimeout(): number {
    return [...this.#works].reduce((longest, work) => Math.max(longest, work.timeout), 0)
  }

  /** Calls back when only workers are left that have no job until `limitMs`. Returns a function that cancels that. */
  #whenIdle(limitMs: number, callback: () => void): () => void {
    let cancel: (() => void) | undefined
    const check = (leftMs: number, before?: string): void => {
      const counts = [...this.#works].map(work => work.idleAfter?.(leftMs))
      if (!counts.includes(undefined) && counts.join() === before) callback()
      else cancel = this.#runtime.schedule(IDLE_MS, () => check(leftMs - IDLE_MS, counts.join()))
    }
    if ([...this.#works].some(work => work.idleAfter)) check(limitMs)
    return () => cancel?.()
  }

  #warnOfWork(limitMs: number): void {
    if (limitMs > 0 && [...this.#works].some(work => !work.isHandover))
      this.#log?.warn(`${LATE_WORK} within ${limitMs} ms`)
  }

  #waitAtMost(ms: number | undefined, work: Promise<unknown>, atLimit: () => void): Promise<unknown> {
    return waitFor<unknown>(this.#runtime, { ms }, atLimit, resolve => void work.finally(() => resolve(undefined)))
  }

  #isForOthers(name: string): boolean {
    if (name !== LEAVE_SIGNAL || !hasOtherListener()) return false
    this.#member?.warn(OTHER_LISTENER)
    return true
  }

  #stopListening(): void {
    this.#isListening = false
    this.#forgetHangup?.()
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

const emptyLoops = new WeakMap<EventEmitter, Promise<unknown>>()

/** All stops share one listener. With one each, Node.js would warn of a leak from the eleventh on. */
function emptyLoop(signals: EventEmitter): Promise<unknown> {
  const listen = () => new Promise(resolve => signals.once('beforeExit', () => resolve(emptyLoops.delete(signals))))
  return emptyLoops.getOrInsertComputed(signals, listen)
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
