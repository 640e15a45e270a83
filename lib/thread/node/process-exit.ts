/**
 * Ends the peers' threads when the process exits: by `process.exit()`, or by an error that no listener has handled.
 * - Each peer first uploads what its store lacks. The application's thread blocks meanwhile, so none of its code runs.
 * - Each thread then stops between two batches. Node.js would interrupt it anywhere. LevelDB's binding leaks an
 *   iterator whose creation is interrupted, and then aborts the process.
 */
import { EventEmitter } from 'node:events'
import { hasCode } from '../../model/errors.ts'
import { EXIT_UPLOAD_MS } from '../../model/timing.ts'
import { systemClock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import type { Ask } from '../synchronous-reads.ts'
import { mayHaveOtherThreads } from './other-threads.ts'
import { hasNativeExit, onSkippedExit } from './skipped-exit.ts'

const threads = new Map<Ask, Logger>()
/** The listeners that run before `endAll`, with the wrappers of `once`. */
let earlier: readonly unknown[] = []
/** A later listener that is removed during the event still runs. */
let hasHiddenListener = false
let forgetSkippedExit: (() => void) | undefined

/** Returns a function to call when the thread has ended. */
export function endAtExit(ask: Ask, logger: Logger): () => void {
  if (threads.size === 0) {
    earlier = [...process.listeners('exit'), ...process.rawListeners('exit')]
    process.on('exit', endAll).on('removeListener', noteRemoval)
    forgetSkippedExit = onSkippedExit(endAll)
  }
  threads.set(ask, logger)
  return () => {
    threads.delete(ask)
    if (threads.size > 0) return
    forgetSkippedExit?.()
    process.off('removeListener', noteRemoval).off('exit', endAll)
  }
}

/** A second call returns at once. */
function endAll(): void {
  const clock = systemClock()
  const deadline = clock.now() + EXIT_UPLOAD_MS
  const application = mayRunLater() ? 'may-run' : 'ended'
  for (const [ask, logger] of threads) {
    try {
      const warning = ask('exit', application, String(Math.max(0, Math.round(deadline - clock.now()))))
      if (typeof warning === 'string') logger.warn(warning)
    } catch (error) {
      // The thread may have ended. One that does not respond is left to Node.js.
      if (!hasCode(error, 'CLOSED') && !hasCode(error, 'OPERATION_TIMEOUT')) throw error
    }
  }
}

/** Whether code of the application may run after `endAll`, and still act on a lease. True in any doubt. */
function mayRunLater(): boolean {
  const hasLaterListener = hasHiddenListener || process.listeners('exit').at(-1) !== endAll
  // signal-exit replaces these two functions, and runs its handlers after all listeners.
  const isWrapped = process.emit !== EventEmitter.prototype.emit || !hasNativeExit()
  const isNode = !('bun' in process.versions || 'deno' in process.versions)
  return !isNode || !isExiting() || hasLaterListener || isWrapped || mayHaveOtherThreads()
}

/** False if a program only emits the event. */
function isExiting(): boolean {
  return Reflect.get(process, '_exiting') === true
}

function noteRemoval(event: string | symbol, listener: unknown): void {
  hasHiddenListener ||= event === 'exit' && isExiting() && !earlier.includes(listener)
}
