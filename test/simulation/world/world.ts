/**
 * A whole ensemble in one process on virtual time, from one seed: peers, disks, network and clients.
 * - Equal options give equal runs, event by event (R4).
 * - The clock, randomness and timers of the process are never used.
 * - Observers see the inputs and effects of each peer, its disk, and what clients see. They change nothing.
 *
 * To follow one run, set `trace`.
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input, Now } from '../../../lib/core/input.ts'
import { type ProtocolOptions, protocolOptions } from '../../../lib/core/protocol-options.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { EnsembleConfig, Member } from '../../../lib/model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import { ZERO } from '../../../lib/model/zxid.ts'
import { EventQueue } from '../../../lib/testing/event-queue.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { TraceHash } from '../../../lib/testing/trace-hash.ts'
import { type CounterStarts, ORDINARY_STARTS, startsNearEnds } from './counter-starts.ts'
import { deepFreeze } from './deep-freeze.ts'
import { describeEffect, describeInput } from './describe.ts'
import type { DiskChange } from './disk/simulated-disk.ts'
import { MemberLists, memberOf, type ProposedList } from './member-lists.ts'
import { type ClientEvent, SimulatedClient, type SimulatedClientOptions, SimulatedClients } from './simulated-client.ts'
import { SimulatedNetwork } from './simulated-network.ts'
import { type PeerObserver, SimulatedPeer } from './simulated-peer.ts'

export interface WorldObserver extends PeerObserver {
  /** A fault hits the peer, whose status is still the one before. */
  struck?(peer: SimulatedPeer, fault: string): void
  /** A leader has proposed a list. `before` was the last one in its log. */
  listProposed?(peer: SimulatedPeer, list: ProposedList, before: ProposedList): void
  /** The first peer has applied the list. */
  listCommitted?(list: DynamicConfig): void
  client?(event: ClientEvent): void
}

type Callback<K extends keyof WorldObserver> = NonNullable<WorldObserver[K]>

export interface WorldOptions {
  readonly seed: number
  readonly voters: number
  readonly observers: number
  /** Machines that are not in the first list. Only worlds whose members change have this. */
  readonly spares?: number
  /** Scales the time until a fault ends or a peer restarts. @default 1 */
  readonly outages?: number
  /** The weights and groups of voters that differ from the rest. */
  readonly shares?: Readonly<Record<number, Pick<Member, 'weight' | 'group'>>>
  readonly protocol?: Partial<ProtocolOptions> | undefined
  /** The counters start near their ends (counter-starts.ts). */
  readonly nearEnds?: boolean
  readonly checkpointEntries: number
  readonly entriesKept: number
  /** Mean delays. */
  readonly networkMs: number
  readonly diskMs: number
  readonly trace?: (line: string) => void
}

/** Freezing costs time, so only one seed in this many does it. */
const FROZEN_EVERY = 4

/** A tenth of the defaults: elections and timeouts then take less virtual time and fewer events. */
const FAST: Partial<ProtocolOptions> = {
  tickMs: 200,
  sessionTimeoutMinMs: 400,
  sessionTimeoutMaxMs: 4000,
  finalizeWaitMs: 20,
  notificationMinMs: 20,
  notificationMaxMs: 2000,
  digestEvery: 8,
  applyAtOnce: 3,
  emptyDiffMax: 40,
  emptyDiffMembersMax: 30,
  readOnlyAfterMs: 200,
  slowLeaderMs: 20,
}

