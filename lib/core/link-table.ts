/** The live links of this peer, at most one per member. A link that the core closes is removed at once. */
import type { LinkId, PeerId } from '../model/ids.js'
import { PROTOCOL_HIGHEST } from '../model/messages/peer-protocol.js'

export class LinkTable {
  /** The host does not read the links, as back-pressure. */
  paused = false
  readonly #byPeer = new Map<PeerId, LinkId>()
  readonly #byLink = new Map<LinkId, PeerId>()

  /** Protocol versions of peers that did not speak the highest on their last link. They outlive the link. */
  readonly #olderProtocols = new Map<PeerId, number>()

  add(peer: PeerId, link: LinkId, protocol: number = PROTOCOL_HIGHEST): void {
    this.#byPeer.set(peer, link)
    this.#byLink.set(link, peer)
    if (protocol < PROTOCOL_HIGHEST) this.#olderProtocols.set(peer, protocol)
    else this.#olderProtocols.delete(peer)
  }

  /** Returns the peer at the other end, or undefined if the link was already removed. */
  remove(link: LinkId): PeerId | undefined {
    const peer = this.#byLink.get(link)
    if (peer === undefined) return undefined
    this.#byLink.delete(link)
    this.#byPeer.delete(peer)
    return peer
  }

  peerOf(link: LinkId): PeerId | undefined {
    return this.#byLink.get(link)
  }

  protocolOf(link: LinkId): number {
    return this.#olderProtocols.get(this.#byLink.get(link)!) ?? PROTOCOL_HIGHEST
  }

  /** The protocol version spoken with a peer: the highest if there is no link. */
  protocolWith(peer: PeerId): number {
    const link = this.#byPeer.get(peer)
    return link === undefined ? PROTOCOL_HIGHEST : this.protocolOf(link)
  }

  /** The version that every linked peer understands, and that each of `members` understood on its last link. */
  lowestProtocol(members: readonly { readonly id: PeerId }[]): number {
    let lowest = PROTOCOL_HIGHEST
    for (const [peer, protocol] of this.#olderProtocols)
      if (this.#byPeer.has(peer) || members.some(({ id }) => id === peer)) lowest = Math.min(lowest, protocol)
    return lowest
  }

  linkTo(peer: PeerId): LinkId | undefined {
    return this.#byPeer.get(peer)
  }

  peers(): Iterable<PeerId> {
    return this.#byPeer.keys()
  }

  entries(): Iterable<[PeerId, LinkId]> {
    return this.#byPeer
  }
}
