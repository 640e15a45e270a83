/**
 * Runs the worker thread of a peer, and terminates it when the peer has released its resources. Any other exit is a
 * crash: an uncaught error, out of memory, or a `terminate()` from elsewhere.
 */

import { hasCode, ZooKeeperError } from '../../../model/errors.js'
import { setImmediate } from '../../../platform/timers.js'
import { ApplicationMailbox } from '../mailbox.js'
import { unpack } from '../packed.js'
import type { Ask } from '../synchronous-reads.js'
import type { CrossingOptions } from '../thread-options.js'
import type { PeerThread, ThreadEnd } from '../threaded-peer.js'
import { askOver, closeCalls } from './blocking-calls.js'
import { paced } from './paced-port.js'
import { takeWorker } from './spawn-worker.js'

export function startWorker(options: CrossingOptions, opener: string): PeerThread {
  const { worker, messages, calls, exited, portsClosed } = takeWorker(options.byDefault)
  const mailbox = new ApplicationMailbox(paced(messages))
  mailbox.send({ kind: 'open', options, opener })
  // The application may change its options afterwards.
  mailbox.flush()
  const ask = askOver(calls)
  const forget = endAtExit(ask)
  let end: ThreadEnd | undefined
  mailbox.on({
    ended: ({ error }) => {
      end = { error: unpack(error) }
      closeCalls(calls)
      void worker.terminate()
    },
  })
  const ended = exited.then(async exit => {
    forget()
    closeCalls(calls)
    messages.close()
    await portsClosed
    await new Promise<void>(resolve => setImmediate(() => mailbox.afterArrived(resolve)))
    const [why, cause] = typeof exit === 'number' ? [`exit code ${exit}`] : [(exit as Error).message, exit]
    return end ?? { death: new ZooKeeperError('INTERNAL', `the peer's thread has died: ${why}`, { cause }) }
  })
  return { mailbox, ask, ended }
}

/**
 * When the process exits, each open peer's thread is stopped between two batches. Node.js would interrupt it anywhere.
 * LevelDB's binding leaks an iterator whose creation is interrupted, and then aborts the process.
 */
const threads = new Set<Ask>()

/** Returns a function to call when the thread has ended. */
function endAtExit(ask: Ask): () => void {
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
      // CLOSED is the expected result. A thread that does not respond is left to Node.js.
      if (!hasCode(error, 'CLOSED') && !hasCode(error, 'OPERATION_TIMEOUT')) throw error
    }
  }
}
