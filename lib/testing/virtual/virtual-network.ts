/**
 * The simulated network between peers. Each peer gets a Transport, and the test can inject faults.
 *
 * - Frames travel as bytes. Processes share nothing.
 * - Bytes for a blocked direction wait, as with TCP. So does a dial.
 * - A link may survive a partition, or be half-open after it.
 * - One seeded stream decides everything random.
 *
 * Tests of the core alone use test/simulation/world/simulated-network.ts.
 */

import { ZooKeeperError } from '../../model/errors.ts'
import type { PeerId } from '../../model/ids.ts'
import type { Transport } from '../../platform/transport/transport.ts'
import { noListener } from '../../platform/transport/transport-errors.ts'
import type { SeededRandom } from '../seeded-random.ts'
import type { Timeline } from './timeline.ts'
import type { VirtualProcess } from './virtual-process.ts'
import { addressOf, type Listener, VirtualTransport } from './virtual-transport.ts'
import { cutFrame, flippedFrame, KEEPALIVE_MS, Wire, type WireNetwork } from './wire.ts'

export interface NetworkOptions {
  readonly timeline: Timeline
  readonly random: SeededRandom
  /** The delay in one direction, drawn once for each write. */
  readonly delayMs: () => number
  /** The probability that bytes sent together arrive in parts. */
  readonly splitProbability: number
  /** Adds received bytes to the trace. */
  readonly arrived: (from: PeerId, to: PeerId, bytes: Uint8Array) => void
}

/** The bandwidth limit of one direction: it passes `bytes`, then nothing for `everyMs`. */
interface Throttle {
  readonly bytes: number
  readonly everyMs: number
}

/** The operating system retries an unanswered dial after this time. */
const REDIAL_MS = 500

export class VirtualNetwork {
  readonly #options: NetworkOptions
  readonly #listeners = new Map<PeerId, Listener>()
  /** The live ends, with the direction of their bytes. */
  readonly #wires = new Map<Wire, { readonly from: PeerId; readonly to: PeerId }>()
  readonly #authenticated = new WeakSet<Wire>()
  /** The ends whose bytes never arrive. */
  readonly #silenced = new WeakSet<Wire>()
  readonly #blocked = new Set<string>()
  readonly #rejected = new Set<string>()
  readonly #throttles = new Map<string, Throttle>()
  readonly #wireNetwork: WireNetwork

