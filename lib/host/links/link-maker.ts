/**
 * Listens, dials, and decides which handshakes may become links.
 * - A new connection of the same incarnation replaces the old link, because the other side has seen the old one fail.
 * - Another incarnation is refused while the old link is open (DUPLICATE_PEER).
 * - If two dials cross, both sides keep the same one: the first that is accepted, or else that of the larger id.
 * - At most GUESTS_MAX non-members are accepted.
 */
import type { PeerId } from '../../model/ids.js'
import type { Logger } from '../../platform/logger.js'
import type { Connection, ConnectionHandlers, Transport } from '../../platform/transport/transport.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import { dialTargets } from './dial-targets.js'
import { Dialers, discard } from './dialer.js'
import type { KnownMembers } from './known-members.js'
import type { Link } from './link.js'
import { type Complaint, complaintOf, hostOf, lastErrorOf, SURPLUS } from './link-errors.js'
import { type Dialled, type Greeting, type InquiryHandler, LinkHandshake } from './link-handshake.js'
import type { Rosters } from './membership-views.js'
import type { Neighbours } from './neighbours.js'
import { Seeds } from './seeds.js'
import { Strangers } from './unidentified-peers.js'

export interface LinkMakerPorts {
  readonly options: Pick<
    ResolvedPeerOptions,
    'id' | 'ensemble' | 'config' | 'transport' | 'clock' | 'random' | 'seeds' | 'protocol'
  >
  readonly incarnation: string
  readonly logger: Logger
  readonly known: KnownMembers
  readonly rosters: Rosters
  readonly neighbours: Neighbours
  readonly established: (connection: Connection, greeting: Greeting) => ConnectionHandlers
  /** Called after a failed handshake, or when there are new seeds. The owner then calls `follow`. */
  readonly review: () => void
}

const GUESTS_MAX = 32

export class LinkMaker {
  inquiries: InquiryHandler | undefined
  readonly #ports: LinkMakerPorts
  readonly #handshakes = new Set<LinkHandshake>()
  /** Outgoing handshakes in which this peer has sent its membership view. The other side may already have the link. */
  readonly #offers = new Map<PeerId, LinkHandshake>()
  readonly #strangers: Strangers
  readonly #dialers: Dialers
  readonly #seeds: Seeds
  #closed = false

