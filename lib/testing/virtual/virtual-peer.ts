/**
 * One member of a simulated ensemble: a machine with a disk, and at most one process, which runs a real peer as an
 * application does. The process can be started, crashed and paused.
 *
 * - Each process has its own clock, transport and store. After its end it reaches neither the disk nor the network.
 * - Only the disk survives the process.
 * - The clients end with the process, and get CLOSED.
 */
import type { Channel } from '../../client/channel/channel.ts'
import { type Client, openClient } from '../../client/client.ts'
import { BusMeter } from '../../client/session/bus-meter.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import type { ClientOptions } from '../../client/values/client-options.ts'
import type { Effect } from '../../core/effect.ts'
import type { Input, Now } from '../../core/input.ts'
import { PeerCore } from '../../core/peer.ts'
import type { ProtocolOptions } from '../../core/protocol-options.ts'
import { openJoining } from '../../fleet/open-joining.ts'
import { MemberStore } from '../../fleet/store/member-store.ts'
import { startAutopilot } from '../../host/members/autopilot.ts'
import { type CoreInitial, openHost } from '../../host/open-peer.ts'
import { type PeerOptions, type ResolvedPeerOptions, resolvePeerOptions } from '../../host/options/peer-options.ts'
import { clientAccess, OpenedPeer } from '../../host/peer.ts'
import type { PeerHost } from '../../host/peer-host.ts'
import { LocalPeer } from '../../host/running-peer.ts'
import type { SteppedCore } from '../../host/stepped-core.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import type { HealthCause } from '../../model/health-causes.ts'
import type { PeerId } from '../../model/ids.ts'
import type { Random } from '../../model/random.ts'
import { QueueMeter } from '../../model/tree/queue-meter.ts'
import type { Logger } from '../../platform/logger.ts'
import type { PoolSampler } from '../../platform/pool-sampler.ts'
import { attachBusNetwork } from '../../platform/transport/bus-network.ts'
import type { Timeline } from './timeline.ts'
import { virtualBusNetwork } from './virtual-bus-network.ts'
import type { VirtualDisk } from './virtual-disk.ts'
import type { VirtualNetwork } from './virtual-network.ts'
import { type Pace, VirtualProcess } from './virtual-process.ts'

interface VirtualPeerDependencies {
  readonly timeline: Timeline
  readonly network: VirtualNetwork
  readonly disk: VirtualDisk
  readonly random: Random
  readonly pace: Pace
  readonly options: Partial<PeerOptions>
  /** Called at each start. */
  readonly members: () => NonNullable<PeerOptions['members']>
  /** Overrides protocol options that no peer option changes. */
  readonly protocol?: Partial<ProtocolOptions> | undefined
  readonly logger?: Logger | undefined
  readonly observer?: PeerObserver | undefined
}

/** Observes the cores of an ensemble. It must not change anything. */
export interface PeerObserver {
  /** A core starts with this state from its disk. */
  started?(peer: PeerId, initial: CoreInitial): void
  stepped?(peer: PeerId, core: SteppedCore, input: Input, now: Now, effects: readonly Effect[]): void
}

/** For a peer that runs in a thread of the caller's process. The caller ends that thread, by `crash`. */
export interface Embedding {
  readonly thread: VirtualProcess
  readonly network: VirtualNetwork
  /** Ends the wait for an id. */
  readonly signal: AbortSignal
  waiting(cause: HealthCause): void
  compose(host: PeerHost, options: ResolvedPeerOptions): LocalPeer
}

/** Operations do not use the thread pool, so there is no queueing delay. */
const noPool: PoolSampler = { ask: done => done(), loopBusyMs: () => 0, threads: 1 }
const noDns = () => Promise.reject(new ZooKeeperError('TRANSPORT_FAILED', 'a virtual network has no DNS'))
const noUrls = () => Promise.reject(new ZooKeeperError('BAD_OPTIONS', 'a virtual peer needs a Store, and opens no URL'))

