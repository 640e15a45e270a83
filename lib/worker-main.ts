/** The entry point of the peer's thread: opens an ordinary peer and serves it to the application until it ends. */
import { workerData } from 'node:worker_threads'
import type { Blueprint } from '../transports/blueprint.js'
import { type IpcOptions, ipc } from '../transports/ipc/index.js'
import { type TcpOptions, tcp } from '../transports/tcp/index.js'
import { openLocalPeer } from './compose.js'
import { resolvePeerOptions } from './host/options/peer-options.js'
import { lastReplicaOf } from './host/thread/last-replica.js'
import { PeerMailbox } from './host/thread/mailbox.js'
import { answerOver, closeCalls } from './host/thread/node/blocking-calls.js'
import { paced } from './host/thread/node/paced-port.js'
import type { WorkerData } from './host/thread/node/peer-worker.js'
import { pack } from './host/thread/packed.js'
import { servePeer } from './host/thread/peer-server.js'
import { relayedFind, relayedSignal } from './host/thread/relayed-join.js'
import { relayedAudit, relayedLogger, relaySpans } from './host/thread/relayed-output.js'
import { answersOf } from './host/thread/synchronous-reads.js'
import { systemClock } from './platform/clock.js'
import type { Transport } from './platform/transport/transport.js'

async function run({ options, opener, messages, calls }: WorkerData): Promise<void> {
  process.once('exit', () => closeCalls(calls))
  // The process may exit while the peer opens. The other calls come only after it has opened.
  const answers = { exit: () => process.exit() }
  answerOver(calls, answers)
  const clock = systemClock()
  const mailbox = new PeerMailbox(paced(messages), clock)
  relaySpans(mailbox)
  try {
    const resolved = resolvePeerOptions({
      ...options.data,
      ...(options.transport && { transport: transportOf(options.transport) }),
      ...(options.hasLogger && { logger: relayedLogger(mailbox) }),
      ...(options.hasAudit && { audit: relayedAudit(mailbox) }),
      ...(options.findsSeeds && { join: relayedFind(mailbox) }),
      signal: relayedSignal(mailbox),
      clock,
    })
    mailbox.send({ kind: 'started' })
    mailbox.flush()
    const peer = await openLocalPeer(resolved, opener, cause => mailbox.send({ kind: 'waiting', cause }))
    Object.assign(answers, answersOf(peer))
    await servePeer(mailbox, peer, resolved).finally(() => {
      if (options.byDefault)
        mailbox.send({ kind: 'replica', ...lastReplicaOf(peer.view, peer.host.core.replica.tree.size) })
    })
    mailbox.send({ kind: 'ended', error: pack(undefined) })
  } catch (error) {
    mailbox.send({ kind: 'ended', error: pack(error) })
  }
}

function transportOf({ kind, options }: Blueprint): Transport {
  return kind === 'tcp' ? tcp(options as TcpOptions) : ipc(options as IpcOptions)
}

void run(workerData)
