/**
 * Runs the core: drain the inbox → step each input → perform its effects, in order → flush what gathered.
 *
 * - `step` is never re-entered. All effects of a step are performed before the next input.
 * - The core does nothing after `stop`.
 * - An error thrown inside a turn is a bug: the peer fails (INTERNAL).
 * - A long turn is cut (turns.ts), so that I/O and timers go on.
 */
import type { Input } from '../core/input.js'
import type { ErrorCode } from '../model/errors.js'
import { causeFields, failure } from '../model/health-causes.js'
import { sameZxid, ZERO } from '../model/zxid.js'
import { guardLogger, type Logger } from '../platform/logger.js'
import type { SnapshotHeader, Storage, StorageSizes } from '../storage/storage.js'
import { Inbox } from './inbox.js'
import { Lifecycle } from './lifecycle.js'
import type { RecoveredPeer } from './log/recovery.js'
import { WholeState } from './log/whole-state.js'
import type { ResolvedPeerOptions } from './options/peer-options.js'
import { PeerParts } from './peer-parts.js'
import type { AutopilotReport } from './status/autopilot-report.js'
import { inspect } from './status/inspector.js'
import { reportUpgrade } from './status/upgrade-report.js'
import type { SteppedCore } from './stepped-core.js'
import { Stepper } from './stepper.js'
import { Turns } from './turns.js'

/** A part that ends when the peer begins to close: a listening port for clients, or autopilot. */
export interface Endpoint {
  open(): Promise<void>
  /** Resolves when nothing is left of it. */
  close(): Promise<void>
}

/** The part of `closeTimeoutMs` for which a closing peer stays for others in need. The rest is for the handover. */
const STAYS_FOR = 0.8
/** The part of that time for which its own clients may end their sessions. */
const CLIENTS_END_FOR = 0.25

export class PeerHost {
  readonly core: SteppedCore
  readonly parts: PeerParts
  readonly logger: Logger
  /** Set when the user's logger threw: part of health(). */
  loggerFailure: unknown
  /** Set by autopilot, which then calls `publish`. */
  autopilot: AutopilotReport | undefined
  /** The damage that was found at the start. It may be repaired by now. */
  readonly damage: string | undefined
  readonly #options: ResolvedPeerOptions
  readonly #storage: Storage
  readonly #inbox = new Inbox()
  readonly #lifecycle = new Lifecycle()
  readonly #changeListeners = new Set<() => void>()
  readonly #endpoints: Endpoint[] = []
  readonly #turns: Turns
  readonly #stepper: Stepper
  #changed = false
  #coreStopped: (() => void) | undefined
  #stopped = false
  #teardown: Promise<void> = Promise.resolve()
  #closing: Promise<void> | undefined

