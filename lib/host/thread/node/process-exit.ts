/**
 * Ends the threads of open peers between two of their turns when the process exits. Node.js would interrupt them
 * anywhere. LevelDB's binding loses an iterator whose creation is interrupted, and then aborts the process.
 */
import { hasCode } from '../../../model/errors.js'
import type { Ask } from '../synchronous-reads.js'

const threads = new Set<Ask>()

/** Returns a function to call when the thread has ended. */
export function endAtExit(ask: Ask): () => void {
  if (threads.size === 0) process.on('exit', endAll)
  threads.add(ask)
  return () => {
    threads.delete(ask)
    if (threads.size === 0) process.off('exit', endAll)
  }
}

function endAll(): void {
  for (const ask of threads) {
    try {
      ask('exit')
    } catch (error) {
      // CLOSED is the answer. A thread that gives none is left to Node.js.
      if (!hasCode(error, 'CLOSED') && !hasCode(error, 'OPERATION_TIMEOUT')) throw error
    }
  }
}
