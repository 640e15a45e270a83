/**
 * For tests of applications: a whole ensemble in the test's process. Its members can be killed, paused and cut off.
 * Peers, clients and codecs are those of production.
 *
 * - On virtual time, a test with the same seed always runs the same way. docs/guide/testing.md lists what breaks that.
 * - After `close()` no peer runs, and no timer of the ensemble is left.
 * Errors: BAD_OPTIONS, BAD_ARGUMENTS, OPERATION_TIMEOUT, CLOSED.
 */

import type { Client } from '../client/client.ts'
import { loadChange } from '../client/settings/live-settings.ts'
import { loadSettings } from '../client/settings/settings.ts'
import { loadShared } from '../client/shared/shared.ts'
import { type CallOptions, type ClientOptions, callNames, checkCallOptions } from '../client/values/client-options.ts'
import type { OpenedPeer } from '../host/peer.ts'
import { loadInspection } from '../host/status/inspector.ts'
import { ZooKeeperError } from '../model/errors.ts'
import type { PeerId } from '../model/ids.ts'
import { isObject } from '../platform/option-checks.ts'
import { setImmediate } from '../platform/timers.ts'
import { virtualTimeHint } from '../platform/waits.ts'
import { type EnsembleOptions, type ResolvedEnsembleOptions, resolveEnsembleOptions } from './ensemble-options.ts'
import { type Driver, RealDriver, VirtualDriver } from './virtual/driver.ts'
import { realTimeline, VirtualTime } from './virtual/timeline.ts'
import { VirtualEnsemble } from './virtual/virtual-ensemble.ts'
import type { VirtualPeer } from './virtual/virtual-peer.ts'

const LIMIT_MS = 120_000

/**
 * Opens an ensemble of `size` voters (1 … 7), numbered from 1, in this process. Resolves when every peer serves.
 *
 * - Runs with one seed are equal, and have the same `traceHash`, if the test is deterministic too. It must not use
 *   `Math.random` or real time, nor wait for files or sockets while a call is in flight.
 * - An observable that is awaited without `run` never settles. `node:test` then cancels the tests that follow, and a
 *   script ends with code 13. Time also stops after a virtual hour in which no call got an answer.
 * - A session may expire while its member is paused or cut off. Give it a longer `sessionTimeoutMs`, or give the peers
 *   a shorter tick by `{ peer: { tickMs: 500 } }`.
 * - Ensembles in one process do not see each other, so tests may run side by side.
 *
 * @example
 * await using ensemble = await openEnsemble(3, { seed: 7 })
 * const zk = await ensemble.client(1, { codec: json })
 * await zk.create('/config', { dark: true })
 * ensemble.kill(ensemble.leader()!)
 * await ensemble.until(() => ensemble.leader() !== undefined)
 * @throws BAD_OPTIONS that lists every validation error
 */
export async function openEnsemble(size: number, options: EnsembleOptions = {}): Promise<Ensemble> {
  return startEnsemble(resolveEnsembleOptions(size, options), (world, driver) => new Ensemble(world, driver))
}

/** A clock for code under test, in milliseconds. `schedule` calls back once, and returns a function that cancels it. */
export interface EnsembleClock {
  now(): number
  schedule(afterMs: number, callback: () => void): () => void
}

/** Refuses a timer without a finite delay. Such a timer would never fire, or would stop the clock. */
function checkedClock({ now, schedule }: EnsembleClock): EnsembleClock {
  return {
    now,
    schedule(afterMs, callback) {
      if (!Number.isFinite(afterMs) || typeof callback !== 'function')
        throw new ZooKeeperError('BAD_ARGUMENTS', 'schedule: takes milliseconds and a function')
      return schedule(afterMs, callback)
    },
  }
}

