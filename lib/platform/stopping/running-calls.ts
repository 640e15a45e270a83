/**
 * The functions of the application that recipes are running, for the stop of one client.
 * - The stop waits for a function whose signal it has aborted, until its limit after stopping began.
 * - It does not wait for a function that has called `close()`, or for those around it. They may await that call.
 * - A function that the client closes under is logged.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import { ZooKeeperError } from '../../model/errors.ts'
import { STOP_WORK_MS } from '../../model/timing.ts'
import type { LogFields } from '../logger.ts'
import { afterMicrotasks, awaitAtMost } from '../waits.ts'
import { keepOutOfSignals } from './signal-context.ts'

export interface RecipeCall {
  /** A constant, such as `the job of a schedule`. */
  readonly what: string
  readonly path?: string | undefined
  /** The option of the recipe's call. */
  readonly signal: AbortSignal | undefined
  /** True if a close would cut nothing short, as while a worker waits for an item. */
  isIdle?(): boolean
  /** The recipe rejects if the function does, also after its signal has aborted. So it is never abandoned. */
  readonly rejects?: boolean
  /** The recipe ends the function itself after an abort, so the stop also waits after an earlier one. */
  readonly isLimited?: boolean
  /**
   * Records that the function is interrupted by a stop, in case the client closes under it. It may be called several
   * times, whatever `signal` is. A request that it sends at once goes ahead of the session's end. It never rejects.
   */
  readonly onStop?: () => Promise<unknown> | undefined
}

interface Timers {
  schedule(afterMs: number, callback: () => void): () => void
}

interface Running {
  readonly call: RecipeCall
  readonly timeout: number
  readonly reject: (error: unknown) => void
  hasCalledClose: boolean
  /** The stop has waited its whole limit for it. */
  isOverdue: boolean
  /** Set while the stop may wait for it. */
  cancelLimit: (() => void) | undefined
}

/** How long a stop waits for `onStop`. The client may have no quorum. */
const RECORD_STOP_MS = 1000

// All clients share these, because the work of `untilShutdown` may use any client of its peer.
const callsAround = new AsyncLocalStorage<readonly Running[]>()
const timeouts = new AsyncLocalStorage<number>()
const allRunning = new Set<Running>()
let unwatchSignals: (() => void) | undefined

export class RunningCalls {
  readonly #running = new Set<Running>()
  /** The calls that the stop still waits for. */
  readonly #awaited = new Set<Running>()
  readonly #ended = Promise.withResolvers<void>()
  #onEmpty: (() => void) | undefined
  #isClosed = false

  /** Whether `ended` may have to wait. */
  get isAwaited(): boolean {
    return this.#awaited.size > 0
  }

  get isEmpty(): boolean {
    return this.#running.size === 0
  }

  /** The stop waits `timeout` ms for the recipes that `work` calls. */
  withTimeout<R>(timeout: number, work: () => R): R {
    return timeouts.run(timeout, work)
  }

  /** Settles as `work` does, which must call the function in its own async context. It gets the limit of the stop. */
  async during<R>(call: RecipeCall, work: (limitMs: number) => Promise<R>): Promise<R> {
    const { promise, resolve, reject } = Promise.withResolvers<R>()
    const timeout = timeouts.getStore() ?? STOP_WORK_MS
    const running: Running = { call, timeout, reject, hasCalledClose: false, isOverdue: false, cancelLimit: undefined }
    // Without the filter, a function that starts its own next run would keep all former ones.
    const around = callsAround.getStore()?.filter(each => allRunning.has(each)) ?? []
    if (allRunning.size === 0) unwatchSignals = keepOutOfSignals(callsAround)
    allRunning.add(running)
    this.#running.add(running)
    try {
      callsAround.run([...around, running], work, timeout).then(resolve, reject)
      return await promise
    } finally {
      allRunning.delete(running)
      if (allRunning.size === 0) unwatchSignals?.()
      this.#running.delete(running)
      this.#release(running)
      if (this.isEmpty) this.#onEmpty?.()
    }
  }

  onEmpty(callback: () => void): void {
    this.#onEmpty = callback
  }

  /** Call it synchronously in `close()`. */
  releaseCallers(): void {
    for (const running of callsAround.getStore() ?? []) {
      if (!this.#running.has(running)) continue
      running.hasCalledClose = true
      this.#release(running)
    }
  }

  /** Stopping begins, and with it the limit of each call. Call it before the signal of the stop aborts. */
  begin(clock: Timers): void {
    for (const running of this.#running) {
      const { signal, isLimited } = running.call
      if (signal === undefined || (signal.aborted && !isLimited) || running.hasCalledClose) continue
      running.cancelLimit = clock.schedule(running.timeout, () => {
        running.isOverdue = true
        this.#release(running)
      })
      this.#awaited.add(running)
    }
  }

  /** Resolves when the calls have recorded the stop, or after a second. Undefined if none has anything to record. */
  recordStop(clock: Timers): Promise<unknown> | undefined {
    const records = [...this.#running].flatMap(({ call }) => call.onStop?.() ?? [])
    return records.length === 0 ? undefined : awaitAtMost(clock, { ms: RECORD_STOP_MS }, Promise.all(records))
  }

  /** Call it after `begin`. */
  async ended(): Promise<void> {
    if (this.#awaited.size === 0) return
    // A listener of the stop may abort a signal of the application.
    await afterMicrotasks()
    for (const running of this.#awaited) if (!running.call.signal?.aborted) this.#release(running)
    await this.#ended.promise
  }

  /** The client closes now. The first call logs one line for each recipe. */
  close(warn: (message: string, fields: LogFields) => void): void {
    if (this.#isClosed) return
    this.#isClosed = true
    for (const running of this.#awaited) this.#release(running)
    const cut = this.#running.values().filter(({ call, hasCalledClose }) => !hasCalledClose && !call.isIdle?.())
    for (const calls of Map.groupBy(cut, ({ call }) => `${call.what} ${call.path}`).values()) {
      const { what, path } = calls[0]!.call
      warn(`${what} has not ended, and is cut short because the client closes`, { path, calls: calls.length })
    }
  }

  /** Ends the calls whose signal has aborted, as if their functions had thrown that abort. */
  abandon(): void {
    for (const running of this.#running) abandon(running)
  }

  /** As `abandon`, but only for the functions that have outlasted their limit. */
  abandonOverdue(): void {
    for (const running of this.#running) if (running.isOverdue) abandon(running)
  }

  #release(running: Running): void {
    if (!this.#awaited.delete(running)) return
    running.cancelLimit?.()
    if (this.#awaited.size === 0) this.#ended.resolve()
  }
}

function abandon({ call, reject }: Running): void {
  if (call.signal?.aborted && !call.rejects)
    reject(new ZooKeeperError('ABORTED', `${call.what} has not ended with the stop`, { path: call.path }))
}
