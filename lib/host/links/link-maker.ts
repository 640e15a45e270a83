/**
 * Listens, dials, and decides which handshakes may become links.
 * - A new connection of the same incarnation replaces the old link, because the other side has seen the old one fail.
 * - A peer replaces a silent link only if the other side answers on new connections, and that link stays silent (L20).
 * - Another incarnation is refused while the old link is open (DUPLICATE_PEER).
 * - If two dials cross, both sides keep the same one: the first that is accepted, or else that of the larger id.
 * - At most NON_MEMBERS_MAX non-members are accepted.
 */

import type { ErrorCode } from '../../model/errors.ts'
import { causeFields } from '../../model/health-causes.ts'
import type { PeerId } from '../../model/ids.ts'
import { RateLimit } from '../../model/rate-limit.ts'
import { CONNECT_MS } from '../../model/timing.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import type { Connection, ConnectionHandlers, Transport } from '../../platform/transport/transport.ts'
import type { ResolvedPeerOptions } from '../options/peer-options.ts'
import { dialTargets, spacingMs } from './dial-targets.ts'
import { Dialers, discard } from './dialer.ts'
import type { KnownMembers } from './known-members.ts'
import type { Link } from './link.ts'
import {
  hostOf,
  isMisconfigured,
  type LastError,
  type LinkError,
  lastErrorOf,
  linkErrorOf,
  REDUNDANT,
} from './link-errors.ts'
import { type Dialled, type HandshakeResult, type JoinRequestHandler, LinkHandshake } from './link-handshake.ts'
import type { MembershipViews } from './membership-views.ts'
import type { NeededLinks } from './needed-links.ts'
import type { Neighbours } from './neighbours.ts'
import { Search } from './search.ts'

export interface LinkMakerDependencies {
  readonly options: Pick<
    ResolvedPeerOptions,
    'id' | 'ensemble' | 'config' | 'transport' | 'clock' | 'random' | 'seeds' | 'protocol'
  >
  readonly incarnation: string
  readonly logger: Logger
  readonly awakeMs?: UnidentifiedPeersDependencies['awakeMs']
  readonly known: KnownMembers
  readonly needed: NeededLinks
  readonly views: MembershipViews
  readonly neighbours: Neighbours
  readonly established: (connection: Connection, result: HandshakeResult) => ConnectionHandlers
  /** Called after a failed handshake, or when a round of the search begins. The owner then calls `follow`. */
  readonly review: () => void
}

const NON_MEMBERS_MAX = 32

export class LinkMaker {
  joinRequests: JoinRequestHandler | undefined
  tunnels: JoinRequestHandler | undefined
  readonly #dependencies: LinkMakerDependencies
  readonly #handshakes = new Set<LinkHandshake>()
  /** Outgoing handshakes in which this peer has sent its membership view. The other side may already have the link. */
  readonly #offers = new Map<PeerId, LinkHandshake>()
  readonly #unidentified: UnidentifiedPeers
  readonly #dialers: Dialers
  readonly #search: Search
  #closed = false