export class World {
  readonly options: WorldOptions
  /** The list of the first start. */
  readonly config: EnsembleConfig
  readonly lists: MemberLists
  readonly protocol: ProtocolOptions
  readonly starts: CounterStarts
  readonly peers: ReadonlyMap<PeerId, SimulatedPeer>
  readonly network: SimulatedNetwork
  readonly clients: SimulatedClients = new SimulatedClients(this)
  readonly clientRandom: SeededRandom
  now = 0
  /** The number of events so far. Violations use it to name a moment. */
  eventNumber = 0
  readonly #queue = new EventQueue()
  readonly #observers: WorldObserver[] = []
  /** The observers of the most frequent events: steps, effects, disk changes, and what clients see. */
  readonly #watchingSteps: Callback<'stepped'>[] = []
  readonly #watchingEffects: Callback<'performed'>[] = []
  readonly #watchingDisks: Callback<'diskChanged'>[] = []
  readonly #watchingClients: Callback<'client'>[] = []
  readonly #hash = new TraceHash()
  readonly #freezes: boolean
  readonly #networkRandom: SeededRandom
  readonly #clockRandom: SeededRandom
  readonly #tailRandom: SeededRandom
  /** The slowness of the network. Faults raise it for a while. */
  slowness = 1
  /** The share of messages that take up to `ms` longer and delay the messages behind them. */
  delayTail = { probability: 0, ms: 0 }

