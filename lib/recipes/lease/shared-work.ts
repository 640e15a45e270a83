/**
 * Work that several calls wait for, such as a batch of writes. It is cancelled a second after the last call has given
 * up. Without that, each dropped recipe object would retry for as long as an outage lasts.
 */
import type { ClientClock } from '../../platform/clock.ts'
import { NEVER_ABORTS, onAbort } from '../../platform/waits.ts'

/** Calls whose timeout is shorter than the work would otherwise never see it done. */
const UNWANTED_MS = 1000

export class SharedWork {
  readonly #clock: ClientClock
  /** For each waiting call, the function that stops listening to its signal. */
  readonly #waiting = new Set<() => void>()
  /** Undefined while no work runs that can be cancelled. */
  #running: AbortController | undefined
  #stopTimer: (() => void) | undefined

  constructor(clock: ClientClock) {
    this.#clock = clock
  }

  /**
   * Runs one piece of work at a time.
   *
   * @param calls the signals of the calls that wait for it
   * @param work gets no signal if one of the calls has no limits
   */
  run<R>(calls: readonly AbortSignal[], work: (cancelled: AbortSignal | undefined) => Promise<R>): Promise<R> {
    if (calls.includes(NEVER_ABORTS)) return work(undefined)
    this.#running = new AbortController()
    for (const call of calls) this.join(call)
    this.#review()
    return work(this.#running.signal).finally(() => {
      this.#running = undefined
      for (const unlisten of this.#waiting) unlisten()
      this.#waiting.clear()
      this.#review()
    })
  }

  /** A further call waits for the work that runs. */
  join(call: AbortSignal): void {
    if (this.#running === undefined || call.aborted) return
    const unlisten = onAbort(call, () => {
      this.#waiting.delete(unlisten)
      this.#review()
    })
    this.#waiting.add(unlisten)
    this.#review()
  }

  #review(): void {
    const running = this.#running
    this.#stopTimer?.()
    this.#stopTimer = undefined
    if (running !== undefined && this.#waiting.size === 0)
      this.#stopTimer = this.#clock.schedule(UNWANTED_MS, () => running.abort('no call waits for this work'))
  }
}

/** Resolves with undefined if the work fails after it was cancelled. A call that came just then starts it again. */
export function unlessCancelled<R>(cancelled: AbortSignal | undefined, work: Promise<R>): Promise<R | undefined> {
  if (cancelled === undefined) return work
  return work.catch(error => {
    if (!cancelled.aborted) throw error
    return undefined
  })
}
