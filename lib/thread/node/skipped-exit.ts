/**
 * Notices the ends of a process at which Node.js skips listeners for `exit`. It has no event for them.
 * - A listener for `exit` calls `process.exit()`, which then goes straight to `process.reallyExit`.
 * - A listener for `uncaughtException` throws.
 */

/** A bound function has no name in its text. */
const NATIVE_EXIT = 'reallyExit() { [native code] }'

/** The functions that this file has replaced, by their wrappers. */
const originals = new WeakMap<object, unknown>()

/** `callback` also runs after the listeners of an ordinary `process.exit()`. Returns a function that stops watching. */
export function onSkippedExit(callback: () => void): () => void {
  const restoreExit = wrap('reallyExit', exit => {
    callback()
    return exit()
  })
  // Node.js emits `uncaughtException` right after this event, so `emit` is wrapped only for that moment.
  const monitor = (): void => {
    if (process.hasUncaughtExceptionCaptureCallback()) return
    const restoreEmit = wrap('emit', (emit, event) => {
      if (event === 'uncaughtException' || event === 'exit') restoreEmit()
      let isFatal = event === 'uncaughtException'
      try {
        const hasListeners = emit()
        isFatal = false
        return hasListeners
      } finally {
        // With `catch`, Node.js would print this line as the source of the error.
        if (isFatal) callback()
      }
    })
  }
  process.on('uncaughtExceptionMonitor', monitor)
  return () => {
    process.off('uncaughtExceptionMonitor', monitor)
    restoreExit()
  }
}

/** False if other code has replaced `process.reallyExit`. */
export function hasNativeExit(): boolean {
  const exit = Reflect.get(process, 'reallyExit')
  return String(originals.get(exit) ?? exit).includes(NATIVE_EXIT)
}

/** Returns a function that restores the method, unless other code has replaced it meanwhile. */
function wrap(name: string, around: (call: () => unknown, first: unknown) => unknown): () => void {
  const [original, wasOwn] = [Reflect.get(process, name), Object.hasOwn(process, name)]
  const wrapper = (...given: unknown[]) => around(() => Reflect.apply(original, process, given), given[0])
  originals.set(wrapper, original)
  if (typeof original === 'function') Reflect.set(process, name, wrapper)
  return () => {
    if (Reflect.get(process, name) !== wrapper) return
    if (wasOwn) Reflect.set(process, name, original)
    else Reflect.deleteProperty(process, name)
  }
}
