/**
 * Waits for the application in the middle of a call: for the function of an `update` or a `transact`.
 * The function may never end. The call still ends at its deadline, by its signal or with the session.
 */
import { type ErrorCode, ZooKeeperError } from '../../model/errors.js'
import { onAbort } from '../../platform/abort-listeners.js'
import type { ClientClock } from '../../platform/clock.js'
import type { SessionTimers } from './session-timers.js'
import type { CallScope } from './session-types.js'

type End = (code: ErrorCode, message: string, cause?: unknown) => void

export class AwaitedWork {
  readonly #timers: SessionTimers
  readonly #clock: ClientClock
  /** The functions that end the waits under way. */
  readonly #ends = new Set<End>()

  constructor(timers: SessionTimers, clock: ClientClock) {
    this.#timers = timers
    this.#clock = clock
  }

  within<R>(work: PromiseLike<R>, path: string | undefined, { signal, deadline }: CallScope): Promise<R> {
    return new Promise<R>((resolve, reject) => {
      const settle = (): void => {
        this.#ends.delete(end)
        cancel()
        unlisten?.()
        waited?.()
      }
      const end: End = (code, message, cause) => {
        settle()
        reject(new ZooKeeperError(code, `${path ?? 'transact'}: ${message}`, { path, outcome: 'not-applied', cause }))
      }
      this.#ends.add(end)
      const cancel = this.#timers.scheduleAt(deadline, () =>
        end('CONNECTION_LOSS', 'the function did not end within the timeout of the call'),
      )
      const waited = this.#clock.waiting?.()
      const aborted = (): void => end('ABORTED', 'aborted by its signal', signal?.reason)
      const unlisten = signal && onAbort(signal, aborted)
      if (signal?.aborted === true) aborted()
      work.then(
        value => {
          settle()
          resolve(value)
        },
        error => {
          settle()
          reject(error)
        },
      )
    })
  }

  /** Ends every wait, because the session has ended. */
  end(code: ErrorCode, message: string): void {
    for (const end of [...this.#ends]) end(code, message)
  }
}
