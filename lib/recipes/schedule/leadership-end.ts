/** Ends the leadership of a schedule after the caller's signal: at once between runs, and else after the run (K30). */
import { onAbort } from '../../platform/waits.ts'
import type { Lease } from '../lease/lease.ts'
import { afterTimeToFinish } from '../work/graceful-stop.ts'

export class LeadershipEnd {
  readonly #controller = new AbortController()
  /** For `leadIn`, which then aborts `lease.signal`. */
  readonly signal: AbortSignal = this.#controller.signal
  readonly #caller: AbortSignal | undefined
  readonly #unlisten: (() => void) | undefined
  #isRunning = false

  /** @param caller has not aborted yet */
  constructor(caller: AbortSignal | undefined) {
    this.#caller = caller
    this.#unlisten = caller && onAbort(caller, () => this.#isRunning || this.#end())
  }

  /** Settles as `job` does. If the caller's signal has aborted, so has `lease.signal` by then. */
  async during<R>(lease: Lease, limitMs: number, job: () => Promise<R>): Promise<R> {
    this.#isRunning = true
    const cancel = afterTimeToFinish(lease, this.#caller, limitMs, () => this.#end())
    try {
      return await job()
    } finally {
      cancel()
      this.#isRunning = false
      if (this.#caller?.aborted) this.#end()
    }
  }

  close(): void {
    this.#unlisten?.()
  }

  #end(): void {
    this.#controller.abort(this.#caller?.reason)
  }
}
