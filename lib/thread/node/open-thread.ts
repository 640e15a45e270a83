/** `Peer.open({ thread: true })`, in the application's thread. If it rejects, the peer's thread has ended. */
import { listensAt } from '../../../transports/blueprint.ts'
import { guardAudit } from '../../host/clients/audit.ts'
import { ApplicationHeap } from '../../host/monitors/application-heap.ts'
import { type PeerOptions, resolvePeerOptions } from '../../host/options/peer-options.ts'
import { OpenedPeer } from '../../host/peer.ts'
import type { ThreadOfStart } from '../../host/running-peer.ts'
import type { HealthCause } from '../../model/health-causes.ts'
import { guardLogger } from '../../platform/logger.ts'
import { SystemMemoryGauge } from '../../platform/memory-gauge.ts'
import { systemPoolSampler } from '../../platform/pool-sampler.ts'
import { takeTransport } from '../../platform/transport/transport.ts'
import { lockForApplication } from '../../storage/level/directory/application-lock.ts'
import { serveJoin } from '../relayed-join.ts'
import { serveLock } from '../relayed-lock.ts'
import { receiveOutput } from '../relayed-output.ts'
import { crossingOptions } from '../thread-options.ts'
import { ThreadedPeer } from '../threaded-peer.ts'
import { startWorker } from './peer-worker.ts'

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
  const storeLock = resolved.store && (await import('../../store/file/store-locks.ts')).locksOf(resolved.store.store)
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
        const peer = new ThreadedPeer(thread, opened, { ...resolved, ...own, ownEnd: storeLock?.ownEnd })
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
