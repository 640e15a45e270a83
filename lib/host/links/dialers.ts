/**
 * Keeps one dialer for each address of dial-targets.ts.
 *
 * - An address has at most one timer, attempt or handshake in flight.
 * - Without targets, no timer and no attempt is left.
 */
import type { PeerId } from '../../model/ids.js'
import type { Connection } from '../../platform/transport/transport.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { DialTarget } from './dial-targets.js'
import { Dialer } from './dialer.js'
import type { LastError } from './link-errors.js'

export interface DialersPorts extends Pick<ResolvedPeerOptions, 'clock' | 'random' | 'transport'> {
  /** The address is not dialled again until `done` is called. */
  readonly connected: (connection: Connection, expected: PeerId | undefined, done: () => void) => void
  readonly failed: (address: string, expected: PeerId | undefined, error: LastError, distrusted: boolean) => void
}

export class Dialers {
  readonly #ports: DialersPorts
  readonly #dialers = new Map<string, Dialer>()
  readonly #shakingHands = new Set<string>()
  #targets: ReadonlyMap<string, DialTarget> = new Map()

  constructor(ports: DialersPorts) {
    this.#ports = ports
  }

  follow(targets: ReadonlyMap<string, DialTarget>): void {
    this.#targets = targets
    for (const [address, dialer] of this.#dialers) {
      if (!targets.get(address)?.wanted) dialer.stop()
      if (!targets.has(address)) this.#dialers.delete(address)
    }
    for (const [address, { wanted }] of targets) {
      if (!wanted || this.#shakingHands.has(address)) continue
      if (!this.#dialers.has(address)) this.#dialers.set(address, this.#makeDialer(address))
      this.#dialers.get(address)!.dialLater()
    }
  }

  /** The link with this peer has ended after `livedMs`. */
  linkEnded(peer: PeerId, livedMs: number): void {
    for (const [address, dialer] of this.#dialers)
      if (this.#targets.get(address)?.peer === peer) dialer.linkEnded(livedMs)
  }

  #makeDialer(address: string): Dialer {
    const target = () => this.#targets.get(address)!
    return new Dialer({
      ...this.#ports,
      address,
      waitMs: () => target().waitMs,
      connected: connection => {
        this.#shakingHands.add(address)
        this.#ports.connected(connection, target().peer, () => this.#shakingHands.delete(address))
      },
      failed: (error, distrusted) => this.#ports.failed(address, target().peer, error, distrusted),
    })
  }
}
