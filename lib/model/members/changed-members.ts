/**
 * The members after a change, and why a change is invalid.
 *
 * - Members leave first. An entry then replaces the one with its id, and keeps what its source cannot say.
 * - Only new addresses are checked for conflicts, and not those that hosts report: a dead member may still have them.
 * The leader decides by this (core/operations/writes/reconfig.ts). A client explains a refusal by it.
 */
import type { Member } from './ensemble-config.js'
import { hostAndPortOf, isWildcard } from './member-lines.js'
import { isMember, type MemberChange } from './member-list.js'
import { entryComplaints, isPlain, listComplaints } from './member-rules.js'

const keptFields: Readonly<Record<NonNullable<MemberChange['source']>, readonly string[]>> = {
  options: ['incarnation', 'leaving'],
  text: ['incarnation', 'leaving', 'zone', 'standby'],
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

export function changeComplaints(present: readonly Member[], change: MemberChange): string[] {
  const { join = [], members, source } = change
  const next = changedMembers(present, change)
  const places = next.flatMap(member => placesOf(member).map(place => [place, member.id] as const))
  const entries = members ?? join
  if (new Set(entries.map(({ id }) => id)).size < entries.length) return ['an id is given twice']
  const complaints = entries.flatMap(entry => {
    const before = present.find(({ id }) => id === entry.id)
    const wrong = [...entryComplaints(entry), ...(source === undefined ? [] : conflicts(entry, before, places))]
    if (source === 'text') wrong.push(...textComplaints(entry, before, members === undefined))
    return wrong.map(complaint => `member ${entry.id}: ${complaint}`)
  })
  if (source === 'text' && members === undefined && !present.every(isPlain))
    complaints.push('a list with groups or weights changes only as a whole')
  // Kept fields can make an entry longer than a txn may have it.
  if (!next.every(isMember)) complaints.push('an entry is too long')
  return [...complaints, ...listComplaints(next)]
}

function conflicts(
  entry: Member,
  before: Member | undefined,
  places: readonly (readonly [string, number])[],
): string[] {
  const known = before === undefined ? [] : placesOf(before)
  const added = placesOf(entry).filter(place => !known.includes(place))
  const [place, other] = places.find(([place, id]) => id !== entry.id && added.includes(place)) ?? []
  return place === undefined ? [] : [`${place} is an address of member ${other}`]
}

/** Other ports than the peers' may repeat on wildcard and loopback addresses, as in ZooKeeper. */
function placesOf({ address, electionPort, clientAddress, secureClientAddress }: Member): string[] {
  const peers = hostAndPortOf(address)
  const election = peers && { host: peers.host, port: electionPort ?? peers.port }
  const others = [peers, election, hostAndPortOf(clientAddress), hostAndPortOf(secureClientAddress)]
  const isLocal = (host: string) => isWildcard(host) || /^(?:localhost$|127\.|\[::1\])/.test(host)
  return [address, ...others.flatMap(at => (at === undefined || isLocal(at.host) ? [] : [`${at.host}:${at.port}`]))]
}

/** ZooKeeper's rules for a line. One that shows a port twice in `/zookeeper/config` may stay so. */
function textComplaints(entry: Member, before: Member | undefined, isJoining: boolean): string[] {
  const port = hostAndPortOf(entry.address)?.port
  const hadOnePort = before?.address === entry.address && (before.electionPort ?? port) === port
  if (port !== undefined && entry.electionPort === port && !hadOnePort) return ['its two ports must differ']
  return isJoining && (entry.clientAddress ?? entry.secureClientAddress) === undefined ? ['it needs a client port'] : []
}
