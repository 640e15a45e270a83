/**
 * Opens a peer that has `join` or `bootstrap`: finds its id and member list, and opens an ordinary peer with them.
 * If that fails, directory and transport are released.
 */

import { FleetStatus } from '../host/contracts/fleet-host.ts'
import type { PeerDescription } from '../host/contracts/join-messages.ts'
import type { ResolvedPeerOptions } from '../host/options/peer-options.ts'
import type { LocalPeer } from '../host/running-peer.ts'
import type { DynamicConfig } from '../model/members/member-list.ts'
import { sameZxid, ZERO } from '../model/zxid.ts'
import { guardLogger } from '../platform/logger.ts'
import { takeTransport } from '../platform/transport/transport.ts'
import type { DataLocation } from '../storage/storage.ts'
import { Admission } from './join/admission.ts'
import type { MemberContext, OpeningContext } from './join/context.ts'
import { discoverer, type LookUp } from './join/discovery.ts'
import { describePeer } from './join/entries.ts'
import { EntryKeeper } from './join/entry-keeper.ts'
import { JoinListener, requester } from './join/exchange.ts'
import { MemberConfigSearch } from './join/member-config-search.ts'
import { OtherEnsembles } from './join/other-ensembles.ts'
import { Recovery } from './join/recovery/recovery.ts'
import type { MemberStore } from './store/member-store.ts'

interface JoinDependencies {
  readonly location: () => Promise<DataLocation>
  readonly lookUp: LookUp
  /** Called for a peer with `store`. On virtual time it must load no module, because that takes real time. */
  readonly memberStore?: () => Promise<MemberStore>
  /** Opens a peer whose options have an id and a list. */
  readonly open: (options: ResolvedPeerOptions) => Promise<LocalPeer>
  readonly waiting?: OpeningContext['waiting']
}

/** Also opens a peer with `members` and `reconfigEnabled`, because that peer admits joining peers. */
export async function openJoining(given: ResolvedPeerOptions, dependencies: JoinDependencies): Promise<LocalPeer> {
  const store = given.store && (await dependencies.memberStore!())
  const bySeeds = discoverer(given, dependencies.lookUp)
  const discover = store?.discoverer(bySeeds) ?? bySeeds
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
  const contextOf = ({ host }: LocalPeer, options: ResolvedPeerOptions, self: PeerDescription): MemberContext => {
    const fleetStatus = new FleetStatus()
    host.attachFleet(fleetStatus)
    return { host, fleetStatus, options, discover, self, sendRequest: requester(options, () => self), signal }
  }
  if (given.join === undefined || given.join.isListed) {
    const peer = await open(given)
    new Admission({ host: peer.host, options: given, signal }).open()
    if (given.join !== undefined) {
      // The peers that it asks read only its address.
      const self = describePeer(given, { id: given.id, incarnation: '0'.repeat(32) })
      new OtherEnsembles(contextOf(peer, given, self)).start()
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
    const foundLists: DynamicConfig[] = []
    const listFound = (list: DynamicConfig) => void foundLists.push(list)
    const opening = { options: given, location, listener, discover, store, logger, waiting, listFound }
    const { incarnation, acceptor, memberConfig } = await new MemberConfigSearch(opening).run()
    const { id, list } = memberConfig
    const storage = location.storage(id, incarnation)
    const options = { ...given, id, config: list, storage, transport: listener }
    const peer = await open({ ...options, foundLists, recordedHistory: store?.recordedHistory })
    peer.host.loggerFailure ??= loggerFailure
    const initialVoters = sameZxid(list.version, ZERO) ? acceptor.chosen : undefined
    const own = { id, incarnation, volatile: location.volatile, process: store?.process, node: store?.node }
    const self = describePeer(options, own, peer.addresses())
    const context = contextOf(peer, options, self)
    const recovery = new Recovery(context)
    const admission = new Admission({ ...context, initialVoters, recovery })
    recovery.start()
    admission.open()
    new OtherEnsembles(context, recovery).start()
    new EntryKeeper(context, admission).start()
    await store?.start(context, recovery)
    return peer
  } catch (error) {
    await Promise.all([listener.close(), store?.release()])
    throw error
  }
}
