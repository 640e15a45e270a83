/**
 * The links between the peers of a simulated world.
 * - Of each pair, the peer with the larger id dials. A link number is never reused.
 * - Each end receives `linked`, then messages in the order sent, then `unlinked`, and nothing after it.
 * - Only a suffix of what was sent can be lost. The two ends open and close at different times.
 * - Messages into a blocked direction wait, as with TCP. A link may outlive a partition, or be half-open after it.
 * Mirrors host/links/links.ts and the transports.
 */
import type { Input } from '../../../lib/core/input.ts'
import type { LinkId, PeerId } from '../../../lib/model/ids.ts'
import type { PeerMessage } from '../../../lib/model/messages/messages.ts'
import type { ReplicaImage } from '../../../lib/model/tree/replica-image.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'

/** A whole snapshot: the world does not cut it into chunks. */
export type Parcel = PeerMessage | { readonly kind: 'snapshotImage'; readonly image: ReplicaImage }

export interface NetworkOptions {
  readonly delayMs: () => number
  readonly redialMs: () => number
}

export interface NetworkDependencies {
  readonly random: SeededRandom
  readonly now: () => number
  readonly after: (delayMs: number, run: () => void) => void
  /** Makes the message safe to share between sender and receiver. */
  readonly handedOver: (message: PeerMessage) => PeerMessage
  readonly isUp: (peer: PeerId) => boolean
  /** A machine that is switched off is not dialled until it starts. */
  readonly isOff?: (peer: PeerId) => boolean
  readonly deliver: (peer: PeerId, input: Input) => void
  readonly deliverImage: (peer: PeerId, link: LinkId, image: ReplicaImage) => void
  readonly linkClosed: (peer: PeerId, link: LinkId) => void
}

interface End {
  readonly peer: PeerId
  readonly remote: PeerId
  readonly link: LinkId
  other: End
  state: 'pending' | 'open' | 'closed'
  /** Messages do not arrive here until the end is released. */
  clogged: boolean
  /** Reads one message in this many milliseconds. 0: reads each as it arrives. */
  readEveryMs: number
  readableAt: number
  incoming: { readonly due: number; readonly parcel: Parcel }[]
  lastDue: number
}

/** How long an end stays open without notice that the other end has gone. */
const KEEPALIVE_MS = 4000
const PEERS_MAX = 256
const OPEN = { clogged: false, readEveryMs: 0, readableAt: 0 }

export class SimulatedNetwork {
  readonly #options: NetworkOptions
  readonly #dependencies: NetworkDependencies
  readonly #peers: readonly PeerId[]
  readonly #ends = new Map<LinkId, End>()
  /** The end that a peer uses towards another. */
  readonly #current = new Map<number, End>()
  readonly #dialling = new Set<number>()
  readonly #blocked = new Set<number>()
  /** Whether the next message must wait, with all behind it. Called again after `release`. For scripts. */
  holds: (from: PeerId, to: PeerId, parcel: Parcel) => boolean = () => false
  /** Whether two peers that reach each other get a link. */
  shakesHands: (dialler: PeerId, remote: PeerId) => boolean = () => true
  #lastLink = 0
  #closed = false

  constructor(peers: readonly PeerId[], options: NetworkOptions, dependencies: NetworkDependencies) {
    this.#peers = peers
    this.#options = options
    this.#dependencies = dependencies
  }

  // --- what the peers do

