/**
 * Decides which addresses a peer dials, and how soon.
 *
 * - With a fixed list, the larger id of each pair dials the listed address. No other address is dialled.
 * - Otherwise a needed member without a link is dialled at all its known addresses in parallel. One side waits a
 *   little, so that two dials seldom cross: the voter, or of two voters the smaller id.
 * - A member whose link is silent is dialled too, whatever its id (L20).
 * - Other addresses are dialled only in a search. A voter dials all of them, and any other peer a few in each round.
 */
import type { PeerId } from '../../model/ids.ts'
import { REVERSE_DIAL_MS, SECOND_DIAL_MS } from '../../model/timing.ts'
import type { ResolvedPeerOptions } from '../options/peer-options.ts'
import type { KnownMembers } from './known-members.ts'
import type { Link } from './link.ts'
import type { NeededLinks } from './needed-links.ts'
import type { Neighbours } from './neighbours.ts'
import { canDial, isListedInOptions } from './own-address.ts'
import type { Search } from './search.ts'

export interface DialTarget {
  /** The member that is expected there. Undefined if any peer may answer. */
  readonly peer: PeerId | undefined
  /** False while the member has a link that is not silent. The target stays, and with it the back-off of its dialer. */
  readonly wanted: boolean
  /** The minimum delay before an attempt. */
  readonly waitMs: number
}

interface DiallingPeer {
  readonly options: Pick<ResolvedPeerOptions, 'id' | 'config' | 'transport'>
  readonly known: KnownMembers
  readonly needed: NeededLinks
  readonly neighbours: Pick<Neighbours, 'hasMet'>
}

type Round = Pick<Search, 'seeds' | 'round'>

const SMALLER_WAITS_MS = 250
/** An observer dials the voters as soon as it runs. A voter that serves dials it only in case those dials fail. */
const SERVING_WAITS_MS = 1000
const ADDRESSES_PER_MEMBER_MAX = 6
/** How many seeds, and how many listed addresses, a peer without a vote tries in one round. */
const SAMPLE_SIZE = 3
const SMALL_FLEET = 10
const SPACING_MS_PER_PEER = 60

/**
 * How much longer a fleet of this size waits before dials that are seldom needed. Without that, slow answers would
 * cause more dials, and those slower answers. Zero for a small fleet.
 */
export function spacingMs(peers: number): number {
  return SPACING_MS_PER_PEER * Math.max(0, peers - SMALL_FLEET)
}

/** The targets, keyed by address. */
export function dialTargets(own: DiallingPeer, links: readonly Link[], search: Round): ReadonlyMap<string, DialTarget> {
  const { options, known, needed } = own
  const { id, config } = options
  const working = links.filter(({ isSilent }) => !isSilent)
  const linked = new Set(working.map(({ peer }) => peer))
  const silent = new Set(links.filter(({ isSilent }) => isSilent).map(({ peer }) => peer))
  if (known.isFixed) {
    const dialled = config.members.filter(member => member.id < id || silent.has(member.id))
    const target = (peer: PeerId) => ({
      peer,
      wanted: !linked.has(peer),
      waitMs: silent.has(peer) ? SECOND_DIAL_MS : 0,
    })
    return new Map(dialled.map(member => [member.address, target(member.id)]))
  }
  const targets = new Map<string, DialTarget>()
  const taken = new Set([known.own.address, ...working.map(({ address }) => address)])
  const reported = links.flatMap(({ view }) => view?.moved ?? [])
  const elsewhere = givenElsewhere(own)
  const dialled = needed.all ? undefined : new Set([...needed.voters, ...elsewhere])
  for (const peer of known.entries.keys()) {
    if (peer === id || dialled?.has(peer) === false) continue
    const candidates = known.addressesOf(peer)
    for (const each of reported) if (each.peer === peer) candidates.push(each.address)
    const addresses = candidates.filter(
      (each, at) => candidates.indexOf(each) === at && (taken.has(each) || canDial(options, each)),
    )
    const waitMs = silent.has(peer) ? secondWaitMs(peer, known) : waitMsFor(peer, own)
    for (const address of addresses.slice(0, ADDRESSES_PER_MEMBER_MAX)) {
      const wanted = !linked.has(peer) && !taken.has(address)
      if (!targets.get(address)?.wanted) targets.set(address, { peer, wanted, waitMs })
    }
  }
  const isOpen = (address: string): boolean => {
    const target = targets.get(address)
    if (target?.wanted || taken.has(address)) return false
    // A linked member that has not reported its address is assumed to be at its listed one.
    return !links.some(link => link.peer === target?.peer && link.address === undefined) && canDial(options, address)
  }
  // The list of a fleet that starts is still short, so the seeds tell its size.
  const waitMs = seldomWaitMs(known, Math.max(known.entries.size, search.seeds.length))
  for (const address of searched(own, links, search))
    if (isOpen(address)) targets.set(address, { peer: undefined, wanted: true, waitMs })
  return targets
}

function waitMsFor(peer: PeerId, { options: { id }, known, needed }: DiallingPeer): number {
  if (!known.entries.has(id)) return 0
  if (known.committed === undefined) return peer > id ? REVERSE_DIAL_MS : 0
  if (!needed.all) return 0
  if (known.voters.has(peer)) return peer > id ? SMALLER_WAITS_MS : 0
  return seldomWaitMs(known, known.entries.size)
}

/** All observers may seem silent to an overloaded leader. One that misses its leader dials sooner itself. */
function secondWaitMs(peer: PeerId, { voters, entries }: KnownMembers): number {
  return SECOND_DIAL_MS + (voters.has(peer) ? 0 : spacingMs(entries.size))
}

/** Before a dial from a voter to an observer, or in a search. An ordinary election needs neither. */
function seldomWaitMs({ status }: KnownMembers, fleetSize: number): number {
  return (status.serving ? SERVING_WAITS_MS : SMALLER_WAITS_MS) + spacingMs(fleetSize)
}

/**
 * The members that the option `members` has at another address than the list. No other peer may know that address, so
 * this one links with them once, and tells them where the voters are.
 */
function givenElsewhere({ options, known, neighbours }: DiallingPeer): ReadonlySet<PeerId> {
  const given = isListedInOptions(options) ? options.config.members : []
  const moved = given.filter(({ id, address }) => address !== known.listedAddress(id) && !neighbours.hasMet(id))
  return new Set(moved.map(({ id }) => id))
}

/**
 * The addresses at which any peer may answer. If each observer tried all of them, a fleet without a leader would link
 * every pair. The voters search for the observers too, so a sample only has to help a peer that they cannot find.
 */
function searched({ options, known, needed }: DiallingPeer, links: readonly Link[], search: Round): readonly string[] {
  const { id, config } = options
  const { seeds, round } = search
  // A peer with a link most likely waits for an ordinary election.
  if (!needed.all && round < (links.length === 0 ? 1 : 2)) return []
  const given = known.status.serving ? [] : config.members.filter(member => member.id !== id)
  if (needed.all) return [...given.map(({ address }) => address), ...seeds]
  const others = [...given, ...[...known.entries.values()].flat()].filter(member => member.id !== id)
  return [seeds.toSorted(), others.map(({ address }) => address)].flatMap(addresses => {
    const all = [...new Set(addresses)]
    return all.slice(0, SAMPLE_SIZE).map((_, index) => all[((id + round) * SAMPLE_SIZE + index) % all.length]!)
  })
}