  constructor(dependencies: LinkMakerDependencies) {
    this.#dependencies = dependencies
    const { options, logger, neighbours } = dependencies
    this.#unidentified = new UnidentifiedPeers({
      clock: options.clock,
      logger,
      awakeMs: dependencies.awakeMs,
      awaited: () =>
        neighbours.state
          .filter(({ peer, connected }) => peer > options.id && !connected)
          .map(({ peer, address }) => ({ peer, host: address && hostOf(address) })),
      recordError: (peer, error, level) => neighbours.recordError(peer, error, level),
    })
    const delayMs = () => (dependencies.needed.all ? 0 : spacingMs(dependencies.known.entries.size))
    this.#search = new Search({ ...options, logger, delayMs, roundBegan: dependencies.review })
    this.#dialers = new Dialers({
      ...options,
      connected: (connection, expected, done) => {
        const isSecond = expected !== undefined && neighbours.linkTo(expected) !== undefined
        this.#startHandshake(connection, { expected, isSecond }, done)
      },
      // A peer that is down is routine. Failed authentication needs an operator.
      failed: (address, expected, error, distrusted) => {
        if (expected !== undefined) return neighbours.recordError(expected, error, distrusted ? 'warn' : 'debug')
        const health = error.health === 'member-down' ? undefined : error.health
        if (distrusted)
          this.#unidentified.refused(address, [], { code: 'HANDSHAKE_REFUSED', message: error.text, health })
      },
    })
  }

  listen(transport: Transport): Promise<void> {
    return transport.listen(
      connection => this.#startHandshake(connection, undefined),
      ({ remote, names, error }) => {
        if (!this.#closed) this.#unidentified.refused(remote, names, linkErrorOf(error, 'HANDSHAKE_REFUSED'))
      },
    )
  }

  /** Dials the needed peers that have none of these links, and stops all other dials. */
  follow(links: readonly Link[]): void {
    const { options, known, needed, neighbours } = this.#dependencies
    const { serving, role } = known.status
    // Followers do not search. Their leader does, and sends them the addresses that it finds.
    const searches = !serving || (role === 'leading' && neighbours.lacksLinks)
    if (searches && (options.seeds !== undefined || !needed.all)) this.#search.start()
    else this.#search.stop()
    this.#dialers.follow(dialTargets(this.#dependencies, links, this.#search))
  }

  linkEnded({ peer, openedAt }: Link): void {
    const { options, known } = this.#dependencies
    // New voters link just before their election, and a candidate that loses it closes its links.
    this.#dialers.linkEnded(peer, options.clock.now() - openedAt, !known.isFixed)
  }

  close(): void {
    this.#closed = true
    this.#search.stop()
    this.#dialers.follow(new Map())
    for (const handshake of [...this.#handshakes]) handshake.abandon()
  }

  #startHandshake(connection: Connection, dialled: Dialled | undefined, done?: () => void): void {
    if (this.#closed) return discard(connection)
    const { options, incarnation, known, views, neighbours } = this.#dependencies
    let linkAtHello: Link | undefined
    const handshake: LinkHandshake = new LinkHandshake(connection, {
      options,
      incarnation,
      views,
      dialled,
      joinRequests: () => this.joinRequests,
      tunnels: () => this.tunnels,
      proceeds: peer => {
        linkAtHello = neighbours.linkTo(peer)
        // A link that this peer does not read seems silent. A new one would do no better, and would end a role.
        if (dialled === undefined) return !linkAtHello?.isPaused || known.status.role === 'looking'
        if (linkAtHello?.yieldsToAnswer(options.clock.now()) === false || this.#offers.has(peer)) return false
        this.#offers.set(peer, handshake)
        return true
      },
      admit: result => this.#admit(result, dialled !== undefined, linkAtHello),
      ended: () => {
        this.#handshakes.delete(handshake)
        for (const [peer, offer] of this.#offers) if (offer === handshake) this.#offers.delete(peer)
        done?.()
      },
      established: result => this.#dependencies.established(connection, result),
      failed: (peer, failure) => {
        if (this.#closed) return
        // The other peer cancels its remaining dials once it has a link. That is no error.
        const isCancelled = !known.isFixed && !dialled && peer === undefined && failure.code === 'TRANSPORT_FAILED'
        if (failure.code !== REDUNDANT.code && !isCancelled)
          this.#report(connection, dialled, dialled?.expected ?? peer, failure)
        if (dialled !== undefined || peer !== undefined) this.#dependencies.review()
      },
    })
    this.#handshakes.add(handshake)
    handshake.start()
  }

  #report(connection: Connection, dialled: Dialled | undefined, peer: PeerId | undefined, failure: LinkError): void {
    const { known, neighbours } = this.#dependencies
    const { remote, identity = [] } = connection
    // The id of a peer of another ensemble says nothing about the member that has it here.
    const isForeign = failure.code === 'ENSEMBLE_MISMATCH' && known.committed && dialled?.expected === undefined
    if (peer === undefined || isForeign || !neighbours.has(peer))
      return this.#unidentified.refused(remote, identity, failure)
    // Each incoming connection has another port. Omitting it keeps the text the same, so it is logged once.
    const where = dialled === undefined ? '' : ` (${remote})`
    neighbours.recordError(peer, lastErrorOf(failure, where), 'warn', remote)
  }

  /** A reason to refuse a link with this peer, although both sides agree on the ensemble. */
  #admit({ hello, view }: HandshakeResult, dialledByUs: boolean, linkAtHello: Link | undefined): LinkError | undefined {
    const { options, known, neighbours } = this.#dependencies
    const [id, peer, link] = [options.id, hello.peer, neighbours.linkTo(hello.peer)]
    if (!known.entries.has(peer) && link === undefined) {
      if (view === undefined || known.committed === undefined)
        return { code: 'MEMBERS_MISMATCH', message: `peer ${peer} is not a member here` }
      if (neighbours.nonMembers >= NON_MEMBERS_MAX)
        return { code: 'OVERLOADED', message: `peer ${id} has ${NON_MEMBERS_MAX} links with peers that are no members` }
    }
    const isUpward = !dialledByUs && peer < id
    if (view === undefined && isUpward) {
      return { code: 'HANDSHAKE_REFUSED', message: `peer ${id} dials peer ${peer}, not the other way round` }
    }
    if (link !== undefined && link.incarnation !== hello.incarnation) {
      return { code: 'DUPLICATE_PEER', message: `another peer ${peer}, with other data, is connected to peer ${id}` }
    }
    // A dialer sends its view only while it has no working link. So only a link from before its hello is dead.
    const isCrossed = (link !== undefined && link !== linkAtHello) || (isUpward && this.#offers.has(peer))
    return view !== undefined && isCrossed ? REDUNDANT : undefined
  }
}

interface UnidentifiedPeersDependencies {
  readonly clock: Pick<Clock, 'now'>
  readonly logger: Logger
  /** The time since this process last stalled. */
  readonly awakeMs?: (() => number) | undefined
  /** The members that are expected to dial this peer and have no link, with their hosts. */
  readonly awaited: () => Iterable<{ readonly peer: PeerId; readonly host: string | undefined }>
  readonly recordError: (peer: PeerId, error: LastError, level: 'warn' | 'debug') => void
}

const QUIET_MS = 60_000

/**
 * Reports connections that were refused before they identified their member, in the log and in `status`.
 *
 * - If a refused certificate names a member's host, the reason becomes that member's last error. The names are
 *   unverified, so nothing else depends on them.
 * - Warnings are rate limited: one a minute for each member, and otherwise for each error code, if that changes.
 */
export class UnidentifiedPeers {
  readonly #dependencies: UnidentifiedPeersDependencies
  #lastRefused: ErrorCode | undefined
  readonly #warnings = new RateLimit<PeerId | ErrorCode>(QUIET_MS)

  constructor(dependencies: UnidentifiedPeersDependencies) {
    this.#dependencies = dependencies
  }

  /** @param names the names that the connection claims or has proven */
  refused(remote: string, names: readonly string[], failure: LinkError): void {
    const { clock, logger, awaited, recordError, awakeMs } = this.#dependencies
    const error = lastErrorOf(failure)
    const now = clock.now()
    const suspects = [...awaited()].filter(({ host }) => host !== undefined && names.includes(host))
    for (const { peer } of suspects) recordError(peer, error, this.#warnings.admit(now, peer) > 0 ? 'warn' : 'debug')
    if (suspects.length > 0) return
    // The other members dial a stalled peer, and give up.
    if (!isMisconfigured(error.health) && (awakeMs?.() ?? CONNECT_MS) < CONNECT_MS)
      return logger.debug('a connection was refused', { remote, why: error.text })
    const level = failure.code !== this.#lastRefused && this.#warnings.admit(now, failure.code) > 0 ? 'warn' : 'debug'
    this.#lastRefused = failure.code
    // A connection that only closes or stays silent, such as a port scan, says nothing about a member.
    const fields = isMisconfigured(error.health) ? causeFields(error.health) : {}
    logger[level]('a connection was refused', { remote, why: error.text, ...fields })
  }
}
