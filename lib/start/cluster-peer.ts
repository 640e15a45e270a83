/** What `Peer.open` does in a process that may be a worker of node:cluster. */
import type { PeerOptions } from '../host/options/peer-options.ts'
import { clientAccess, type OpenedPeer } from '../host/peer.ts'
import { recentStatus } from '../host/status/peer-inspection.ts'
import { systemClock } from '../platform/clock.ts'
import { guardLogger, silentLogger } from '../platform/logger.ts'
import { rethrowWithRemedy, warnIfDisconnected } from '../platform/stopping/cluster-worker.ts'

const REMEDY = 'Give each worker its own id, dataDir and address, or open one peer in the primary and connect() to it'

export async function openInWorker(options: PeerOptions, open: () => Promise<OpenedPeer>): Promise<OpenedPeer> {
  const peer = await open().catch(error => rethrowWithRemedy(error, REMEDY))
  const logger = guardLogger(options.logger ?? silentLogger, { peer: peer.id }, () => undefined)
  const cancel = warnIfDisconnected('peer', systemClock(), message => {
    if (recentStatus(peer).state === 'running') logger.warn(message)
  })
  clientAccess.get(peer)!.onEnded(cancel)
  return peer
}