export class VirtualPeer {
  /** The number of the machine. With `join` or `bootstrap` and no `id`, the peer's id is `opened.id`. */
  readonly id: PeerId
  /** The next process listens at the address with this number. */
  addressNumber: PeerId
  readonly disk: VirtualDisk
  /** How often the process was started. */
  starts = 0
  /** The options of the last start. */
  options: ResolvedPeerOptions | undefined
  /** Why the last start waited last, before it had its id. */
  waitsFor: HealthCause | undefined
  /** The machine has failed, and answers nothing until the next start. */
  isSilent = false
  readonly #dependencies: VirtualPeerDependencies
  #process: VirtualProcess | undefined
  /** Ends the wait for an id when the process crashes. */
  #starting: AbortController | undefined
  #embedding: Embedding | undefined
  #host: PeerHost | undefined
  #meters = { buses: new BusMeter(), queues: new QueueMeter() }
  #opened: OpenedPeer | undefined

  constructor(id: PeerId, dependencies: VirtualPeerDependencies) {
    this.id = id
    this.addressNumber = id
    this.disk = dependencies.disk
    this.#dependencies = dependencies
  }

  /** Undefined unless the process is alive. */
  get process(): VirtualProcess | undefined {
    return this.#process?.alive ? this.#process : undefined
  }
  /** Undefined unless the peer has opened and is running. */
  get host(): PeerHost | undefined {
    return this.#host?.lifecycle.ended ? undefined : this.#host
  }
  get opened(): OpenedPeer | undefined {
    return this.host === undefined ? undefined : this.#opened
  }

