/**
 * The network between the processes of a world. Each peer gets a Transport, and the test can cause faults.
 *
 * - Frames travel as bytes. Processes share nothing.
 * - Bytes for a blocked direction wait, as with TCP. So does a dial.
 * - A link may survive a partition, or be half-open after it.
 * - One seeded stream decides everything random.
 *
 * Tests of the core alone use test/simulation/world/simulated-network.ts.
 */
import { ZooKeeperError } from '../../model/errors.js'
import type { PeerId } from '../../model/ids.js'
import type { Transport } from '../../platform/transport/transport.js'
import type { SeededRandom } from '../seeded-random.js'
import { cutFrame, flippedFrame } from './frame-bytes.js'
import type { Timeline } from './timeline.js'
import type { VirtualProcess } from './virtual-process.js'
import { addressOf, type Listener, VirtualTransport } from './virtual-transport.js'
import { Wire } from './wire.js'
import { KEEPALIVE_MS, type WireNetwork } from './wire-network.js'

export interface NetworkOptions {
  readonly timeline: Timeline
  readonly random: SeededRandom
  /** The delay in one direction, drawn anew for each write. */
  readonly delayMs: () => number
  /** The probability that bytes sent together arrive in parts. */
  readonly splitChance: number
  /** Adds received bytes to the trace. */
  readonly arrived: (from: PeerId, to: PeerId, bytes: Uint8Array) => void
}

/** Limits a direction: it passes `bytes`, then nothing for `everyMs`. */
export interface Narrowness {
  readonly bytes: number
  readonly everyMs: number
}

/** When the operating system repeats a dial that got no answer. */
const REDIAL_MS = 500

export class VirtualNetwork {
  readonly #options: NetworkOptions
  readonly #listeners = new Map<PeerId, Listener>()
  /** The live ends, with the direction of their bytes. */
  readonly #wires = new Map<Wire, { readonly from: PeerId; readonly to: PeerId }>()
  readonly #blocked = new Set<string>()
  readonly #narrow = new Map<string, Narrowness>()
  readonly #ports: WireNetwork

  constructor(options: NetworkOptions) {
    this.#options = options
    const { timeline, random, delayMs, splitChance } = options
    const ways = new WeakMap<Wire, { readonly from: PeerId; readonly to: PeerId }>()
    const wayOf = (wire: Wire) => this.#wires.get(wire) ?? ways.get(wire)
    const narrowness = (wire: Wire): Narrowness | undefined => {
      if (this.#narrow.size === 0) return undefined
      const way = wayOf(wire)
      return way && this.#narrow.get(key(way.from, way.to))
    }
    this.#ports = {
      now: () => timeline.now(),
      delayMs,
      cut: (wire, bytes) => {
        const most = Math.min(bytes, narrowness(wire)?.bytes ?? bytes)
        return most > 1 && random.chance(splitChance) ? 1 + random.below(most - 1) : most
      },
      restMs: wire => narrowness(wire)?.everyMs ?? delayMs(),
      blocked: wire => {
        if (this.#blocked.size === 0) return false
        const way = wayOf(wire)
        return way !== undefined && this.#blocked.has(key(way.from, way.to))
      },
      after: (ms, callback) => void timeline.after(ms, callback),
      arrived: (wire, bytes) => {
        const way = this.#wires.get(wire)
        if (way !== undefined) options.arrived(way.to, way.from, bytes)
      },
      ended: wire => {
        const way = this.#wires.get(wire)
        // Bytes that it has sent are still on their way.
        if (way !== undefined) ways.set(wire, way)
        this.#wires.delete(wire)
      },
    }
  }

  /** The transport of a peer. Each process of the peer gets a new one. */
  transport(peer: PeerId, process: VirtualProcess): Transport {
    return new VirtualTransport(peer, process, {
      timeline: this.#options.timeline,
      listen: listener => {
        if (this.#listeners.get(peer)?.process.alive)
          throw new ZooKeeperError('PORT_IN_USE', `${addressOf(peer)} is taken`)
        this.#listeners.set(peer, listener)
      },
      unlisten: () => {
        if (this.#listeners.get(peer)?.process === process) this.#listeners.delete(peer)
      },
      dial: (to, opened, failed) => this.#dial(peer, process, to, opened, failed),
    })
  }

  // --- faults

  /** Blocks one direction between two peers. */
  block(from: PeerId, to: PeerId): void {
    this.#blocked.add(key(from, to))
  }

  unblock(from: PeerId, to: PeerId): void {
    if (!this.#blocked.delete(key(from, to))) return
    for (const [wire, way] of [...this.#wires]) {
      if (way.from === from && way.to === to) wire.unblocked()
      // An end that is closed may still have bytes on their way.
      else if (way.from === to && way.to === from) wire.other.unblocked()
    }
  }

  /** Whether no direction between two peers is blocked. */
  joins(a: PeerId, b: PeerId): boolean {
    return !this.#blocked.has(key(a, b)) && !this.#blocked.has(key(b, a))
  }

  /** Limits one direction between two peers until `widen`. */
  narrow(from: PeerId, to: PeerId, narrowness: Narrowness): void {
    this.#narrow.set(key(from, to), narrowness)
  }

  widen(from: PeerId, to: PeerId): void {
    this.#narrow.delete(key(from, to))
  }

  heal(): void {
    this.#narrow.clear()
    for (const blocked of [...this.#blocked]) {
      const [from, to] = blocked.split('>').map(Number) as [PeerId, PeerId]
      this.unblock(from, to)
    }
  }

  /** Breaks the connections between two peers. Each end notices it in its own time. False if there is none. */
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
    for (const [wire, way] of this.#wires) {
      if (way.from !== from || way.to !== to) continue
      wire.damageNext(frame => (how === 'cut' ? cutFrame(frame, random) : flippedFrame(frame, random)))
      return true
    }
    return false
  }

  /**
   * A process has ended. Its operating system closes the connections, unless the machine has failed too (`silently`).
   */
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

  #dial(
    peer: PeerId,
    process: VirtualProcess,
    to: PeerId,
    opened: (wire: Wire) => void,
    failed: (error: ZooKeeperError) => void,
  ): () => void {
    const { timeline, delayMs } = this.#options
    let cancelled = false
    const attempt = (): void => {
      if (cancelled || !process.alive) return
      if (!this.joins(peer, to)) {
        timeline.after(REDIAL_MS, attempt)
        return
      }
      const listener = this.#listeners.get(to)
      if (listener === undefined || !listener.process.alive) {
        const address = addressOf(to)
        process.enter(
          () =>
            cancelled ||
            failed(new ZooKeeperError('TRANSPORT_FAILED', `cannot reach ${address}: no peer listens there`)),
        )
        return
      }
      const [own, other] = Wire.pair(
        this.#ports,
        { remote: addressOf(to), process },
        { remote: `${addressOf(peer)}#`, process: listener.process },
      )
      this.#wires.set(own, { from: peer, to })
      this.#wires.set(other, { from: to, to: peer })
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