  constructor(options: NetworkOptions) {
    this.#options = options
    const { timeline, random, delayMs, splitProbability } = options
    const endedDirections = new WeakMap<Wire, { readonly from: PeerId; readonly to: PeerId }>()
    const directionOf = (wire: Wire) => this.#wires.get(wire) ?? endedDirections.get(wire)
    const throttle = (wire: Wire): Throttle | undefined => {
      if (this.#throttles.size === 0) return undefined
      const direction = directionOf(wire)
      return direction && this.#throttles.get(key(direction.from, direction.to))
    }
    this.#wireNetwork = {
      now: () => timeline.now(),
      delayMs,
      cut: (wire, bytes) => {
        const most = Math.min(bytes, throttle(wire)?.bytes ?? bytes)
        return most > 1 && random.withProbability(splitProbability) ? 1 + random.below(most - 1) : most
      },
      restMs: wire => throttle(wire)?.everyMs ?? delayMs(),
      blocked: wire => {
        if (this.#silenced.has(wire)) return true
        if (this.#blocked.size === 0) return false
        const direction = directionOf(wire)
        return direction !== undefined && this.#blocked.has(key(direction.from, direction.to))
      },
      after: (ms, callback) => void timeline.after(ms, callback),
      arrived: (wire, bytes) => {
        const direction = this.#wires.get(wire)
        if (direction !== undefined) options.arrived(direction.to, direction.from, bytes)
      },
      ended: wire => {
        const direction = this.#wires.get(wire)
        // Bytes that it has sent are still in flight.
        if (direction !== undefined) endedDirections.set(wire, direction)
        this.#wires.delete(wire)
      },
    }
  }

  /** The transport of a peer. Each process of the peer gets a new one. */
  transport(peer: PeerId, process: VirtualProcess): Transport {
    return new VirtualTransport(peer, process, {
      listen: listener => {
        if (this.#listeners.get(peer)?.process.alive)
          throw new ZooKeeperError('PORT_IN_USE', `${addressOf(peer)} is taken`)
        this.#listeners.set(peer, listener)
      },
      unlisten: () => {
        if (this.#listeners.get(peer)?.process === process) this.#listeners.delete(peer)
      },
      dial: (to, opened, failed) => this.dial(peer, process, to, () => this.#listeners.get(to), opened, failed),
    })
  }

  // --- faults

  /** Blocks one direction between two peers. */
  block(from: PeerId, to: PeerId): void {
    this.#blocked.add(key(from, to))
  }

  /** Like `block`, but dials are refused, as by a firewall that rejects packets. */
  reject(from: PeerId, to: PeerId): void {
    this.block(from, to)
    this.#rejected.add(key(from, to))
  }

  unblock(from: PeerId, to: PeerId): void {
    this.#rejected.delete(key(from, to))
    if (!this.#blocked.delete(key(from, to))) return
    for (const [wire, direction] of [...this.#wires]) {
      if (direction.from === from && direction.to === to) wire.unblocked()
      // A closed end may still have bytes in flight.
      else if (direction.from === to && direction.to === from) wire.other.unblocked()
    }
  }

  /** Blocks one direction of the present connections for good, as a firewall that forgets them. New ones work. */
  silence(from: PeerId, to: PeerId): void {
    for (const [wire, direction] of this.#wires)
      if (direction.from === from && direction.to === to) this.#silenced.add(wire)
  }

  /** Whether both directions between two peers are open. */
  joins(a: PeerId, b: PeerId): boolean {
    return !this.#blocked.has(key(a, b)) && !this.#blocked.has(key(b, a))
  }

  /** Throttles one direction between two peers until `widen`. */
  narrow(from: PeerId, to: PeerId, throttle: Throttle): void {
    this.#throttles.set(key(from, to), throttle)
  }

  widen(from: PeerId, to: PeerId): void {
    this.#throttles.delete(key(from, to))
  }

  heal(): void {
    this.#throttles.clear()
    for (const blocked of [...this.#blocked]) {
      const [from, to] = blocked.split('>').map(Number) as [PeerId, PeerId]
      this.unblock(from, to)
    }
  }

  /** Resets the connections between two peers. Each end notices after its own delay. False if there is none. */
  reset(a: PeerId, b: PeerId, halfOpenMs: number): boolean {
    const { timeline, delayMs } = this.#options
    const ends = [...this.#wires].filter(([, { from, to }]) => from === a && to === b).map(([wire]) => wire)
    for (const wire of ends) {
      const error = new ZooKeeperError('TRANSPORT_FAILED', `the connection with ${wire.remote} was reset`)
      timeline.after(delayMs(), () => wire.process.enter(() => wire.lose(error)))
      const { other } = wire
      timeline.after(delayMs() + halfOpenMs, () => other.process.enter(() => other.lose(error)))
    }
    return ends.length > 0
  }

  /** Damages the next frame: `cut` removes its end, `flipped` changes its length. False if there is no connection. */
  damage(from: PeerId, to: PeerId, how: 'cut' | 'flipped' = 'cut'): boolean {
    const { random } = this.#options
    for (const [wire, direction] of this.#wires) {
      if (direction.from !== from || direction.to !== to || this.#authenticated.has(wire)) continue
      wire.damageNext(frame => (how === 'cut' ? cutFrame(frame, random) : flippedFrame(frame, random)))
      return true
    }
    return false
  }

  /** A process has ended. Its operating system closes the connections, unless the machine failed too (`silently`). */
  crashed(process: VirtualProcess, silently: boolean): void {
    const { timeline, random } = this.#options
    for (const [peer, listener] of [...this.#listeners]) if (listener.process === process) this.#listeners.delete(peer)
    for (const wire of [...this.#wires.keys()]) {
      if (wire.process !== process) continue
      wire.vanish(silently)
      if (!silently) continue
      const { other } = wire
      const error = new ZooKeeperError('TRANSPORT_FAILED', `${other.remote} does not answer`)
      timeline.after(random.between(0, KEEPALIVE_MS), () => other.process.enter(() => other.lose(error)))
    }
  }

  /** The number of open ends of connections. */
  get liveEnds(): number {
    return this.#wires.size
  }

  // --- dialling

  /** Returns a function that cancels the dial. @param listening finds the listener on the machine `to` */
  dial(
    peer: PeerId,
    process: VirtualProcess,
    to: PeerId,
    listening: () => Listener | undefined,
    opened: (wire: Wire) => void,
    failed: (error: ZooKeeperError) => void,
  ): () => void {
    const { timeline, delayMs } = this.#options
    let cancelled = false
    const attempt = (): void => {
      if (cancelled || !process.alive) return
      const isRejected = this.#rejected.has(key(peer, to))
      if (!isRejected && !this.joins(peer, to)) {
        timeline.after(REDIAL_MS, attempt)
        return
      }
      const listener = isRejected ? undefined : listening()
      if (listener === undefined || !listener.process.alive) {
        process.enter(() => cancelled || failed(noListener(addressOf(to))))
        return
      }
      const [own, other] = Wire.pair(
        this.#wireNetwork,
        { remote: addressOf(to), process },
        { remote: `${addressOf(peer)}#`, process: listener.process },
      )
      this.#wires.set(own, { from: peer, to })
      this.#wires.set(other, { from: to, to: peer })
      if (listener.isAuthenticated) this.#authenticated.add(own).add(other)
      listener.process.enter(() => {
        listener.opened(other)
        listener.accept(other)
      })
      timeline.after(delayMs(), () =>
        process.enter(() => {
          if (cancelled) own.destroy()
          else opened(own)
        }),
      )
    }
    timeline.after(delayMs(), attempt)
    return () => {
      cancelled = true
    }
  }
}

function key(from: PeerId, to: PeerId): string {
  return `${from}>${to}`
}
