/**
 * Computes and validates the member list that results from a membership change.
 *
 * - Removals come first. An entry then replaces the one with its id, and keeps the fields its source cannot express.
 * - Only new addresses are checked for conflicts. Those that hosts report are exempt: a dead member may hold them.
 * The leader validates a reconfig with this (core/operations/writes/reconfig.ts). Clients use it to explain a refusal.
 */
import type { PeerId } from '../ids.ts'
import { isPlain, type Member, memberErrors, memberListErrors } from './ensemble-config.ts'
import { isMember, type MemberChange } from './member-list.ts'
import { hostAndPortOf, isWildcard } from './server-lines.ts'

const keptFields: Readonly<Record<NonNullable<MemberChange['source']>, readonly string[]>> = {
  options: ['incarnation', 'volatile', 'leaving', 'stay', 'process', 'node', 'service'],
  text: ['incarnation', 'volatile', 'leaving', 'stay', 'process', 'node', 'service', 'zone', 'standby'],
}

/** In ascending order of id. */
export function changedMembers(present: readonly Member[], change: MemberChange): Member[] {
  const { join = [], leave = [], members, source } = change
  const staying = new Map(present.filter(({ id }) => !leave.includes(id)).map(member => [member.id, member]))
  const next = new Map(members === undefined ? staying : [])
  for (const entry of members ?? join) {
    const before = Object.entries(staying.get(entry.id) ?? {})
    const kept = source === undefined ? [] : before.filter(([field]) => keptFields[source].includes(field))
    next.set(entry.id, { ...entry, ...Object.fromEntries(kept) })
  }
  return [...next.values()].sort((a, b) => a.id - b.id)
}

/** The other voters become standbys. An observer that autopilot must not promote stays one. */
export function withOnlyVoter(members: readonly Member[], voter: PeerId): Member[] {
  return members.map(member => {
    const { weight: _, group: __, standby: ___, leaving: ____, ...entry } = member
    if (member.id === voter) return { ...entry, role: 'participant' }
    return member.role === 'observer' ? member : { ...entry, role: 'observer', standby: true }
  })
}

export function memberChangeErrors(present: readonly Member[], change: MemberChange): string[] {
  const { join = [], members, source } = change
  const next = changedMembers(present, change)
  const addresses = next.flatMap(member => addressesOf(member).map(address => [address, member.id] as const))
  const entries = members ?? join
  if (new Set(entries.map(({ id }) => id)).size < entries.length) return ['an id is given twice']
  const errors = entries.flatMap(entry => {
    const before = present.find(({ id }) => id === entry.id)
    const found = [...memberErrors(entry), ...(source === undefined ? [] : conflicts(entry, before, addresses))]
    if (source === 'text') found.push(...serverLineErrors(entry, before, members === undefined))
    return found.map(error => `member ${entry.id}: ${error}`)
  })
  if (source === 'text' && members === undefined && !present.every(isPlain))
    errors.push('a list with groups or weights changes only as a whole')
  // The kept fields can push an entry over the size limit of a txn.
  if (!next.every(isMember)) errors.push('an entry is too long')
  return [...errors, ...memberListErrors(next)]
}

function conflicts(
  entry: Member,
  before: Member | undefined,
  addresses: readonly (readonly [string, number])[],
): string[] {
  const known = before === undefined ? [] : addressesOf(before)
  const added = addressesOf(entry).filter(address => !known.includes(address))
  const [address, other] = addresses.find(([address, id]) => id !== entry.id && added.includes(address)) ?? []
  return address === undefined ? [] : [`${address} is an address of member ${other}`]
}

/** As in ZooKeeper, only the peer port must be unique on wildcard and loopback addresses. */
function addressesOf({ address, electionPort, clientAddress, secureClientAddress }: Member): string[] {
  const peers = hostAndPortOf(address)
  const election = peers && { host: peers.host, port: electionPort ?? peers.port }
  const others = [peers, election, hostAndPortOf(clientAddress), hostAndPortOf(secureClientAddress)]
  const isLocal = (host: string) => isWildcard(host) || /^(?:localhost$|127\.|\[::1\])/.test(host)
  return [address, ...others.flatMap(at => (at === undefined || isLocal(at.host) ? [] : [`${at.host}:${at.port}`]))]
}

/** ZooKeeper's rules for a server line. A member that already shows one port twice in `/zookeeper/config` is exempt. */
function serverLineErrors(entry: Member, before: Member | undefined, isJoining: boolean): string[] {
  const port = hostAndPortOf(entry.address)?.port
  const hadOnePort = before?.address === entry.address && (before.electionPort ?? port) === port
  if (port !== undefined && entry.electionPort === port && !hadOnePort) return ['its two ports must differ']
  return isJoining && (entry.clientAddress ?? entry.secureClientAddress) === undefined ? ['it needs a client port'] : []
}
