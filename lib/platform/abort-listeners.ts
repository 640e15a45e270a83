/**
 * Registers one listener per AbortSignal, however many calls of however many clients share it.
 *
 * - With a listener per call, Node would warn of a leak on the application's console from the eleventh on.
 * - A signal without waiting calls has no listener. The map is weak, so it keeps no signal alive.
 */
interface Waiting {
  readonly callbacks: Set<() => void>
  readonly listener: () => void
}

const signals = new WeakMap<AbortSignal, Waiting>()

/** Calls back once when the signal aborts. The callback must not throw. Returns a function that unregisters it. */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const waiting = signals.get(signal) ?? listen(signal)
  // A new function each time, because the same callback may be registered twice.
  const called = (): void => callback()
  waiting.callbacks.add(called)
  return () => {
    if (!waiting.callbacks.delete(called) || waiting.callbacks.size > 0) return
    signal.removeEventListener('abort', waiting.listener)
    if (signals.get(signal) === waiting) signals.delete(signal)
  }
}

function listen(signal: AbortSignal): Waiting {
  const callbacks = new Set<() => void>()
  const listener = (): void => {
    for (const callback of [...callbacks]) callback()
  }
  const waiting = { callbacks, listener }
  signal.addEventListener('abort', listener)
  signals.set(signal, waiting)
  return waiting
}
