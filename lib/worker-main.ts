/** The entry point of the peer's thread: opens an ordinary peer and serves it to the application until it ends. */
import { workerData } from 'node:worker_threads'
import type { Blueprint } from '../transports/blueprint.ts'
import type { IpcOptions } from '../transports/ipc/index.ts'
import type { TcpOptions } from '../transports/tcp/index.ts'
import { openLocalPeer } from './compose.ts'
import type { StoreStatus } from './host/contracts/store-status.ts'
import { resolvePeerOptions } from './host/options/peer-options.ts'
import { systemClock } from './platform/clock.ts'
import type { Transport } from './platform/transport/transport.ts'
import { PeerMailbox } from './thread/mailbox.ts'
import type { Of } from './thread/messages.ts'
import { answerExit, answerOver, closeCalls } from './thread/node/blocking-calls.ts'
import { paced } from './thread/node/paced-port.ts'
import type { WorkerPorts } from './thread/node/spawn-worker.ts'
import { pack } from './thread/packed.ts'
import { servePeer } from './thread/peer-server.ts'
import { relayedFind, relayedSignal } from './thread/relayed-join.ts'
import { relayedLock } from './thread/relayed-lock.ts'
import { relayedAudit, relayedLogger, relaySpans } from './thread/relayed-output.ts'
import { type Answers, answersOf } from './thread/synchronous-reads.ts'
import { lastReplicaOf } from './thread/view/last-replica.ts'

const { messages, calls }: WorkerPorts = workerData
const clock = systemClock()
const mailbox = new PeerMailbox(paced(messages), clock)
let store: StoreStatus | undefined
// The process may exit while the peer opens. The other calls come only after it has opened.
const answers: Pick<Answers, 'exit'> = {
  async exit(application, limitMs) {
    answerExit(calls, await store?.atExit({ mayRun: application !== 'ended', limitMs: Number(limitMs) }))
    process.exit()
  },
}

async function run({ options, opener }: Of<'open'>): Promise<void> {
  // Before the first await, because their messages may follow in the same batch.
  const [signal, lock] = [relayedSignal(mailbox), relayedLock(mailbox)]
  try {
    const resolved = resolvePeerOptions({
      ...options.data,
      ...(options.transport && { transport: await transportOf(options.transport) }),
      ...(options.hasLogger && { logger: relayedLogger(mailbox) }),
      ...(options.hasAudit && { audit: relayedAudit(mailbox) }),
      ...(options.findsSeeds && { join: relayedFind(mailbox) }),
      signal,
      clock,
    })
    mailbox.send({ kind: 'started' })
    mailbox.flush()
    const peer = await openLocalPeer(resolved, opener, cause => mailbox.send({ kind: 'waiting', cause }), lock)
    store = peer.host.store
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

async function transportOf({ kind, options, piped }: Blueprint): Promise<Transport> {
  if (kind === 'tcp')
    return (await import('../transports/tcp/tcp-transport.ts')).tcpFactory(piped)(options as TcpOptions)
  return (await import('../transports/ipc/index.ts')).ipc(options as IpcOptions)
}

process.once('exit', () => closeCalls(calls))
answerOver(calls, answers)
relaySpans(mailbox)
mailbox.on({ open: run })
