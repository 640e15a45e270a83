/**
 * Runs the worker thread of a peer, and terminates it when the peer has released its resources. Any other exit is a
 * crash: an uncaught error, out of memory, or a `terminate()` from elsewhere.
 */

import { ZooKeeperError } from '../../model/errors.ts'
import type { Logger } from '../../platform/logger.ts'
import { setImmediate } from '../../platform/timers.ts'
import { ApplicationMailbox } from '../mailbox.ts'
import { unpack } from '../packed.ts'
import type { CrossingOptions } from '../thread-options.ts'
import type { PeerThread, ThreadEnd } from '../threaded-peer.ts'
import { askOver, closeCalls } from './blocking-calls.ts'
import { paced } from './paced-port.ts'
import { endAtExit } from './process-exit.ts'
import { takeWorker } from './spawn-worker.ts'

export function startWorker(options: CrossingOptions, opener: string, logger: Logger): PeerThread {
  const { worker, messages, calls, exited, portsClosed } = takeWorker(options.byDefault)
  const mailbox = new ApplicationMailbox(paced(messages))
  mailbox.send({ kind: 'open', options, opener })
  // The application may change its options afterwards.
  mailbox.flush()
  const ask = askOver(calls)
  const forget = endAtExit(ask, logger)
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
