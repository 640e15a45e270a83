/**
 * The instances of a bus, and one link with each of them. The protocols on top decide what the frames mean.
 * - The ensemble decides who is there. A link ends when its connection does, or its instance has left the group.
 * - A silent link counts as missing, but stays until another replaces it. So a frozen instance loses nothing.
 * - Either side may dial, so it is enough that one of two instances can reach the other.
 * - A link has ended before the next one with that instance begins.
 */

import { Observable, Subscription, switchMap } from 'rxjs'
import { type BusMeter, type BusReport, busMeterOf } from '../../client/session/bus-meter.ts'
import { type ClientInternals, internalsOf } from '../../client/session/client-internals.ts'
import { reasonIn, ZooKeeperError } from '../../model/errors.ts'
import { causeFields } from '../../model/health-causes.ts'
import { CONNECT_MS } from '../../model/timing.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { isShortage, SHORTAGE_RETRY_MS } from '../../platform/descriptors.ts'
import { LoadError } from '../../platform/loading/load-failures.ts'
import {
  type BusEndpoint,
  type BusInstance,
  type BusNetwork,
  type BusPlace,
  busNetworkOf,
  ID_LENGTH,
} from '../../platform/transport/bus-network.ts'
import type { Connection } from '../../platform/transport/transport.ts'
import { awaitAtMost, backOff, onLimits, pause, scheduleCheck, waitFor, within } from '../../platform/waits.ts'
import { Group, type Membership } from '../groups/group.ts'
import { type ScopeOptions, stateWhere } from '../lease/scope.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { BusKey } from './bus-key.ts'
import { instancesPath, type Listing, listings$, memberName, randomHex } from './bus-znodes.ts'
import { answersPing, decodeFrame, encodeFrame, type Frame, Type } from './frames.ts'
import { HeldFrames } from './held-frames.ts'
import { Link, Loopback } from './link.ts'
import { TimeSlices } from './time-slices.ts'

/** A user of the links. None of its methods may throw. */
export interface Protocol {
  /** Gets the frames of all protocols. @param isLate the wait for the position of the sender has timed out */
  frame(link: Link, frame: Frame, isLate: boolean): void
  linked?(link: Link): void
  /** Whether `opened` need not wait for more frames of this link. */
  isReady?(link: Link): boolean
  /** @param saidBye all frames of the other side have arrived, and it handles no further ones */
  unlinked?(link: Link, saidBye: boolean): void
  drained?(link: Link): void
  /** An instance is or was there without a link that works. */
  missed?(): void
  /** The links still work. The mesh waits for at most GRACE_MS. */
  closing?(): Promise<unknown>
  /** The last call, and the last chance to send. */
  ended?(error: ZooKeeperError): void
}

export interface MeshOptions extends BusPlace {
  /** The data of its member, for operators. */
  readonly name?: string | undefined
  readonly acl?: Acl | undefined
  readonly listen?: boolean | undefined
}

/** Another member of the group. */
interface Instance {
  readonly address: string | undefined
  /** Aborts when it is linked or has left. */
  connecting?: AbortController | undefined
  saidBye?: boolean
  /** Why it has had no link that works for MISSED_MS. */
  unreachable?: string | undefined
}

/** How long an instance waits for the others when it opens and closes, and they for its last frames. */
const GRACE_MS = 1000
/** An opening instance waits in steps, so that its own stall uses up only one of them. */
const GRACE_STEPS = 10
/** The instance with the larger id dials first. The other one begins this much later. */
const SECOND_DIAL_MS = 500
const [REDIAL_FIRST_MS, REDIAL_LONGEST_MS] = [25, 2000]
/** An instance without a link is reported at this interval. */
const MISSED_MS = 5000
const CHECK_MS = 1000
const SILENT_CHECKS = MISSED_MS / CHECK_MS
/** How long a closing instance waits for others that are still reading. */
const FLUSH_MS = 10_000