  started(peer: PeerId): void {
    for (const remote of this.#peers) {
      if (remote < peer) this.#dialLater(peer, remote)
      else if (remote > peer && this.#current.get(key(remote, peer)) === undefined) this.#dialLater(remote, peer)
    }
  }

  send(link: LinkId, parcel: Parcel): void {
    const end = this.#ends.get(link)
    if (end === undefined || end.state !== 'open') return
    const { other } = end
    if (other.state === 'closed') {
      // The other side answers with a reset.
      if (!this.#isBlocked(end)) this.#dependencies.after(this.#options.delayMs(), () => this.#close(end))
      return
    }
    const due = Math.max(other.lastDue, this.#dependencies.now() + this.#options.delayMs())
    other.lastDue = due
    other.incoming.push({
      due,
      parcel: parcel.kind === 'snapshotImage' ? parcel : this.#dependencies.handedOver(parcel),
    })
    if (other.incoming.length === 1) this.#pumpAt(other, due)
  }

  /**
   * The core closes this end at once. The other end notices after the messages in flight, of which it may lose some.
   */
  disconnect(link: LinkId): void {
    const end = this.#ends.get(link)
    if (end === undefined) return
    this.#closeOther(end, this.#dependencies.random.withProbability(0.2))
    this.#close(end)
  }

  // --- faults

  /** Both ends lose the link, each in its own time. What arrives after that is lost. */
  reset(a: PeerId, b: PeerId, halfOpenMs: number): boolean {
    const end = this.#current.get(key(a, b))
    if (end === undefined || end.state !== 'open') return false
    this.#dependencies.after(this.#options.delayMs(), () => this.#close(end))
    this.#dependencies.after(this.#options.delayMs() + halfOpenMs, () => this.#close(end.other))
    return true
  }

  block(from: PeerId, to: PeerId): void {
    this.#blocked.add(key(from, to))
  }

  unblock(from: PeerId, to: PeerId): void {
    if (!this.#blocked.delete(key(from, to))) return
    for (const end of this.#ends.values()) if (end.peer === to && end.remote === from) this.#pump(end)
  }

  /** Call this when `holds` has changed its answer. */
  release(): void {
    for (const end of [...this.#ends.values()]) this.#pump(end)
  }

  heal(): void {
    for (const blocked of [...this.#blocked]) {
      this.unblock(Math.floor(blocked / PEERS_MAX) as PeerId, (blocked % PEERS_MAX) as PeerId)
    }
  }

  /**
   * Holds messages in this direction of the present link until the returned function is called. Undefined without a
   * link.
   */
  clog(from: PeerId, to: PeerId): (() => void) | undefined {
    const end = this.#current.get(key(to, from))
    if (end?.state !== 'open' || end.clogged) return undefined
    end.clogged = true
    return () => {
      end.clogged = false
      this.#pump(end)
    }
  }

  /**
   * Limits how fast `to` reads from the present link until the returned function is called. Undefined without a link.
   */
  slowReader(from: PeerId, to: PeerId, everyMs: number): (() => void) | undefined {
    const end = this.#current.get(key(to, from))
    if (end?.state !== 'open' || end.readEveryMs > 0) return undefined
    end.readEveryMs = everyMs
    return () => {
      end.readEveryMs = 0
      end.readableAt = 0
      this.#pump(end)
    }
  }

  /** The process has ended. Its operating system closes the links, unless the machine has failed too. */
  crashed(peer: PeerId, silently: boolean): void {
    for (const end of [...this.#ends.values()]) {
      if (end.peer !== peer) continue
      if (!silently) this.#closeOther(end, true)
      else this.#dependencies.after(this.#dependencies.random.between(0, KEEPALIVE_MS), () => this.#close(end.other))
      this.#forget(end)
      if (this.#current.get(key(end.peer, end.remote)) === end) this.#current.delete(key(end.peer, end.remote))
    }
  }

  /** The world ends: no peer dials any more. */
  close(): void {
    this.#closed = true
  }

  get liveLinks(): number {
    return this.#ends.size
  }

  // --- the life of a link

  #dialLater(dialler: PeerId, remote: PeerId): void {
    const name = key(dialler, remote)
    if (this.#closed || this.#dialling.has(name)) return
    this.#dialling.add(name)
    this.#dependencies.after(this.#options.redialMs(), () => {
      this.#dialling.delete(name)
      if (
        !this.#dependencies.isUp(dialler) ||
        this.#dependencies.isOff?.(remote) ||
        this.#current.get(name) !== undefined
      )
        return
      const isCut = this.#blocked.has(name) || this.#blocked.has(key(remote, dialler))
      if (this.#dependencies.isUp(remote) && !isCut && this.shakesHands(dialler, remote)) this.#connect(dialler, remote)
      else this.#dialLater(dialler, remote)
    })
  }

  #connect(dialler: PeerId, remote: PeerId): void {
    const end = this.#end(dialler, remote)
    const other = this.#end(remote, dialler)
    end.other = other
    other.other = end
    this.#current.set(key(dialler, remote), end)
    for (const each of [end, other]) this.#dependencies.after(this.#options.delayMs(), () => this.#open(each))
  }

  #end(peer: PeerId, remote: PeerId): End {
    this.#lastLink += 1
    const link = this.#lastLink as LinkId
    const end = { peer, remote, link, state: 'pending', ...OPEN, incoming: [], lastDue: 0 } as unknown as End
    this.#ends.set(link, end)
    return end
  }

  #open(end: End): void {
    if (end.state !== 'pending') return
    const name = key(end.peer, end.remote)
    const former = this.#current.get(name)
    if (former !== undefined && former !== end) this.#close(former)
    this.#current.set(name, end)
    if (end.state !== 'pending') return
    end.state = 'open'
    this.#dependencies.deliver(end.peer, { kind: 'linked', peer: end.remote, link: end.link })
    this.#pump(end)
  }

  #pumpAt(end: End, at: number): void {
    this.#dependencies.after(Math.max(0, at - this.#dependencies.now()), () => this.#pump(end))
  }

  #pump(end: End): void {
    while (end.state === 'open') {
      const next = end.incoming[0]
      if (next === undefined || end.clogged || this.#blocked.has(key(end.remote, end.peer))) return
      const due = Math.max(next.due, end.readableAt)
      if (due > this.#dependencies.now()) return this.#pumpAt(end, due)
      if (this.holds(end.remote, end.peer, next.parcel)) return
      end.incoming.shift()
      end.readableAt = end.readEveryMs === 0 ? 0 : due + end.readEveryMs
      const { parcel } = next
      if (parcel.kind === 'snapshotImage') this.#dependencies.deliverImage(end.peer, end.link, parcel.image)
      else this.#dependencies.deliver(end.peer, { kind: 'message', link: end.link, message: parcel })
    }
  }

  /** The other end will notice, after the messages in flight or without them. */
  #closeOther({ other }: End, abruptly: boolean): void {
    const { now, after } = this.#dependencies
    const wait = abruptly ? this.#options.delayMs() : Math.max(other.lastDue - now(), 0) + this.#options.delayMs()
    const deadline = now() + KEEPALIVE_MS
    const attempt = (): void => {
      if (other.state === 'closed') return
      const unheard =
        other.clogged || this.#blocked.has(key(other.remote, other.peer)) || (!abruptly && other.state === 'pending')
      if (unheard && now() < deadline) after(this.#options.redialMs(), attempt)
      else this.#close(other)
    }
    after(wait, attempt)
  }

  #close(end: End): void {
    if (end.state === 'closed') return
    const opened = end.state === 'open'
    this.#forget(end)
    const name = key(end.peer, end.remote)
    if (this.#current.get(name) === end) this.#current.delete(name)
    this.#dependencies.linkClosed(end.peer, end.link)
    if (opened) this.#dependencies.deliver(end.peer, { kind: 'unlinked', peer: end.remote, link: end.link })
    if (end.peer > end.remote) this.#dialLater(end.peer, end.remote)
  }

  #forget(end: End): void {
    end.state = 'closed'
    end.incoming = []
    this.#ends.delete(end.link)
  }

  #isBlocked(end: End): boolean {
    return this.#blocked.has(key(end.peer, end.remote))
  }
}

/** A direction as a number, because it is looked up with every message. */
function key(from: PeerId, to: PeerId): number {
  return from * PEERS_MAX + to
}
