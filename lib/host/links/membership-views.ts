/**
 * Builds this peer's membership view, and decides from another peer's view whether the two may have a link.
 *
 * - Peers with different lists link only if one of them knows a committed list. The other one adopts it first.
 * - No list is adopted from a separately bootstrapped ensemble, or from a peer whose certificate does not match.
 * - An entry with an incarnation admits only that data directory.
 */
import type { PeerId } from '../../model/ids.js'
import type { LoggedList } from '../../model/members/member-list.js'
import { membersHash } from '../../platform/transport/handshake.js'
import { ROSTERS_SINCE, type Roster, type Whereabouts } from '../../platform/transport/membership-view.js'
import type { Connection } from '../../platform/transport/transport.js'
import { entriesIn, type KnownMembers, type KnownMembersPorts } from './known-members.js'
import type { Link } from './link.js'
import {
  type Complaint,
  compared,
  differentLists,
  displaced,
  provesHost,
  superseded,
  tooOld,
  wrongName,
} from './link-errors.js'
import { canDial, isListedByHand, type Move } from './own-address.js'

type Identified = Pick<Connection, 'identity'>
type RostersPorts = Pick<KnownMembersPorts, 'options' | 'members'>

export class Rosters {
  readonly #ports: RostersPorts
  readonly #known: KnownMembers
  readonly #links: ReadonlyMap<unknown, Link>

  constructor(ports: RostersPorts, known: KnownMembers, links: ReadonlyMap<unknown, Link>) {
    this.#ports = ports
    this.#known = known
    this.#links = links
  }

  /** Whether a link needs membership views in addition to matching hellos. */
  get required(): boolean {
    return this.#known.committed !== undefined || !isListedByHand(this.#ports.options)
  }

  /** The addresses that the linked peers advertise. */
  get whereabouts(): readonly Whereabouts[] {
    // A peer that has not adopted the list may belong to another ensemble, and be about to refuse this link.
    const ours = [...this.#links.values()].filter(
      ({ roster }) => roster?.list?.founding === this.#known.committed?.founding,
    )
    return ours.flatMap(({ peer, roster, address }) =>
      roster === undefined || address === undefined ? [] : [{ peer, incarnation: roster.incarnation, address }],
    )
  }