  constructor(options: WorldOptions) {
    this.options = options
    this.starts = options.nearEnds ? startsNearEnds(options.seed) : ORDINARY_STARTS
    this.protocol = { ...protocolOptions(), ...FAST, firstEpoch: this.starts.epoch, ...options.protocol }
    const { seed, voters, observers, spares = 0 } = options
    const ids = Array.from({ length: voters + observers + spares }, (_, index) => (index + 1) as PeerId)
    this.config = {
      version: ZERO,
      members: ids
        .slice(0, voters + observers)
        .map(id => (id <= voters ? { ...memberOf(id), ...options.shares?.[id] } : memberOf(id, 'observer'))),
    }
    this.lists = new MemberLists(this.config)
    this.#freezes = seed % FROZEN_EVERY === 1
    this.#networkRandom = new SeededRandom(seed, 'network')
    this.#clockRandom = new SeededRandom(seed, 'clock')
    this.#tailRandom = new SeededRandom(seed, 'delay tail')
    this.clientRandom = new SeededRandom(seed, 'client')
    const random = this.#networkRandom
    this.network = new SimulatedNetwork(
      ids,
      {
        delayMs: () => (0.05 + random.waiting(options.networkMs)) * this.slowness + this.#tailMs(),
        redialMs: () => (random.withProbability(0.5) ? random.between(1, 10) : random.between(5, 150)),
      },
      {
        random,
        now: () => this.now,
        after: (delayMs, run) => this.after(delayMs, run),
        handedOver: parcel => this.handedOver(parcel),
        isUp: peer => this.peer(peer).isUp,
        isOff: peer => this.peer(peer).isOff,
        deliver: (peer, input) => {
          // A snapshot goes from the link to the disk, even while the peer is paused.
          if (input.kind === 'message' && input.message.kind === 'snapshotBegin')
            this.peer(peer).disk.snapshotBegins(input.link)
          this.peer(peer).receive(input)
        },
        deliverImage: (peer, link, image) => this.peer(peer).disk.snapshotEnds(link, image),
        linkClosed: (peer, link) => this.peer(peer).linkClosed(link),
      },
    )
    this.peers = new Map(ids.map(id => [id, this.#makePeer(id)]))
  }

  get traceHash(): string {
    return this.#hash.value
  }
  get pendingEvents(): number {
    return this.#queue.size
  }

  peer(id: PeerId): SimulatedPeer {
    return this.peers.get(id)!
  }
  get livePeers(): SimulatedPeer[] {
    return [...this.peers.values()].filter(each => each.isUp)
  }
  /** The voters of the present list, and of those that may still be committed. */
  voterIds(): readonly PeerId[] {
    return this.lists.voters
  }

  client(options: SimulatedClientOptions): SimulatedClient {
    const client = new SimulatedClient(`c${this.clients.all.length + 1}`, this, options)
    this.clients.all.push(client)
    return client
  }

  observe(observer: WorldObserver): void {
    this.#observers.push(observer)
    if (observer.stepped !== undefined) this.#watchingSteps.push(observer.stepped.bind(observer))
    if (observer.performed !== undefined) this.#watchingEffects.push(observer.performed.bind(observer))
    if (observer.diskChanged !== undefined) this.#watchingDisks.push(observer.diskChanged.bind(observer))
    if (observer.client !== undefined) this.#watchingClients.push(observer.client.bind(observer))
  }

  notify(what: (observer: WorldObserver) => void): void {
    for (const observer of this.#observers) what(observer)
  }

  after(delayMs: number, run: () => void): void {
    this.#queue.push(this.now + delayMs, run)
  }

  /** Runs until this time, or until the condition holds. False if it does not hold by then. */
  run(until: number, condition?: () => boolean): boolean {
    for (;;) {
      if (condition?.()) return true
      const at = this.#queue.nextAt
      if (at === undefined || at > until) {
        this.now = Math.max(this.now, until)
        return condition === undefined || condition()
      }
      this.now = at
      this.eventNumber += 1
      this.#queue.pop()!.run()
    }
  }

  /** A value that one peer hands to another must not change under either. In some worlds it is frozen. */
  handedOver<T>(value: T): T {
    return this.#freezes ? deepFreeze(value) : value
  }

  /** Adds a line of a fault or workload to the trace. */
  note(text: string): void {
    this.#hash.add(text)
    this.options.trace?.(this.#line(text))
  }

  stepped(peer: SimulatedPeer, input: Input, now: Now, effects: readonly Effect[]): void {
    const hash = this.#hash
    hash.addValue(this.now)
    hash.addValue(peer.id)
    hash.addValue(input)
    for (const effect of effects) hash.addValue(effect)
    if (this.options.trace !== undefined) this.#trace(this.options.trace, peer, input, effects)
    for (const callback of this.#watchingSteps) callback(peer, input, now, effects)
  }

  performed(peer: SimulatedPeer, effect: Effect, input: Input): void {
    for (const callback of this.#watchingEffects) callback(peer, effect, input)
  }

  diskChanged(peer: SimulatedPeer, change: DiskChange): void {
    for (const callback of this.#watchingDisks) callback(peer, change)
  }

  clientSaw(event: ClientEvent): void {
    for (const callback of this.#watchingClients) callback(event)
  }

  #trace(trace: (line: string) => void, peer: SimulatedPeer, input: Input, effects: readonly Effect[]): void {
    trace(this.#line(`${peer.id} ← ${describeInput(input)}`))
    for (const effect of effects) trace(this.#line(`${peer.id}   → ${describeEffect(effect)}`))
  }

  /** Reports that a fault hits these peers, whose status is still the one before. */
  struck(fault: string, ...peers: readonly SimulatedPeer[]): void {
    for (const peer of peers) this.notify(observer => observer.struck?.(peer, fault))
  }

  #tailMs(): number {
    const { probability, ms } = this.delayTail
    return probability > 0 && this.#tailRandom.withProbability(probability) ? this.#tailRandom.between(0, ms) : 0
  }

  outageMs(ms: number): number {
    return ms * (this.options.outages ?? 1)
  }
  streamDelayMs(): number {
    return 0.1 + this.#networkRandom.waiting(this.options.networkMs * 2)
  }
  clientDelayMs(): number {
    return 0.05 + this.clientRandom.waiting(this.options.networkMs)
  }

  #line(text: string): string {
    return `${String(this.eventNumber).padStart(6)} ${this.now.toFixed(2).padStart(9)}  ${text}`
  }

  #makePeer(id: PeerId): SimulatedPeer {
    const { seed, checkpointEntries, entriesKept, diskMs } = this.options
    const diskRandom = new SeededRandom(seed, `disk ${id}`)
    const clock = this.#clockRandom
    return new SimulatedPeer(id, this, {
      config: this.config,
      protocol: this.protocol,
      random: new SeededRandom(seed, `core ${id}`),
      diskRandom,
      disk: {
        checkpointEntries,
        entriesKept,
        latencyMs: () => 0.05 + diskRandom.waiting(diskMs),
      },
      clockOffsetMs: clock.below(1_000_000),
      timerLateMs: () => (clock.withProbability(0.02) ? clock.between(0, 60) : clock.between(0, 2)),
    })
  }
}
