/**
 * A whole ensemble of real peers in one process, with the hosts, cores, codec and clients of production.
 * Its network and disks can be slow, fail and damage data. It runs on virtual or real time.
 *
 * - On virtual time, the same options and the same calls give the same run, event by event (R4).
 * - The trace hash covers the bytes that arrive, the disk operations and the faults.
 * - Each purpose has a random stream of its own.
 */
import type { ProtocolOptions } from '../../core/protocol-options.ts'
import type { PeerOptions } from '../../host/options/peer-options.ts'
import type { PeerId } from '../../model/ids.ts'
import { invariant } from '../../model/invariant.ts'
import type { Logger } from '../../platform/logger.ts'
import { defined } from '../../platform/option-checks.ts'
import type { LogRetention } from '../../storage/log-retention.ts'
import { SeededRandom } from '../seeded-random.ts'
import { TraceHash } from '../trace-hash.ts'
import type { Timeline } from './timeline.ts'
import { VirtualDisk } from './virtual-disk.ts'
import { VirtualNetwork } from './virtual-network.ts'
import { type PeerObserver, VirtualPeer } from './virtual-peer.ts'
import type { Pace } from './virtual-process.ts'
import { addressOf } from './virtual-transport.ts'

export interface VirtualEnsembleOptions {
  readonly timeline: Timeline
  readonly seed: number
  readonly voters: number
  readonly observers?: number
  /** Mean delays. A single delay is at most ten times as long. */
  readonly networkMs: number
  readonly diskMs: number
  /** Draws the delay of one direction, in place of `networkMs`. */
  readonly delayMs?: (random: SeededRandom) => number
  /** @default 0 */
  readonly splitProbability?: number
  readonly pace?: (peer: PeerId, random: SeededRandom) => Pace
  /** The host in a peer's listed address. By default an address has none. */
  readonly host?: (peer: PeerId) => string
  /** Options of every peer. */
  readonly peer?: Partial<PeerOptions> & LogRetention
  /** Options of one peer. They override `peer`. */
  readonly own?: (peer: PeerId) => Partial<PeerOptions>
  /** Overrides protocol options that no peer option changes. */
  readonly protocol?: Partial<ProtocolOptions>
  readonly logger?: (peer: PeerId) => Logger
  readonly observer?: PeerObserver
  readonly trace?: ((line: string) => void) | undefined
}

type Members = NonNullable<PeerOptions['members']>

const HASHED_BYTES = 512

export class VirtualEnsemble {
  readonly timeline: Timeline
  readonly network: VirtualNetwork
  readonly peers: ReadonlyMap<PeerId, VirtualPeer>
  readonly voters: readonly PeerId[]
  /** Multiplies the delays of the network. Faults raise it for a while. */
  slowness = 1
  readonly #options: VirtualEnsembleOptions
  /** The member list of each peer, which it reads when it starts. */
  readonly #lists = new Map<PeerId, Members>()
  readonly #hash = new TraceHash()

  constructor(options: VirtualEnsembleOptions) {
    this.#options = options
    const { timeline, seed, voters, observers = 0, networkMs, splitProbability = 0 } = options
    this.timeline = timeline
    const random = new SeededRandom(seed, 'network')
    this.network = new VirtualNetwork({
      timeline,
      random,
      delayMs: () => this.slowness * (options.delayMs?.(random) ?? draw(random, networkMs)),
      splitProbability,
      arrived: (from, to, bytes) => this.#arrived(from, to, bytes),
    })
    const ids = Array.from({ length: voters + observers }, (_, index) => (index + 1) as PeerId)
    this.voters = ids.slice(0, voters)
    const listed = (id: PeerId) => (options.host === undefined ? addressOf(id) : `memory://${options.host(id)}:${id}`)
    const members = Object.fromEntries(
      ids.map(id => [id, id <= voters ? listed(id) : { address: listed(id), role: 'observer' as const }]),
    )
    for (const id of ids) this.#lists.set(id, members)
    this.peers = new Map(ids.map(id => [id, this.#makePeer(id)]))
  }

  get traceHash(): string {
    return this.#hash.value
  }

  peer(id: PeerId): VirtualPeer {
    const peer = this.peers.get(id)
    invariant(peer !== undefined, `there is no peer ${id}`)
    return peer
  }

  /** Changes the member list of a peer, as an operator would. From its next start on, it has these voters. */
  relist(id: PeerId, voters: readonly PeerId[]): void {
    this.#lists.set(id, Object.fromEntries(voters.map(voter => [voter, addressOf(voter)])))
  }

  /** The members whose peer runs. */
  get running(): VirtualPeer[] {
    return [...this.peers.values()].filter(each => each.host !== undefined)
  }

  /** Adds a line to the trace: a fault, or what a client sees. */
  note(text: string): void {
    const now = this.timeline.now()
    this.#hash.add(`${now}${text}`)
    this.#options.trace?.(`${now.toFixed(3).padStart(11)}  ${text}`)
  }

  #arrived(from: PeerId, to: PeerId, bytes: Uint8Array): void {
    this.#hash.add(`${this.timeline.now()}${from}>${to}`)
    // Hashing the middle of a long write is too expensive. The checksums at its end cover it.
    const long = bytes.length > 2 * HASHED_BYTES
    this.#hash.addBytes(long ? bytes.subarray(0, HASHED_BYTES) : bytes)
    if (long) this.#hash.addBytes(bytes.subarray(-HASHED_BYTES))
    this.#options.trace?.(`${this.timeline.now().toFixed(3).padStart(11)}  ${from} > ${to} ${bytes.length} bytes`)
  }

  #makePeer(id: PeerId): VirtualPeer {
    const { timeline, seed, diskMs, pace, peer = {}, own, protocol, logger, observer } = this.#options
    const random = new SeededRandom(seed, `disk ${id}`)
    const { logBytesKept, logEntriesKept, logAgeMsKept, logPinnedBytesMax, historyKept, ...options } = peer
    const retention = { logBytesKept, logEntriesKept, logAgeMsKept, logPinnedBytesMax, historyKept }
    const disk = new VirtualDisk({
      ...defined(retention),
      ensemble: options.ensemble ?? 'vivarium',
      peer: id,
      timeline,
      random,
      latencyMs: () => draw(random, diskMs),
      done: what => this.note(`${id} ${what}`),
    })
    return new VirtualPeer(id, {
      timeline,
      network: this.network,
      disk,
      random: new SeededRandom(seed, `host ${id}`),
      pace: pace?.(id, new SeededRandom(seed, `clock ${id}`)) ?? {},
      options: { ...options, ...own?.(id) },
      members: () => this.#lists.get(id)!,
      protocol,
      logger: logger?.(id),
      observer,
    })
  }
}

/** A mean of zero gives no delay, because real time has delays of its own. */
function draw(random: SeededRandom, meanMs: number): number {
  return meanMs === 0 ? 0 : 0.05 + random.waiting(meanMs)
}