  /**
   * Rejects like Peer.open, or with CLOSED if the peer crashes meanwhile. Time must pass for it to settle.
   * @param more options of this start only
   */
  async start(more: Partial<PeerOptions> = {}, embedding?: Embedding): Promise<OpenedPeer> {
    if (this.#host?.lifecycle.ended) this.crash(false)
    if (this.process !== undefined) throw new ZooKeeperError('BAD_ARGUMENTS', `peer ${this.id} is up already`)
    const { timeline, pace, random, members, logger } = this.#dependencies
    const { network } = embedding ?? this.#dependencies
    const options = { ...this.#dependencies.options, ...more }
    const process = embedding?.thread ?? new VirtualProcess(timeline, pace)
    attachBusNetwork(process.clock, virtualBusNetwork(network, this.addressNumber, process))
    this.#process = process
    this.starts += 1
    this.#embedding = embedding
    this.#starting = new AbortController()
    embedding?.signal.addEventListener('abort', () => this.#starting!.abort())
    const joins = (options.join ?? options.bootstrap ?? options.store) !== undefined && options.id === undefined
    const resolved = resolvePeerOptions({
      // Tests of applications may name zxids and fences, so those of a fixed list begin in epoch 1.
      ...(joins ? { dataDir: 'virtual', signal: this.#starting.signal } : { epochFromClock: false }),
      ...options,
      ...(!joins && { members: members(), id: this.id, storage: this.disk.storage(process) }),
      transport: network.transport(this.addressNumber, process),
      clock: process.clock,
      random,
      ...(logger === undefined ? {} : { logger }),
    })
    this.options = resolved
    this.isSilent = false
    this.waitsFor = undefined
    try {
      const open = (member: ResolvedPeerOptions) => this.#open(member, process)
      const inMemory = options.dataDir === ':memory:'
      const { historyKept, store } = resolved
      const history = { historyKept, keepsHistoryForOthers: store !== undefined }
      const location = async () => this.disk.location(process, inMemory, history)
      const waiting = (cause: HealthCause): void => {
        this.waitsFor = cause
        embedding?.waiting(cause)
      }
      const memberStore = async () => new MemberStore(resolved, noUrls)
      const dependencies = { location, open, lookUp: noDns, memberStore, waiting }
      await (resolved.protocol.reconfigEnabled ? openJoining(resolved, dependencies) : open(resolved))
      return this.#opened!
    } catch (error) {
      if (joins && !process.alive) throw new ZooKeeperError('CLOSED', `peer ${this.id} has crashed`, { cause: error })
      if (process.alive && embedding === undefined) this.crash(false)
      throw error
    }
  }

  async #open(resolved: ResolvedPeerOptions, process: VirtualProcess): Promise<LocalPeer> {
    const { protocol, observer } = this.#dependencies
    const host = await openHost({ ...resolved, poolSampler: noPool }, resolved.storage!, (initial, now) => {
      const core = new PeerCore({ ...initial, options: { ...initial.options, ...protocol } }, now)
      observer?.started?.(this.id, initial)
      return boundToProcess(core, this.id, process, observer)
    })
    if (!process.alive) {
      host.abandon()
      throw new ZooKeeperError('CLOSED', `peer ${this.id} has crashed`)
    }
    const peer = this.#embedding?.compose(host, resolved) ?? new LocalPeer(host, resolved)
    this.options = resolved
    this.#host = host
    void startAutopilot(host, resolved)
    this.#opened = new OpenedPeer(peer, resolved)
    this.#meters = { buses: new BusMeter(), queues: new QueueMeter() }
    clientAccess.get(this.#opened)!.useMeters(this.#meters.buses, this.#meters.queues)
    return peer
  }

  /** The process is alive, but the peer has closed or failed. */
  get ended(): boolean {
    return this.process !== undefined && this.#host?.lifecycle.ended === true
  }

  /** Like `peer.client`, for code outside the process. While the process is paused, requests do not reach it. */
  client<T>(options: ClientOptions<T>): Promise<Client<T>> {
    const { process, host } = this
    const refusal = host?.lifecycle.refusal()
    if (refusal !== undefined) throw refusal
    if (process === undefined || process.paused || host === undefined)
      throw new ZooKeeperError(
        'BAD_ARGUMENTS',
        `peer ${this.id} does not run${process?.paused ? ': it is paused' : ''}`,
      )
    const channel = host.parts.channels.channel({ identities: options?.identities })
    const meters = this.#meters
    const { addClient } = clientAccess.get(this.#opened!)!
    const opening = openClient(gated(channel, process), options, this.#dependencies.random)
    // The caller gets the error.
    opening.then(
      client => {
        Object.assign(internalsOf(client), meters)
        addClient(client)
      },
      () => undefined,
    )
    return opening
  }

  /** @param silently the machine fails too, so the other peers get no reset */
  crash(silently: boolean): void {
    const process = this.process
    if (process === undefined) return
    process.kill()
    this.isSilent = silently
    const { network } = this.#embedding ?? this.#dependencies
    network.crashed(process, silently)
    this.disk.crash()
    this.#starting?.abort()
    // A thread that dies runs no code, so the leases in its shared memory stay valid.
    if (this.#embedding === undefined) this.#host?.abandon()
    this.#host = undefined
    this.#opened = undefined
  }

  /** Closes the peer gracefully, then ends the process. */
  async close(): Promise<void> {
    const process = this.process
    try {
      await this.#opened?.close()
    } finally {
      if (this.#process === process) this.crash(false)
    }
  }
}

/** Holds back requests while the process is paused. Answers need no gate: a paused process sends none. */
function gated(channel: Channel, process: VirtualProcess): Channel {
  return {
    ...channel,
    followSubtree(...feed) {
      let stop = (): void => undefined
      let isWanted = true
      process.enter(() => {
        if (isWanted) stop = channel.followSubtree!(...feed)
      })
      return () => {
        isWanted = false
        process.enter(() => stop())
      }
    },
    attach(options, receiver) {
      const attachment = channel.attach(options, receiver)
      return {
        send: (cxid, request) => process.enter(() => attachment.send(cxid, request)),
        detach: () => attachment.detach(),
        heldUntil: attachment.heldUntil,
        lookUp: request => (process.paused ? undefined : attachment.lookUp?.(request)),
      }
    },
  }
}

/** Stops a core with its process: after a crash in the middle of `openHost`, the host keeps running for a moment. */
function boundToProcess(core: PeerCore, peer: PeerId, process: VirtualProcess, observer?: PeerObserver): SteppedCore {
  return {
    step(input, now) {
      if (!process.alive) return []
      const effects = core.step(input, now)
      observer?.stepped?.(peer, core, input, now, effects)
      return effects
    },
    get status() {
      return core.status
    },
    get commitPoint() {
      return core.commitPoint
    },
    get replica() {
      return core.replica
    },
    get log() {
      return core.log
    },
    get counts() {
      return core.counts
    },
    get leadership() {
      return core.leadership
    },
    get suspects() {
      return core.suspects
    },
    get tieBreakClaim() {
      return core.tieBreakClaim
    },
    heldUntil: (session, now) => core.heldUntil(session, now),
    lookUp: (client, request, now) => core.lookUp(client, request, now),
    watched: () => core.watched(),
    keepHistory: paths => core.keepHistory(paths),
    get acked() {
      return core.acked
    },
    applyForExit: () => core.applyForExit(),
    liveness: now => core.liveness(now),
    get marks() {
      return core.marks
    },
  }
}
