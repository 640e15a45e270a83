/**
 * Computes a joining peer's entry in the member list.
 * - A data directory has one entry, however often it joins. It keeps its role, weight and group. The leader corrects
 *   addresses.
 * - A new entry is a standby observer. Ids are assigned round-robin, so a freed one is reused as late as possible.
 */

import type { PeerDescription } from '../../host/contracts/join-messages.ts'
import { hostOf } from '../../host/links/link-errors.ts'
import type { ResolvedPeerOptions } from '../../host/options/peer-options.ts'
import type { Addresses, PortAddress } from '../../host/running-peer.ts'
import { MAX_PEER_ID, type PeerId } from '../../model/ids.ts'
import type { Member } from '../../model/members/ensemble-config.ts'
import { bootstrapIdOf } from '../../model/members/lineage.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'

const STATED = ['incarnation', 'zone', 'clientAddress', 'secureClientAddress', 'volatile'] as const

/** Describes this peer: its data directory, zone, service and addresses. Client ports are known once they listen. */
export function describePeer(
  { transport, join, autopilot, service }: Pick<ResolvedPeerOptions, 'transport' | 'join' | 'autopilot' | 'service'>,
  {
    id,
    incarnation,
    volatile,
    process,
    node,
  }: Pick<PeerDescription, 'id' | 'incarnation' | 'volatile' | 'process' | 'node'>,
  { clientPort, secureClientPort }: Addresses = {},
): PeerDescription {
  const { address } = transport!
  const dialled = ({ host, port }: PortAddress): string => {
    const isWildcard = host === '0.0.0.0' || host === '::'
    const name = isWildcard && address.startsWith('tcp://') ? (hostOf(address) ?? host) : host
    return `${name.includes(':') ? `[${name}]` : name}:${port}`
  }
  return {
    id,
    incarnation,
    address,
    ...(autopilot && { stay: autopilot.stay }),
    ...(volatile && { volatile }),
    ...(process !== undefined && { process }),
    ...(node !== undefined && { node }),
    ...(join?.zone !== undefined && { zone: join.zone }),
    ...(service !== undefined && { service }),
    ...(clientPort && { clientAddress: dialled(clientPort) }),
    ...(secureClientPort && { secureClientAddress: dialled(secureClientPort) }),
  }
}

/** An entry from a fixed list has no incarnation, and is matched by its id. */
export function entryOf(
  { members }: DynamicConfig,
  { id, incarnation }: Pick<PeerDescription, 'id' | 'incarnation'>,
): Member | undefined {
  if (id === undefined) return members.find(each => each.incarnation === incarnation)
  return members.find(each => each.id === id && (each.incarnation ?? incarnation) === incarnation)
}

export function isCurrent(entry: Member | undefined, peer: PeerDescription): boolean {
  if (entry === undefined || entry.leaving) return false
  if (entry.process !== peer.process || entry.service !== peer.service || entry.node !== peer.node) return false
  return STATED.every(name => peer[name] === undefined || peer[name] === entry[name])
}

/** 'displaced': another data directory has the peer's id. 'full': no id is free. */
export function entryFor(list: DynamicConfig, peer: PeerDescription): Member | 'displaced' | 'full' {
  const present = entryOf(list, peer)
  if (present !== undefined) {
    const { leaving: _, process: __, service: ___, node: ____, ...kept } = present
    return { ...kept, ...peer, id: present.id, address: present.address }
  }
  if (list.members.some(each => each.id === peer.id)) return 'displaced'
  const id = peer.id ?? nextId(list)
  return id === undefined ? 'full' : { ...peer, id, role: 'observer', standby: true }
}

/** Whether data with this bootstrap id belong to another ensemble than the list. */
export function isForeign(list: DynamicConfig, bootstrapId: string | undefined): boolean {
  return bootstrapId !== undefined && bootstrapIdOf(list) !== undefined && bootstrapId !== bootstrapIdOf(list)
}

/**
 * A list from before the first logged one has no bootstrap id. It is recognised by a member that both lists have.
 * If they have no id in common, all those members may have been replaced.
 */
export function isSameEnsemble(one: DynamicConfig, other: DynamicConfig): boolean {
  if (bootstrapIdOf(one) !== undefined && bootstrapIdOf(other) !== undefined)
    return bootstrapIdOf(one) === bootstrapIdOf(other)
  const matches = one.members.flatMap(({ id, incarnation, address }) => {
    const entry = other.members.find(each => each.id === id)
    if (entry === undefined) return []
    return incarnation && entry.incarnation ? entry.incarnation === incarnation : entry.address === address
  })
  return matches.length === 0 || matches.includes(true)
}

function nextId({ members, former = [], lastId }: DynamicConfig): PeerId | undefined {
  const taken = new Set<number>([...members, ...former].map(({ id }) => id))
  const last = lastId ?? Math.max(...taken)
  const round = Array.from({ length: MAX_PEER_ID }, (_, step) => (((last + step) % MAX_PEER_ID) + 1) as PeerId)
  return round.find(id => !taken.has(id))
}
