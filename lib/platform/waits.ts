/** Waits that a signal ends, on the peer's clock. None leaves a timer or a listener behind. */
import { onAbort } from './abort-listeners.js'
import type { Clock } from './clock.js'

/** Resolves after `ms`, or when the signal aborts. */
export function pause(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  return within(clock, ms, signal, aborted)
}

/** For a signal of `within`, which aborts in any case. */
export function aborted(signal: AbortSignal): Promise<void> {
  return new Promise(resolve => (signal.aborted ? resolve() : onAbort(signal, resolve)))
}

/** Gives `work` a signal that aborts after `ms`, with `outer`, or when the work has settled. */
export async function within<T>(
  clock: Clock,
  ms: number | undefined,
  outer: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const inner = new AbortController()
  // Without a reason, each abort would make an error with a stack.
  const abort = () => inner.abort('the wait has ended')
  const cancel = ms === undefined ? undefined : clock.schedule(ms, abort)
  const unlisten = outer && onAbort(outer, abort)
  if (outer?.aborted) abort()
  try {
    return await work(inner.signal)
  } finally {
    cancel?.()
    unlisten?.()
    abort()
  }
}