export class Mesh {
  /** Of this instance. It outlives sessions. */
  readonly id: string
  readonly path: string
  /**
   * Resolves when this instance is a member, and is linked with all others or has waited GRACE_MS without progress.
   * If the mesh ends before that, it rejects with the reason.
   */
  readonly opened: Promise<void>
  readonly meter: BusMeter
  readonly #zk: AnyClient
  readonly #internals: ClientInternals
  readonly #protocols: Protocol[] = []
  readonly #instances = new Map<string, Instance>()
  readonly #links = new Map<string, Link>()
  /** The ids of instances whose BYE came while no listing had them. This client's peer may lag behind theirs. */
  readonly #unlistedByes = new Set<string>()
  readonly #ending = new AbortController()
  readonly #subscriptions = new Subscription()
  readonly #slices: TimeSlices
  readonly #held: HeldFrames
  #network!: BusNetwork
  #endpoint: BusEndpoint | undefined
  #membership: Membership<unknown> | undefined
  #connections = 0
  /** Gets the link if that has told a subject. */
  #onProgress: ((telling?: Link) => void) | undefined
  #cancelCheck: (() => void) | undefined
  #closed: Promise<void> | undefined

  /** Joins in the background. Call `use` in the same turn. */
  constructor(zk: AnyClient, path: string, options: MeshOptions = {}) {
    this.#zk = zk
    this.#internals = internalsOf(zk)
    this.path = path
    this.meter = busMeterOf(this.#internals)
    this.meter.open.add(this)
    this.id = randomHex(this.#internals.random, ID_LENGTH)
    this.#slices = new TimeSlices(this.#internals.clock, this.afterLoop, (link, bytes) => this.#arrive(link, bytes))
    this.#held = new HeldFrames({
      positions: this.#internals.positions,
      handle: (link, bytes, isLate) => this.#receive(link, bytes, isLate),
      admits: bytes => this.#slices.admits(bytes),
      afterLoop: this.afterLoop,
    })
    this.opened = this.#open(options).catch(error => {
      // A step that the end of the mesh cuts short says only ABORTED.
      this.signal.throwIfAborted()
      throw error
    })
    this.opened.catch(this.#fail)
  }

  /** By id, with that of this instance. */
  get links(): ReadonlyMap<string, Link> {
    return this.#links
  }

  /** Aborts when the mesh has ended, with the reason. */
  get signal(): AbortSignal {
    return this.#ending.signal
  }

  use(protocol: Protocol): void {
    this.#protocols.push(protocol)
  }

  /** Only after the first link. */
  readonly afterLoop = (callback: () => void): void => this.#network.afterLoop(callback)

  report(): BusReport {
    const links = [...this.#links.values()]
    return {
      path: this.path,
      linked: links.filter(({ isOwn, quietChecks }) => !isOwn && quietChecks < SILENT_CHECKS).length,
      unreachable: [...this.#instances.values()].flatMap(({ unreachable }) => unreachable ?? []),
      queuedBytes: links.reduce((sum, { queuedBytes }) => sum + queuedBytes, 0),
    }
  }

  /** Resolves when the instances that are behind have caught up or stalled, or after FLUSH_MS. */
  flush(): Promise<unknown> {
    const behind = [...this.#links.values()].filter(({ isBehind }) => isBehind)
    return awaitAtMost(this.#internals.clock, { ms: FLUSH_MS }, Promise.all(behind.map(link => link.caughtUp())))
  }

  /** Resolves when the connections are closed and the member has left. Never rejects. */
  close(reason = new ZooKeeperError('CLOSED', `the bus ${this.path} is closed`, { path: this.path })): Promise<void> {
    this.#closed ??= this.#close(reason)
    return this.#closed
  }

  readonly #fail = (error: unknown): void => void this.close(error as ZooKeeperError)

  async #open(options: MeshOptions): Promise<void> {
    const [zk, { path, id, signal }, { acl, listen = true }] = [this.#zk, this, options]
    await this.#internals.nextSession({ signal })
    const untilEnd = { error: this.#fail, complete: () => void this.close() }
    // The client reports its closing before it ends its session, so the others get BYE in time.
    const end$ = new Observable<ZooKeeperError>(ends => this.#internals.session?.onEnd(error => ends.next(error)))
    const ends = zk.session$.pipe(switchMap(() => end$))
    this.#subscriptions.add(ends.subscribe(({ code }) => code === 'CLOSED' && this.close()))
    const busKey = new BusKey(zk, path, acl, signal)
    await busKey.check()
    const keys = busKey.value$
    const key = (await stateWhere(keys, () => true, signal))!
    const accept = listen ? (connection: Connection) => this.#handshake(connection) : undefined
    const endpoint = await this.#openEndpoint({ id, key, accept }, options)
    this.#endpoint = endpoint
    signal.throwIfAborted()
    this.#subscriptions.add(keys.subscribe({ next: next => endpoint.replaceKey(next), ...untilEnd }))
    this.#handshake(new Loopback(this.afterLoop))
    const name = memberName(id, endpoint.address)
    const background: ScopeOptions = { signal, background: true }
    this.#membership = await new Group(zk, instancesPath(path), { acl }).join({ name, data: options.name }, background)
    signal.throwIfAborted()
    this.#subscriptions.add(this.#membership.present$.subscribe({ error: this.#fail }))
    const listings = listings$(zk, path, name)
    this.#subscriptions.add(listings.subscribe({ next: listing => this.#list(listing), ...untilEnd }))
    await stateWhere(listings, () => true, signal)
    const earlier = [id, ...this.#instances.keys()]
    while (await this.#awaitReady(earlier));
  }

  /** Waits for free file descriptors, because a limiter or an adapter opens its bus only once. */
  async #openEndpoint(instance: BusInstance, options: MeshOptions): Promise<BusEndpoint> {
    const { clock } = this.#internals
    for (let attempt = 0; ; attempt++) {
      try {
        this.#network = busNetworkOf(clock) ?? (await import('./tcp-network.ts')).tcpNetwork(this.#zk, options)
        return await this.#network.open(instance)
      } catch (error) {
        if (!isShortage(error) || error instanceof LoadError) throw error
        if (attempt === 0) this.#internals.warn(`the bus ${this.path} waits for free file descriptors`, { error })
      }
      await pause(clock, SHORTAGE_RETRY_MS, this.signal)
      this.signal.throwIfAborted()
    }
  }

  /**
   * Waits for about GRACE_MS. Resolves with true if an instance is still telling its subjects then: a message before
   * the last of them would be a gap in all the rest. An instance that joins later waits for this one.
   */
  #awaitReady(earlier: readonly string[]): Promise<boolean> {
    const { signal } = this
    let isTelling = false
    const isReady = (id: string): boolean => {
      const link = this.#links.get(id)
      if (link !== undefined) return this.#protocols.every(protocol => protocol.isReady?.(link) ?? true)
      return id !== this.id && (this.#instances.get(id)?.saidBye ?? !this.#instances.has(id))
    }
    const { clock } = this.#internals
    const atAbort = (): never => {
      throw signal.reason
    }
    return waitFor<boolean>(clock, { signal }, atAbort, resolve => {
      let cancel: () => void
      const wait = (steps: number): void => {
        cancel = clock.schedule(GRACE_MS / GRACE_STEPS, () => (steps > 1 ? wait(steps - 1) : resolve(isTelling)))
      }
      wait(GRACE_STEPS)
      this.#onProgress = telling => {
        isTelling ||= telling !== undefined && !isReady(telling.id)
        if (earlier.every(isReady)) resolve(false)
      }
      this.#onProgress()
      return () => {
        cancel()
        this.#onProgress = undefined
      }
    })
  }

  async #close(reason: ZooKeeperError): Promise<void> {
    await awaitAtMost(
      this.#internals.clock,
      { ms: GRACE_MS },
      Promise.allSettled(this.#protocols.map(protocol => protocol.closing?.())),
    )
    // Without a session, the others end their links after GRACE_MS, and the client's calls must fail at once.
    if (this.#internals.session !== undefined) await this.flush()
    this.#cancelCheck?.()
    this.meter.open.delete(this)
    this.#ending.abort(reason)
    this.#held.end()
    this.#subscriptions.unsubscribe()
    for (const { connecting } of this.#instances.values()) connecting?.abort()
    for (const protocol of this.#protocols) protocol.ended?.(reason)
    for (const link of this.#links.values()) {
      link.send(encodeFrame(Type.BYE))
      link.flush()
      link.end()
    }
    this.#links.clear()
    await this.opened.catch(() => undefined)
    await this.#endpoint?.close()
    // If the delete fails, the znode goes with the session.
    await this.#membership?.leave().catch(() => undefined)
  }

  #list({ addresses, skipsSome }: Listing): void {
    let missesSome = skipsSome
    for (const [id, { connecting, saidBye }] of this.#instances) {
      if (addresses.has(id)) continue
      this.#instances.delete(id)
      connecting?.abort()
      const link = this.#links.get(id)
      if (link === undefined) missesSome ||= !saidBye
      else void pause(this.#internals.clock, GRACE_MS, this.signal).then(() => this.#dismiss(link))
    }
    for (const [id, address] of addresses) {
      if (id === this.id || this.#instances.has(id)) continue
      const saidBye = this.#unlistedByes.delete(id)
      this.#instances.set(id, { address, saidBye })
      if (!saidBye && !this.#links.has(id)) this.#connect(id, 0)
    }
    if (missesSome) this.#missed()
    this.#onProgress?.()
  }

  /** Ends the link with an instance that has left the group, unless it is back with a new session. */
  #dismiss(link: Link): void {
    if (!this.#instances.has(link.id) && this.#links.get(link.id) === link) link.connection.destroy()
  }

  #missed(): void {
    for (const protocol of this.#protocols) protocol.missed?.()
  }

  #checkLater(): void {
    this.#cancelCheck ??= scheduleCheck(this.#internals.clock, CHECK_MS, () => {
      this.#cancelCheck = undefined
      for (const link of this.#links.values()) {
        if (link.isOwn) continue
        this.#checkLater()
        link.check()
        if (link.quietChecks >= SILENT_CHECKS) this.#connect(link.id, 0, 0)
      }
    })
  }

  #heard(link: Link): void {
    if (link.quietChecks >= SILENT_CHECKS && this.#links.get(link.id) === link) this.#reached(link.id)
    link.heard()
  }

  #reached(id: string): void {
    const instance = this.#instances.get(id)
    if (instance === undefined) return
    instance.connecting?.abort()
    instance.connecting = instance.unreachable = undefined
  }

  /** Dials a member until it is linked or has left. */
  #connect(id: string, afterMs: number, firstReportMs = MISSED_MS): void {
    const instance = this.#instances.get(id)
    if (instance === undefined || instance.connecting !== undefined) return
    instance.connecting = new AbortController()
    const [{ clock, warn }, { address }, { signal }] = [this.#internals, instance, instance.connecting]
    const endpoint = this.#endpoint!
    let why = address === undefined ? 'it does not listen' : `${address} does not answer`
    const dial = async (to: string): Promise<void> => {
      await pause(clock, id > this.id && endpoint.address !== undefined ? SECOND_DIAL_MS : afterMs, signal)
      for (let attempt = 0; !signal.aborted; attempt++) {
        try {
          const connection = await within(clock, CONNECT_MS, signal, limit => endpoint.dial(id, to, limit))
          if (signal.aborted) return connection.destroy()
          await new Promise<void>(resolve => this.#handshake(connection, resolve))
        } catch (error) {
          why = reasonIn(error)
        }
        await pause(clock, backOff(attempt, REDIAL_FIRST_MS, REDIAL_LONGEST_MS), signal)
      }
    }
    const report = async (): Promise<void> => {
      for (let isFirst = true; ; isFirst = false) {
        await pause(clock, isFirst ? firstReportMs : MISSED_MS, signal)
        if (signal.aborted) return
        const fields = { address, ...causeFields('bus-unreachable') }
        instance.unreachable = `${id}: ${why}`
        if (isFirst) warn(`the bus ${this.path} has no link with the instance ${id}: ${why}`, fields)
        this.#missed()
      }
    }
    if (address !== undefined) void dial(address)
    void report()
  }

  /** Both sides begin with HELLO, and make the connection a link when they have that of the other side. */
  #handshake(connection: Connection, closed?: () => void): void {
    if (this.signal.aborted) return void connection.destroy()
    const number = ++this.#connections
    const cancel = onLimits(this.#internals.clock, { ms: CONNECT_MS, signal: this.signal }, () => {
      cancel()
      connection.destroy()
      closed?.()
    })
    let link: Link | undefined
    const isCurrent = (): boolean => link !== undefined && this.#links.get(link.id) === link
    connection.start({
      frame: bytes => {
        if (link !== undefined) return this.#slices.take(link, bytes)
        const frame = decodeFrame(bytes)
        if (frame?.type !== Type.HELLO || this.signal.aborted) return connection.destroy()
        cancel()
        link = new Link(
          frame.name,
          connection,
          frame.name < this.id ? frame.number : number,
          () => this.#internals.positions.own,
        )
        this.#held.inOrder(link.id, () => this.#link(link!))
      },
      receiving: () => isCurrent() && this.#heard(link!),
      drained: () => {
        if (!isCurrent()) return
        link!.refill()
        if (!link!.isCongested) for (const protocol of this.#protocols) protocol.drained?.(link!)
      },
      closed: () => {
        cancel()
        closed?.()
        if (link !== undefined) this.#held.inOrder(link.id, () => isCurrent() && this.#broke(link!))
      },
    })
    connection.send([encodeFrame(Type.HELLO, number, this.id)])
  }

  #broke(link: Link): void {
    this.#unlink(link, false)
    if (link.isOwn) this.#handshake(new Loopback(this.afterLoop))
    else if (this.#instances.has(link.id)) this.#connect(link.id, REDIAL_FIRST_MS)
    else this.#missed()
  }

  #link(link: Link): void {
    const former = this.#links.get(link.id)
    if (former !== undefined && former.rank > link.rank) return link.connection.destroy()
    if (former !== undefined) this.#unlink(former, false)
    this.#reached(link.id)
    if (!link.isOwn) this.#checkLater()
    this.#links.set(link.id, link)
    for (const protocol of this.#protocols) protocol.linked?.(link)
    this.#onProgress?.()
  }

  #unlink(link: Link, saidBye: boolean): void {
    this.#links.delete(link.id)
    link.end()
    link.connection.destroy()
    const instance = this.#instances.get(link.id)
    if (instance !== undefined) instance.saidBye = saidBye
    else if (saidBye) this.#rememberBye(link.id)
    for (const protocol of this.#protocols) protocol.unlinked?.(link, saidBye)
  }

  #rememberBye(id: string): void {
    this.#unlistedByes.add(id)
    void pause(this.#internals.clock, MISSED_MS, this.signal).then(() => this.#unlistedByes.delete(id))
  }

  #arrive(link: Link, bytes: Uint8Array): void {
    this.#heard(link)
    this.#held.take(link, bytes)
  }

  /** A frame that has waited for its turn may outlive its link. */
  #receive(link: Link, bytes: Uint8Array, isLate: boolean): void {
    if (this.#links.get(link.id) !== link) return
    const frame = decodeFrame(bytes)
    if (frame === undefined) return link.connection.destroy()
    if (answersPing(frame)) link.pingAnswered()
    if (frame.type === Type.BYE) this.#unlink(link, true)
    else for (const protocol of this.#protocols) protocol.frame(link, frame, isLate)
    this.#onProgress?.(frame.type === Type.SUBSCRIBE ? link : undefined)
  }
}