/** An ensemble for tests. Made by `openEnsemble`. */
export class Ensemble implements AsyncDisposable {
  /**
   * The ensemble's time, for the test itself. `now()` returns the ms since the ensemble was made.
   * `schedule(ms, callback)` returns a function that cancels the callback. Code that runs in a member takes `clockOf`.
   * If a callback throws, the pending `advance`, `until` or `run` rejects. Without one, it is an uncaught exception.
   * @example ensemble.clock.schedule(500, () => ensemble.kill(2))
   * @throws BAD_ARGUMENTS from `schedule`, if it does not get milliseconds and a function
   */
  readonly clock: EnsembleClock
  readonly #world: VirtualEnsemble
  readonly #driver: Driver
  #closed = false

  /** @internal Use `openEnsemble`. */
  constructor(world: VirtualEnsemble, driver: Driver) {
    this.#world = world
    this.#driver = driver
    const { timeline } = driver
    this.clock = checkedClock({ now: () => timeline.now(), schedule: (ms, callback) => timeline.after(ms, callback) })
  }

  /**
   * The clock of a member's process, for code under test that runs there. Its timers pause and end with the member.
   *
   * @example const lock = new Lock({ client: await ensemble.client(2), clock: ensemble.clockOf(2) })
   * @throws BAD_ARGUMENTS if the member does not run
   */
  clockOf(id: number): EnsembleClock {
    return checkedClock(this.#up(id).process!.clock)
  }

  /** The running peers by id, each as `Peer.open` returns it. @example ensemble.peers.get(2)?.status.role */
  get peers(): ReadonlyMap<number, OpenedPeer> {
    return new Map(this.#world.running.map(({ id, opened }) => [id, opened!]))
  }

  /**
   * Opens a session on one of the peers, as `peer.client` does.
   *
   * @example await using zk = await ensemble.client(1, { codec: json })
   * @param id of the peer. @default the first one that runs and is not paused
   * @throws BAD_ARGUMENTS if that peer does not run, and what `peer.client` throws
   */
  async client<T = Uint8Array>(id?: number, options: ClientOptions<T> = {}): Promise<Client<T>> {
    this.#requireOpen()
    const any = this.#world.running.find(({ process }) => process?.paused === false)
    const peer = id === undefined ? any : this.#peer(id)
    if (peer === undefined) throw new ZooKeeperError('BAD_ARGUMENTS', 'no peer runs')
    return peer.client(options)
  }

  /**
   * The id of the leader. Undefined unless a majority of the voters is running and can reach it.
   *
   * @example ensemble.kill(ensemble.leader()!)
   */
  leader(): number | undefined {
    let leader: { id: number; epoch: number } | undefined
    for (const { id, opened } of this.#world.running) {
      const { role, serving, epoch } = opened!.status
      if (role === 'leading' && serving && this.#reachesMajority(id) && epoch > (leader?.epoch ?? -1))
        leader = { id, epoch }
    }
    return leader?.id
  }

  #reachesMajority(id: PeerId): boolean {
    const { voters, peers, network } = this.#world
    const works = (each: PeerId): boolean => peers.get(each)!.process?.paused === false
    return works(id) && 2 * voters.filter(each => works(each) && network.joins(id, each)).length > voters.length
  }

  /**
   * Ends a peer's process. Data that it had not yet written may be lost. Its clients get CLOSED, and their sessions
   * expire at the other members, as after a real crash.
   *
   * @example ensemble.kill(2)
   * @throws BAD_ARGUMENTS if the peer does not run
   */
  kill(id: number): void {
    this.#up(id).crash(false)
  }

  /**
   * Starts a killed or closed peer on its existing disk. Resolves when the peer runs. `peer.serving()` resolves
   * when it has rejoined the ensemble.
   *
   * @example const peer = await ensemble.restart(2)
   * @throws BAD_ARGUMENTS if the peer runs
   */
  async restart(id: number): Promise<OpenedPeer> {
    this.#requireOpen()
    return this.run(this.#peer(id).start())
  }

  /**
   * Partitions the network into groups, replacing an earlier partition. A member that is in no group is isolated.
   * Messages between groups wait until `heal()`, or until either side closes the connection.
   *
   * @example ensemble.partition([[1], [2, 3]])
   * @throws BAD_ARGUMENTS for an unknown id, or one that is in two groups
   */
  partition(groups: readonly (readonly number[])[]): void {
    this.#requireOpen()
    if (!Array.isArray(groups) || !groups.every(Array.isArray))
      throw new ZooKeeperError('BAD_ARGUMENTS', 'partition: takes groups of ids, such as [[1], [2, 3]]')
    const sides = new Map<PeerId, number>()
    for (const [side, group] of groups.entries())
      for (const id of group) {
        const peer = this.#peer(id)
        if (sides.has(peer.id)) throw new ZooKeeperError('BAD_ARGUMENTS', `peer ${id} is in two groups`)
        sides.set(peer.id, side)
      }
    this.heal()
    for (const a of this.#world.peers.keys())
      for (const b of this.#world.peers.keys())
        if (a !== b && (sides.get(a) === undefined || sides.get(a) !== sides.get(b))) this.#world.network.block(a, b)
    this.#world.note(`partition ${groups.map(group => group.join()).join(' | ')}`)
  }

  /** Ends a partition. @example ensemble.heal() */
  heal(): void {
    this.#world.network.heal()
  }

  /**
   * Stops a peer's process and its clients, as SIGSTOP does. Messages to it wait.
   *
   * @example ensemble.pause(1)
   * @throws BAD_ARGUMENTS if the peer does not run
   */
  pause(id: number): void {
    this.#up(id).process!.pause()
  }

  /** Lets a paused process continue. @example ensemble.resume(1) */
  resume(id: number): void {
    this.#up(id).process!.resume()
  }

  /**
   * Lets this much time pass. Virtual time passes at once, with all its events. Real time passes by waiting.
   *
   * @example await ensemble.advance(10_000)
   * @param ms milliseconds, 0 or more
   */
  async advance(ms: number): Promise<void> {
    this.#requireOpen()
    if (!(ms >= 0 && Number.isFinite(ms))) throw new ZooKeeperError('BAD_ARGUMENTS', 'advance: takes milliseconds')
    await this.#driver.wait(ms)
  }

  /**
   * Lets time pass until the condition holds. The condition is checked after every event, with a real clock every 5 ms.
   * It must have no side effects.
   *
   * @example await ensemble.until(() => ensemble.leader() !== undefined)
   * @param limit ms of the ensemble's time, or `{ signal, timeout }`. @default 120_000
   * @throws OPERATION_TIMEOUT if it does not hold by then, ABORTED, and what the condition throws
   */
  async until(condition: () => boolean, limit?: number | CallOptions): Promise<void> {
    this.#requireOpen()
    if (typeof condition !== 'function')
      throw new ZooKeeperError('BAD_ARGUMENTS', 'until: takes a function that answers true or false')
    const check = (): boolean => {
      const held: unknown = condition()
      if (typeof held === 'boolean') return held
      throw new ZooKeeperError('BAD_ARGUMENTS', 'until: the condition must answer true or false at once')
    }
    const { limitMs, signal } = limitsOf(limit)
    if (await this.#driver.wait(limitMs, unlessAborted(signal, check))) return
    throw new ZooKeeperError(
      'OPERATION_TIMEOUT',
      `the condition does not hold after ${limitMs} ms: ${condition}${virtualTimeHint(this.#driver)}`,
    )
  }

  /**
   * Lets time pass until a promise has settled, and returns its result. Use it for observables. Calls of clients,
   * `serving()` and `close()` do not need it.
   *
   * @example const state = await ensemble.run(firstValueFrom(zk.data$('/config')))
   * @param work a promise, or a function that makes one
   * @param limit ms of the ensemble's time, or `{ signal, timeout }`. @default 120_000
   * @throws OPERATION_TIMEOUT if it has not settled by then, ABORTED
   */
  async run<R>(work: Promise<R> | (() => Promise<R>), limit?: number | CallOptions): Promise<R> {
    const promise: unknown = typeof work === 'function' ? work() : work
    if (!isPromise<R>(promise))
      throw new ZooKeeperError('BAD_ARGUMENTS', 'run: takes a promise, or a function that makes one')
    let settled = false
    const over = (): void => {
      settled = true
    }
    promise.then(over, over)
    const { limitMs, signal } = limitsOf(limit)
    const isSettled = unlessAborted(signal, () => settled)
    if (!(await this.#driver.wait(limitMs, isSettled)))
      throw new ZooKeeperError('OPERATION_TIMEOUT', `not settled after ${limitMs} ms${virtualTimeHint(this.#driver)}`)
    return promise
  }

  /** A hash of everything that happened on virtual time. Identical runs have the same hash. */
  get traceHash(): string {
    return this.#world.traceHash
  }

  /** Ends every process. Idempotent. @example await ensemble.close() */
  async close(): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    for (const peer of this.#world.peers.values()) peer.crash(false)
    this.#driver.close()
    // Wait until the clients have been notified.
    await new Promise<void>(resolve => void setImmediate(resolve))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #peer(id: number): VirtualPeer {
    const peer = this.#world.peers.get(id as PeerId)
    if (peer !== undefined) return peer
    const last = this.#world.peers.size
    throw new ZooKeeperError('BAD_ARGUMENTS', `there is no peer ${id}: ids are numbers from 1 to ${last}`)
  }

  #up(id: number): VirtualPeer {
    this.#requireOpen()
    const peer = this.#peer(id)
    if (peer.process === undefined) throw new ZooKeeperError('BAD_ARGUMENTS', `peer ${id} does not run`)
    return peer
  }

  #requireOpen(): void {
    if (this.#closed) throw new ZooKeeperError('CLOSED', 'this ensemble is closed')
  }
}

function limitsOf(limit: number | CallOptions = LIMIT_MS): { limitMs: number; signal?: AbortSignal | undefined } {
  if (!isObject(limit)) return { limitMs: limit }
  checkCallOptions(limit, callNames)
  return { limitMs: limit.timeout ?? LIMIT_MS, signal: limit.signal }
}

/** The same condition, which throws ABORTED once the signal has aborted. */
function unlessAborted(signal: AbortSignal | undefined, condition: () => boolean): () => boolean {
  return () => {
    if (signal?.aborted) throw new ZooKeeperError('ABORTED', 'aborted by its signal', { cause: signal.reason })
    return condition()
  }
}

function isPromise<R>(value: unknown): value is Promise<R> {
  return typeof (value as Promise<R> | undefined)?.then === 'function'
}

/** Builds an ensemble and starts its peers. Resolves when every peer serves. If that fails, the ensemble is closed. */
export async function startEnsemble<E extends Ensemble>(
  { size, clock, seed, observers, networkMs, diskMs, peer, logger }: ResolvedEnsembleOptions,
  make: (world: VirtualEnsemble, driver: Driver) => E,
): Promise<E> {
  // Loading a file takes real time, so a later `settings()` would take a different virtual time in each run.
  await Promise.all([loadSettings(), loadChange(), loadShared(), loadInspection()])
  const driver = clock === 'virtual' ? new VirtualDriver(new VirtualTime()) : new RealDriver(realTimeline())
  const world = new VirtualEnsemble({
    timeline: driver.timeline,
    seed,
    voters: size,
    observers,
    networkMs,
    diskMs,
    peer,
    pace: () => ({ waiting: driver.waiting }),
    ...(logger === undefined ? {} : { logger: (id: PeerId) => logger(id) }),
  })
  const ensemble = make(world, driver)
  try {
    await ensemble.run(Promise.all([...world.peers.values()].map(each => each.start())))
    await ensemble.until(() => world.running.every(({ opened }) => opened!.status.serving))
  } catch (error) {
    await ensemble.close()
    throw error
  }
  return ensemble
}
