/** `Peer.open({ thread: true })`, in the application's thread. If it rejects, the peer's thread has ended. */
import { listensAt } from '../../../transports/blueprint.js'
import { guardAudit } from '../../host/clients/audit.js'
import { ApplicationHeap } from '../../host/monitors/application-heap.js'
import { type PeerOptions, resolvePeerOptions } from '../../host/options/peer-options.js'
import { OpenedPeer } from '../../host/peer.js'
import type { ThreadOfStart } from '../../host/running-peer.js'
import type { HealthCause } from '../../model/health-causes.js'
import { guardLogger } from '../../platform/logger.js'
import { SystemMemoryGauge } from '../../platform/memory-gauge.js'
import { systemPoolSampler } from '../../platform/pool-sampler.js'
import { takeTransport } from '../../platform/transport/transport.js'
import { lockForApplication } from '../../storage/level/directory/application-lock.js'
import { serveJoin } from '../relayed-join.js'
import { serveLock } from '../relayed-lock.js'
import { receiveOutput } from '../relayed-output.js'
import { crossingOptions } from '../thread-options.js'
import { ThreadedPeer } from '../threaded-peer.js'
import { startWorker } from './peer-worker.js'

/**
 * @param opener the application's call site of `Peer.open`.
 * @param waiting gets each reason for which the peer has not opened yet.
 */
export async function openPeerInThread(
  options: PeerOptions,
  opener: string,
  waiting: (cause: HealthCause) => void,
  { clock, byDefault }: Partial<ThreadOfStart> = {},
): Promise<OpenedPeer> {
  const resolved = resolvePeerOptions({ ...options, clock: options.clock ?? clock })
  const crossing = crossingOptions(options, byDefault !== undefined)
  const { id, transport, audit } = resolved
  takeTransport(transport)
  let failure: unknown
  const logger = guardLogger(resolved.logger, id === undefined ? {} : { peer: id }, error => {
    failure = error
  })
  const storeLock = resolved.store && (await import('../../store/file/store-locks.js')).locksOf(resolved.store.store)
  const release = async () =>
    storeLock?.close().catch(error => logger.warn('the end of this process was not written to its lock', { error }))
  const thread = startWorker(crossing, opener, logger)
  if (storeLock !== undefined) serveLock(thread.mailbox, storeLock)
  receiveOutput(thread.mailbox, logger, audit && guardAudit(audit, resolved.clock, logger))
  void thread.ended.then(serveJoin(thread.mailbox, options))
  const opening = new Promise<OpenedPeer>((resolve, reject) => {
    thread.mailbox.on({
      started: () => byDefault?.started(),
      waiting: ({ cause }) => waiting(cause),
      opened: opened => {
        if (transport !== undefined) listensAt(transport, opened.address!)
        const heap = new ApplicationHeap(logger, collected => new SystemMemoryGauge(collected))
        const own = { logger, heap, loggerFailure: () => failure, sampler: systemPoolSampler(), release }
        const peer = new ThreadedPeer(thread, opened, { ...resolved, ...own })
        resolve(new OpenedPeer(peer, resolved))
      },
    })
    void thread.ended.then(({ error, death }) => reject(error ?? death))
  })
  const peer = await opening.catch(async error => {
    await release()
    throw error
  })
  if (resolved.dataDir === ':memory:') return peer
  const lock = await lockForApplication(resolved.dataDir!).catch(async error => {
    await Promise.allSettled([peer.close()])
    throw error
  })
  // `ThreadedPeer` has subscribed earlier, so its clients have ended by then.
  void thread.ended.then(() => lock?.release())
  return peer
}
