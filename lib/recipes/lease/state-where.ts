/**
 * Waits for a state on one of a client's state streams. If the client renews its sessions, the streams survive an
 * expiry, and so does the wait.
 */
import { type Observable, Subscription } from 'rxjs'
import type { HeldSession } from '../../client/session/client-internals.js'
import { ZooKeeperError } from '../../model/errors.js'
import { onAbort } from '../../platform/abort-listeners.js'

/**
 * Resolves with the first state that `fits`, and with undefined when `session` ends.
 * Rejects with the reason of `signal`, with the error of the stream, and with CLOSED when the client is closed.
 */
export function stateWhere<S>(
  states$: Observable<S>,
  fits: (state: S) => boolean,
  signal: AbortSignal,
  session?: HeldSession,
): Promise<S | undefined> {
  return new Promise((resolve, reject) => {
    const watch = new Subscription()
    const end = (settle: () => void): void => {
      watch.unsubscribe()
      settle()
    }
    const fail = (error: unknown): void => end(() => reject(error))
    if (signal.aborted) return fail(signal.reason)
    watch.add(onAbort(signal, () => fail(signal.reason)))
    if (session !== undefined) watch.add(session.onEnd(() => end(() => resolve(undefined))))
    watch.add(
      states$.subscribe({
        next: state => {
          if (fits(state)) end(() => resolve(state))
        },
        error: fail,
        complete: () => fail(new ZooKeeperError('CLOSED', 'the client was closed')),
      }),
    )
  })
}