  /** For this peer and the linked ones. A peer that listens on 0.0.0.0 takes its address from another's `members`. */
  get moves(): ReadonlyMap<PeerId, Move> {
    const links = [...this.#links.values()]
    const { address = links.find(({ roster }) => roster?.yours)?.roster?.yours, left } = this.#known.own
    const moves = new Map<PeerId, Move>([[this.#ports.options.id, { address, left }]])
    for (const link of links) {
      const { peer, roster } = link
      moves.set(peer, {
        address: roster?.address === undefined ? this.#givenAddress(peer) : link.address,
        left: [roster?.left ?? [], this.#known.lastSeen(peer)?.left ?? []].flat(),
      })
    }
    return moves
  }

  /** The part of this peer's membership view that can change. */
  get news(): Pick<Roster, 'list' | 'left' | 'moved'> {
    const { committed, own } = this.#known
    const moved = this.whereabouts.filter(
      ({ peer, address }) => (this.#known.listedAddress(peer) ?? address) !== address,
    )
    return { list: committed, left: own.left, moved }
  }

  to(peer: PeerId): Roster {
    const { incarnation } = this.#ports.members
    const { address } = this.#known.own
    return { incarnation, membersHash: this.#hash(peer), address, yours: this.#givenAddress(peer), ...this.news }
  }

  /** Adopts the list in the view if it is newer. Returns the reason to refuse the sender, if there is one. */
  take(peer: PeerId, roster: Roster, connection: Identified): Complaint | undefined {
    const { id, protocol } = this.#ports.options
    const { address, list, incarnation } = roster
    const mayBeNew = protocol.reconfigEnabled && address !== undefined && provesHost(connection, address)
    if (!mayBeNew && !this.#provesListedHost(peer, connection)) return wrongName(peer, address)
    const hasSameOptions = roster.membersHash === this.#hash(peer)
    if (list !== undefined) {
      const complaint = this.#foreign(peer, list, hasSameOptions)
      if (complaint !== undefined) return complaint
      this.#known.hear(list)
    }
    if (this.#known.committed === undefined && !hasSameOptions) return differentLists(id, peer)
    return this.#wrongDirectory(peer, roster) ?? this.#impostor(peer, incarnation, connection)
  }

  /** The reason to end a link after a change of the list, if there is one. */
  outdated(link: Link): Complaint | undefined {
    const { peer, roster, protocolHighest } = link
    if (this.required && protocolHighest < ROSTERS_SINCE) return tooOld(`peer ${peer}`)
    return roster && (this.#wrongDirectory(peer, roster) ?? this.#impostor(peer, roster.incarnation, link))
  }

  #givenAddress(peer: PeerId): string | undefined {
    const { options } = this.#ports
    return options.config.members.find(({ id, address }) => id === peer && canDial(options, address))?.address
  }

  #hash(peer: PeerId): string {
    const { config, id } = this.#ports.options
    return membersHash(compared(config, id, peer))
  }

  #foreign(peer: PeerId, list: LoggedList, hasSameOptions: boolean): Complaint | undefined {
    const { committed } = this.#known
    const isOurs =
      committed === undefined ? hasSameOptions || this.#mayBeOurs(list) : committed.founding === list.founding
    if (isOurs) return undefined
    const { id } = this.#ports.options
    const message =
      committed === undefined
        ? `the list of members of peer ${id} has too little in common with the logged list of peer ${peer}. ` +
          `If they belong to one ensemble, start peer ${id} with the present list`
        : `peers ${id} and ${peer} belong to two ensembles that were bootstrapped separately under one name`
    return { code: 'ENSEMBLE_MISMATCH', message }
  }

  /** A peer that was down when the first list was logged does not know its ensemble's bootstrap id (`founding`). */
  #mayBeOurs(list: LoggedList): boolean {
    const { options, members } = this.#ports
    const { epoch, list: logged } = this.#known.status
    if (options.protocol.reconfigEnabled && !members.hasHistory && epoch === 0) return true
    if (logged.founding !== undefined && logged.founding === list.founding) return true
    const sharing = (field: 'incarnation' | 'address') =>
      options.config.members.filter(
        own =>
          own[field] !== undefined && entriesIn(list).some(each => each.id === own.id && each[field] === own[field]),
      ).length
    // One shared address proves nothing: two ensembles meet precisely because one has reused an address of the other.
    return isListedByHand(options) ? sharing('address') > 1 : sharing('incarnation') > 0
  }

  #wrongDirectory(peer: PeerId, { incarnation, address }: Roster): Complaint | undefined {
    if (this.#known.displaced) return displaced(this.#ports.options.id)
    if (!this.#known.allows(peer, incarnation)) return displaced(peer)
    // A replaced directory lacks the txns that its successor has acknowledged, so it must not vote under that id.
    const entry = this.#known.entries.get(peer)?.[0]
    const isUnlisted = entry !== undefined && entry.incarnation === undefined && entry.address !== address
    return isUnlisted && this.#known.lastSeen(peer)?.replaced === incarnation ? superseded(peer) : undefined
  }

  /** A certificate for another host is accepted for a member only together with that member's data directory. */
  #impostor(peer: PeerId, incarnation: string, connection: Identified): Complaint | undefined {
    const entries = this.#known.entries.get(peer)
    if (entries === undefined || this.#provesListedHost(peer, connection)) return undefined
    const isRecognised = [...entries, this.#known.lastSeen(peer)].some(each => each?.incarnation === incarnation)
    return isRecognised ? undefined : wrongName(peer, entries[0]!.address)
  }

  #provesListedHost(peer: PeerId, connection: Identified): boolean {
    if (connection.identity === undefined) return true
    const given = this.#ports.options.config.members.filter(({ id }) => id === peer)
    return [...(this.#known.entries.get(peer) ?? []), ...given].some(({ address }) => provesHost(connection, address))
  }
}
