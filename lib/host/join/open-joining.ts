/**
 * Opens a peer that has `join` or `bootstrap`: finds its id and member list, and opens an ordinary peer with them.
 * If that fails, directory and transport are released.
 */

import type { HealthCause } from '../../model/health-causes.js'
import { sameZxid, ZERO } from '../../model/zxid.js'
import { guardLogger } from '../../platform/logger.js'
import { takeTransport } from '../../platform/transport/transport.js'
import type { DataLocation } from '../../storage/storage.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { LocalPeer } from '../running-peer.js'
import { Admission } from './admission.js'
import { discoverer, type LookUp } from './discovery.js'
import { describePeer } from './entries.js'
import { EntryKeeper } from './entry-keeper.js'
import { JoinListener } from './exchange.js'
import { MemberConfigSearch } from './member-config-search.js'
import { OtherEnsembles } from './other-ensembles.js'
import { Recovery } from './recovery/recovery.js'

interface JoinDependencies {
  readonly location: () => Promise<DataLocation>
  readonly lookUp: LookUp
  /** Opens a peer whose options have an id and a list. */
  readonly open: (options: ResolvedPeerOptions) => Promise<LocalPeer>
  /** Called when the peer begins to look for the others, and after each attempt that leaves it without an id. */
  readonly waiting?: ((cause: HealthCause) => void) | undefined
}

/** Also opens a peer with `members` and `reconfigEnabled`, because that peer admits joining peers. */
export async function openJoining(given: ResolvedPeerOptions, dependencies: JoinDependencies): Promise<LocalPeer> {
  const discover = discoverer(given, dependencies.lookUp)
  const ending = new AbortController()
  const { signal } = ending
  const seeds = given.join && (async () => (await discover(signal)).addresses)
  const open = async (options: ResolvedPeerOptions): Promise<LocalPeer> => {
    const peer = await dependencies.open({ ...options, seeds }).catch(error => {
      ending.abort()
      throw error
    })
    const abortIfEnded = () => peer.host.lifecycle.state !== 'running' && ending.abort()
    peer.host.onChange(abortIfEnded)
    abortIfEnded()
    return peer
  }
  if (given.join === undefined || given.join.isListed) {
    const peer = await open(given)
    const { host } = peer
    new Admission({ host, options: given, signal }).open()
    if (given.join !== undefined) {
      // The peers that it asks read only its address.
      const self = describePeer(given, { id: given.id, incarnation: '0'.repeat(32) })
      new OtherEnsembles({ host, options: given, discover, self, signal }).start()
    }
    return peer
  }

  takeTransport(given.transport)
  const listener = new JoinListener(given)
  let loggerFailure: unknown
  const logger = guardLogger(given.logger, {}, error => {
    loggerFailure = error
  })
  try {
    const location = await dependencies.location()
    const { waiting } = dependencies
    const search = new MemberConfigSearch({ options: given, location, listener, discover, logger, waiting })
    const { incarnation, acceptor, memberConfig } = await search.run()
    const { id, list } = memberConfig
    const storage = location.storage(id, incarnation)
    const options = { ...given, id, config: list, storage, transport: listener }
    const peer = await open(options)
    const { host } = peer
    host.loggerFailure ??= loggerFailure
    const initialVoters = sameZxid(list.version, ZERO) ? acceptor.chosen : undefined
    const self = describePeer(options, { id, incarnation, volatile: location.volatile }, peer.addresses())
    const recovery = new Recovery({ host, options, discover, self, signal })
    const admission = new Admission({ host, options, initialVoters, recovery, signal })
    recovery.start()
    admission.open()
    new OtherEnsembles({ host, options, discover, self, recovery, signal }).start()
    new EntryKeeper({ host, options, admission, discover, self, signal }).start()
    return peer
  } catch (error) {
    await listener.close()
    throw error
  }
}
