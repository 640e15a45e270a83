/**
 * Stops the server of Next.js, which has no hook for its end. Its signal handler exits before a peer has closed.
 * So this takes the steps of that handler: close the server, and wait for the requests and the callbacks of `after()`.
 * `NEXT_MANUAL_SIG_HANDLE` turns that handler off. Without the variable, this removes it.
 */

import { DEFAULT_DRAIN_MS } from '../../model/timing.ts'
import type { Logger } from '../logger.ts'
import type { Shutdown } from '../shutdown.ts'
import { aborted } from '../waits.ts'

/** The documented way in which a platform gives Next.js its `waitUntil`. */
const REQUEST_CONTEXT = Symbol.for('@next/request-context')

const NOT_MANUAL =
  'Next.js may end the process at SIGTERM before the peer has closed, so its locks stay until the session expires. ' +
  'Start the server with NEXT_MANUAL_SIG_HANDLE=true'

/** Does nothing outside Next.js. @param endsProcess false if only the client is closed */
export function stopNextServer(shutdown: Shutdown, endsProcess: () => boolean, logger: Logger): void {
  const { NEXT_MANUAL_SIG_HANDLE, NODE_ENV } = process.env
  if (!NEXT_MANUAL_SIG_HANDLE) {
    if (!process.title.startsWith('next-server') || NODE_ENV !== 'production') return
    // Next.js adds it before it loads any code of the application.
    const handler = process.listeners('SIGTERM').find(({ name }) => name === 'cleanup')
    if (handler === undefined) return logger.warn(NOT_MANUAL)
    process.off('SIGTERM', handler).off('SIGINT', handler)
  }
  const pending = new Set<Promise<unknown>>()
  const waitUntil = (promise: Promise<unknown>): void => {
    const settled = promise
      .catch(error => logger.error('a background task of Next.js has failed', { error }))
      .finally(() => pending.delete(settled))
    pending.add(settled)
  }
  const global = globalThis as { [REQUEST_CONTEXT]?: object }
  global[REQUEST_CONTEXT] ??= { get: () => ({ waitUntil }) }

  const work = { timeout: DEFAULT_DRAIN_MS }
  const stop = async (): Promise<void> => {
    if (endsProcess()) {
      await Promise.all(shutdown.http.servers.map(server => new Promise(resolve => server.close(resolve))))
      while (pending.size > 0) await Promise.all(pending)
    }
    await shutdown.leave(work)
  }
  shutdown.enter(work)
  // The client logs a failure to close.
  aborted(shutdown.signal)
    .then(stop)
    .catch(() => undefined)
}