  constructor(options: ResolvedPeerOptions, storage: Storage, recovered: RecoveredPeer, core: SteppedCore) {
    this.core = core
    this.#options = options
    this.damage = recovered.damage?.reason
    this.#storage = storage
    this.#turns = new Turns(options.clock, () => this.#turn())
    this.logger = guardLogger(options.logger, { peer: options.id }, error => {
      this.loggerFailure = error
    })
    this.parts = new PeerParts({
      options,
      storage,
      recovered,
      logger: this.logger,
      replica: () => core.replica,
      upgrade: () => reportUpgrade(options.id, core.status, this.parts.links.state),
      inspect: question => inspect(this, options, question),
      loggedHistory: () => core.log,
      heldUntil: session => core.heldUntil(session, options.clock.now()),
      lookUp: (client, request) => {
        const now = options.clock.now()
        if (this.#stopped || !this.#turns.mayLookUp() || this.parts.stalls.isKnownUntold) return undefined
        const found = core.lookUp(client, request, now)
        if (found !== undefined) this.parts.meters?.requests.answeredAtOnce(request.kind)
        return found
      },
      push: input => this.push(input),
      offer: input => {
        const taken = !this.#stopped && this.#inbox.offer(input)
        if (taken) this.#turns.schedule()
        if (input.kind === 'request') this.parts.meters?.requests.offered(input, taken)
        return taken
      },
      changed: () => this.publish(),
      statusChanged: () => {
        this.#changed = true
      },
      stop: error => {
        if (error !== undefined) this.#fail(error.code, error.message)
        else this.#stop()
      },
    })
    const stalled = (): void => {
      this.#changed = true
    }
    this.#stepper = new Stepper({ core, inbox: this.#inbox, parts: this.parts, clock: options.clock, stalled })
  }

  get lifecycle(): Pick<Lifecycle, 'state' | 'error' | 'ended' | 'refusal'> {
    return this.#lifecycle
  }

  /** Listens, dials and starts the core. Rejects with PORT_IN_USE or TRANSPORT_FAILED after releasing everything. */
  async start(): Promise<void> {
    try {
      await this.parts.space.start()
      await this.parts.links.start()
    } catch (error) {
      this.#stop()
      await this.#teardown
      throw error
    }
    this.#lifecycle.enter('running')
    this.parts.audit.started()
    this.push({ kind: 'tick' })
  }

  /** Opens an endpoint for as long as the peer runs. If that fails, closes the peer and rejects. */
  async openEndpoint(endpoint: Endpoint): Promise<void> {
    this.#endpoints.push(endpoint)
    try {
      await endpoint.open()
    } catch (error) {
      // A peer that fails closes its endpoints, including one that is about to open.
      if (this.#stopped) return
      await this.close()
      throw error
    }
    // The peer has failed meanwhile and closed its endpoints, perhaps before this one was open.
    if (this.#stopped) await endpoint.close()
  }

  /** The bytes that the store has on its disk; 0 without a disk. */
  async storageSizes(): Promise<StorageSizes> {
    return (await this.#storage.sizes?.()) ?? { tree: 0, log: 0 }
  }

  /** Zxid and time of the last checkpoint. Undefined if there has been none. */
  async lastCheckpoint(): Promise<Pick<SnapshotHeader, 'zxid' | 'time'> | undefined> {
    const checkpoint = await this.#storage.readSnapshot()
    const { zxid, time } = checkpoint
    await checkpoint.close()
    return sameZxid(zxid, ZERO) ? undefined : { zxid, time }
  }

  /** The whole state of this replica, of now or a little later. The caller closes it. */
  async wholeState(): Promise<WholeState> {
    await this.parts.checkpointer.take()
    return new WholeState(await this.#storage.readSnapshot())
  }

  push(input: Input): void {
    if (this.#stopped) return
    this.#inbox.push(input)
    this.#turns.schedule()
  }

  /** Calls `listener` in its own microtask after a change of what status shows. Returns a function that stops this. */
  onChange(listener: () => void): () => void {
    this.#changeListeners.add(listener)
    return () => this.#changeListeners.delete(listener)
  }

  /**
   * Closes gracefully, or at once after closeTimeoutMs. Resolves when nothing is left. Returns the same promise every
   * time.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  /**
   * Ends the peer as if its process had ended here, without a farewell to the ensemble. For simulations, which cut off
   * network and disk first.
   */
  abandon(): void {
    this.#stop()
  }

  async #close(): Promise<void> {
    if (this.#lifecycle.state === 'running') {
      const stopped = new Promise<void>(resolve => {
        this.#coreStopped = resolve
      })
      this.#lifecycle.enter('closing')
      this.parts.audit.stopped('OK')
      // The clients of the endpoints find another peer while this one drains.
      for (const endpoint of this.#endpoints) endpoint.close().catch(() => {})
      this.publish()
      const cancel = this.#options.clock.schedule(this.#options.closeTimeoutMs, () => {
        const { closeTimeoutMs } = this.#options
        const late = `the peer did not stop within ${closeTimeoutMs} ms (closeTimeoutMs); stopping now`
        this.logger.warn(`${late}. Followers may miss its last proposals`)
        this.#stop()
      })
      const stayMs = this.#options.closeTimeoutMs * STAYS_FOR
      const waitedMs = await this.parts.channels.endSessions(stayMs * CLIENTS_END_FOR)
      this.push({ kind: 'close', stayMs: stayMs - waitedMs })
      await stopped
      cancel()
    }
    this.#stop()
    await this.#teardown
  }

  #turn(): void {
    if (this.#stopped) return
    try {
      if (this.#stepper.stepAll()) this.#turns.continueAfterLoop()
      if (this.#stopped) return
      this.parts.log.flush()
      this.parts.feeds.tell()
      this.parts.links.setPaused(this.#inbox.congested || this.parts.log.congested)
    } catch (error) {
      this.#fail('INTERNAL', error instanceof Error ? error.message : String(error), error)
      return
    }
    if (this.#changed) this.publish()
  }

  publish(): void {
    this.#changed = false
    for (const listener of this.#changeListeners) queueMicrotask(listener)
  }

  #fail(code: ErrorCode, message: string, cause?: unknown): void {
    if (this.#stopped) return
    this.#lifecycle.fail(code, message, cause)
    this.parts.audit.stopped(code)
    const fields = { ...causeFields(failure({ code, message }).code), code, message }
    this.logger.error('this peer has failed, and stops', cause === undefined ? fields : { ...fields, cause })
    this.#stop()
  }

  /** Ends the peer for good: takes no further input, detaches the clients and releases everything. */
  #stop(): void {
    if (this.#stopped) return
    this.#stopped = true
    this.#stepper.stop()
    this.parts.alarm.cancel()
    this.#inbox.clear()
    this.#teardown = this.#letGo()
    // close() rejects with this error. If the peer stops by itself, only the log has it.
    this.#teardown.catch((error: unknown) => this.logger.error('this peer could not be closed cleanly', { error }))
    this.#coreStopped?.()
    this.parts.channels.close('CLOSED')
    this.parts.spans.close(this.#options.clock.now())
    this.publish()
  }

  async #letGo(): Promise<void> {
    this.parts.snapshots.close()
    const results = await Promise.allSettled([
      ...this.#endpoints.map(endpoint => endpoint.close()),
      this.parts.space.stop(),
      this.parts.history.close(),
      this.parts.feeds.close(),
      this.parts.log.stop(),
      this.parts.checkpointer.stop(),
      this.parts.links.close(),
    ])
    results.push(...(await Promise.allSettled([this.#storage.close()])))
    // Lets the clients and listeners be told first: close() resolves last.
    await new Promise<void>(resolve => this.#options.clock.afterLoop(resolve))
    if (this.#lifecycle.state === 'running') this.#lifecycle.enter('closing')
    if (!this.#lifecycle.ended) this.#lifecycle.enter('closed')
    this.publish()
    this.#changeListeners.clear()
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }
}
