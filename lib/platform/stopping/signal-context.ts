/**
 * Keeps the async context of a job out of the handlers of signals.
 * Node.js calls all listeners of a signal in the context in which the first one was added. If a job has added that one,
 * each `close()` in a handler would count as a call of the job, and so would not wait for it.
 */
import type { AsyncLocalStorage } from 'node:async_hooks'
import { queueMicrotask } from '../timers.ts'

/**
 * While the returned function has not been called, the handlers of signals see an empty list in `context`.
 * For that, a listener from outside the context goes first, and leaves when the application's own is there.
 */
export function keepOutOfSignals(context: AsyncLocalStorage<readonly unknown[]>): () => void {
  const goFirst = (event: string | symbol): void => {
    if (typeof event !== 'string' || !event.startsWith('SIG')) return
    if (!context.getStore()?.length || process.listenerCount(event) > 0) return
    const first = (): void => undefined
    context.run([], () => process.on(event, first))
    queueMicrotask(() => process.off(event, first))
  }
  const events: NodeJS.EventEmitter = process
  events.prependListener('newListener', goFirst)
  return () => void events.off('newListener', goFirst)
}