  constructor(ports: LinkMakerPorts) {
    this.#ports = ports
    const { options, logger, neighbours } = ports
    this.#strangers = new Strangers({
      clock: options.clock,
      logger,
      awaited: () =>
        neighbours.state
          .filter(({ peer, connected }) => peer > options.id && !connected)
          .map(({ peer, address }) => ({ peer, host: address && hostOf(address) })),
      trouble: (peer, trouble, level) => neighbours.trouble(peer, trouble, level),
    })
    this.#seeds = new Seeds({ ...options, logger, found: ports.review })
    this.#dialers = new Dialers({
      ...options,
      connected: (connection, expected, done) => this.#shakeHands(connection, { expected }, done),
      // A peer that is down is routine. Failed authentication needs an operator.
      failed: (address, expected, error, distrusted) => {
        if (expected !== undefined) return neighbours.trouble(expected, error, distrusted ? 'warn' : 'debug')
        const health = error.health === 'member-down' ? undefined : error.health
        if (distrusted) this.#strangers.refused(address, [], { code: 'HANDSHAKE_REFUSED', message: error.text, health })
      },
    })
  }

  listen(transport: Transport): Promise<void> {
    return transport.listen(
      connection => this.#shakeHands(connection, undefined),
      ({ remote, names, error }) => {
        if (!this.#closed) this.#strangers.refused(remote, names, complaintOf(error, 'HANDSHAKE_REFUSED'))
      },
    )
  }

  /** Dials the peers that have none of these links, and stops all other dials. */
  follow(links: readonly Link[]): void {
    const { options, known, neighbours } = this.#ports
    const { serving, role } = known.status
    // Followers do not search. Their leader does, and sends them the addresses that it finds.
    if (!serving || (role === 'leading' && neighbours.state.some(({ connected }) => !connected))) this.#seeds.search()
    else this.#seeds.stop()
    this.#dialers.follow(dialTargets(options, known, links, this.#seeds.addresses))
  }

  linkEnded({ peer, openedAt }: Link): void {
    this.#dialers.linkEnded(peer, this.#ports.options.clock.now() - openedAt)
  }

  close(): void {
    this.#closed = true
    this.#seeds.stop()
    this.#dialers.follow(new Map())
    for (const handshake of [...this.#handshakes]) handshake.abandon()
  }

  #shakeHands(connection: Connection, dialled: Dialled | undefined, done?: () => void): void {
    if (this.#closed) return discard(connection)
    const { options, incarnation, known, rosters, neighbours } = this.#ports
    let linkAtHello: Link | undefined
    const handshake: LinkHandshake = new LinkHandshake(connection, {
      options,
      incarnation,
      rosters,
      dialled,
      inquiries: () => this.inquiries,
      proceeds: peer => {
        linkAtHello = neighbours.linkTo(peer)
        if (dialled === undefined) return true
        if (linkAtHello !== undefined || this.#offers.has(peer)) return false
        this.#offers.set(peer, handshake)
        return true
      },
      admit: greeting => this.#admit(greeting, dialled !== undefined, linkAtHello),
      ended: () => {
        this.#handshakes.delete(handshake)
        for (const [peer, offer] of this.#offers) if (offer === handshake) this.#offers.delete(peer)
        done?.()
      },
      established: greeting => this.#ports.established(connection, greeting),
      failed: (peer, complaint) => {
        if (this.#closed) return
        // The other peer cancels its remaining dials once it has a link. That is no error.
        const isGivenUp = !known.isFixed && !dialled && peer === undefined && complaint.code === 'TRANSPORT_FAILED'
        if (complaint.code !== SURPLUS.code && !isGivenUp)
          this.#report(connection, dialled, dialled?.expected ?? peer, complaint)
        if (dialled !== undefined || peer !== undefined) this.#ports.review()
      },
    })
    this.#handshakes.add(handshake)
    handshake.start()
  }

  #report(connection: Connection, dialled: Dialled | undefined, peer: PeerId | undefined, complaint: Complaint): void {
    const { neighbours } = this.#ports
    const { remote, identity = [] } = connection
    if (peer === undefined || !neighbours.has(peer)) return this.#strangers.refused(remote, identity, complaint)
    // Each incoming connection has another port. Omitting it keeps the text the same, so it is logged once.
    const where = dialled === undefined ? '' : ` (${remote})`
    neighbours.trouble(peer, lastErrorOf(complaint, where), 'warn', remote)
  }

  /** A reason to refuse a link with this peer, although both sides agree on the ensemble. */
  #admit({ hello, roster }: Greeting, dialledByUs: boolean, linkAtHello: Link | undefined): Complaint | undefined {
    const { options, known, neighbours } = this.#ports
    const [id, peer, link] = [options.id, hello.peer, neighbours.linkTo(hello.peer)]
    if (!known.entries.has(peer) && link === undefined) {
      if (roster === undefined || known.committed === undefined)
        return { code: 'MEMBERS_MISMATCH', message: `peer ${peer} is not a member here` }
      if (neighbours.guests >= GUESTS_MAX)
        return { code: 'OVERLOADED', message: `peer ${id} has ${GUESTS_MAX} links with peers that are no members` }
    }
    const isUpward = !dialledByUs && peer < id
    if (roster === undefined && isUpward) {
      return { code: 'HANDSHAKE_REFUSED', message: `peer ${id} dials peer ${peer}, not the other way round` }
    }
    if (link !== undefined && link.incarnation !== hello.incarnation) {
      return { code: 'DUPLICATE_PEER', message: `another peer ${peer}, with other data, is connected to peer ${id}` }
    }
    // A dialer sends its membership view only while it has no link. So only a link from before its hello is dead.
    const isCrossed = (link !== undefined && link !== linkAtHello) || (isUpward && this.#offers.has(peer))
    return roster !== undefined && isCrossed ? SURPLUS : undefined
  }
}
