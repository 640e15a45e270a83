/**
 * Counts the uncaught exceptions and unhandled rejections of this process, without changing what they do.
 * Many applications stop gracefully after one. An item or run that causes such a stop must not come for ever.
 */
let watchers = 0
let errors = 0

/** Returns the function that stops watching. */
export function watchUncaughtErrors(): () => void {
  if (watchers++ === 0) process.on('uncaughtExceptionMonitor', countException)
  return () => {
    if (--watchers === 0)
      process.off('uncaughtExceptionMonitor', countException).off('unhandledRejection', countRejection)
  }
}

/** Returns a function that tells whether there was such an error since this call. */
export function noteUncaughtErrors(): () => boolean {
  // Without a listener of the application, Node.js makes a rejection an uncaught exception.
  const listeners = process.listeners('unhandledRejection')
  if (watchers > 0 && listeners.length > 0 && !listeners.includes(countRejection))
    process.prependOnceListener('unhandledRejection', countRejection)
  const before = errors
  return () => errors !== before
}

function countException(): void {
  errors += 1
}

function countRejection(reason: unknown): void {
  errors += 1
  // The application has removed its listener, and this one must not hide the rejection.
  if (process.listenerCount('unhandledRejection') === 0) void Promise.reject(reason)
}
