/**
 * Detects stalls of this process: the application blocked the event loop, or the process was suspended.
 *
 * - The core gets the stall as an input before all inputs that were queued during it (C20).
 * - A warning is repeated after WARN_EVERY_MS, or for a stall twice as long as the last one logged.
 * - If the event loop was idle during a stall, the cause was external: the process was frozen.
 */
import type { Input } from '../../core/input.ts'
import { stallMsMin } from '../../core/pipeline/confirmation.ts'
import type { ProtocolOptions } from '../../core/protocol-options.ts'
import { causeFields, type HealthCause, warningCause } from '../../model/health-causes.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import type { PoolSampler } from '../../platform/pool-sampler.ts'
import type { Stall } from '../../platform/suspend-aware-clock.ts'

/** The stalls of this process. Stalls shorter than a quarter of `tickMs` or than 100 ms do not count. */
export interface StallTimes {
  /** The longest of the last minute, in milliseconds; 0 when there was none. */
  readonly longestMs: number
  /** The last stall: its length, and its end in milliseconds since 1970. Undefined if there was none. */
  readonly last: { readonly ms: number; readonly at: number } | undefined
}

export interface StallWatchDependencies {
  readonly clock: Pick<Clock, 'now' | 'wall' | 'takeStall'>
  readonly logger: Logger
  /** Without it, each stall counts as a blocked event loop. */
  readonly sampler?: Pick<PoolSampler, 'loopBusyMs'>
  readonly protocol: Pick<ProtocolOptions, 'tickMs' | 'syncLimitTicks' | 'probeTimeoutMs'> & {
    readonly ownThread?: boolean
  }
  /** It watches the application beside a peer in a thread, and leaves a frozen process to that peer. */
  readonly besidePeer?: boolean
  readonly isAlone?: () => boolean
}

interface Detected extends Stall {
  readonly endedAt: number
  readonly code: StallCode
}

const stallCodes = ['event-loop-blocked', 'process-frozen'] as const
type StallCode = (typeof stallCodes)[number]

const WINDOW_MS = 60_000
const WARN_EVERY_MS = 600_000
const BUSY_SAMPLE_MS = 100
/** A stall counts as a blocked loop if the loop was busy for this share of it. The margin covers clock error. */
const BLOCKED_SHARE = 0.8

export class StallWatch {
  readonly #dependencies: StallWatchDependencies
  readonly #msMin: number
  #recent: readonly Detected[] = []
  #last: Detected | undefined
  /** A stall that the core has not been notified of. */
  #pending: Stall | undefined
  /** The time of shorter stalls that the core has not been notified of, and the end of the last one. */
  #shortMs = 0
  #shortUntil: number
  /** The core knows of all stalls up to this time. Stalls before its start do not matter. */
  #reportedUntil: number
  readonly #warned = new Map<StallCode, { readonly at: number; readonly ms: number }>()
  /** The event loop's cumulative busy time, sampled in a batch before the next stall. */
  #busy: { readonly at: number; readonly ms: number }

  constructor(dependencies: StallWatchDependencies) {
    this.#dependencies = dependencies
    this.#msMin = stallMsMin(dependencies.protocol)
    this.#reportedUntil = dependencies.clock.now()
    this.#shortUntil = this.#reportedUntil
    this.#busy = { at: this.#reportedUntil, ms: dependencies.sampler?.loopBusyMs() ?? 0 }
  }

  /** The input that the core must get before any other. Undefined if this process has not stalled. */
  take(now: number): Input | undefined {
    this.#poll()
    const stall = this.#pending
    const busyMs = stall !== undefined || now - this.#busy.at >= BUSY_SAMPLE_MS ? this.#takeBusyMs(now) : 0
    if (stall === undefined) return this.#takeShort()
    this.#pending = undefined
    this.#reportedUntil = stall.since + stall.ms
    const code = this.#last?.since === stall.since ? this.#last.code : this.#codeOf(stall, busyMs)
    if (this.#dependencies.besidePeer && code === 'process-frozen') return undefined
    this.#last = { ...stall, endedAt: this.#dependencies.clock.wall(), code }
    // A stall that continued after it was detected still counts once.
    this.#recent = [...this.#recentAt(now).filter(({ since }) => since !== stall.since), this.#last]
    this.#warn(this.#last, now)
    return { kind: 'stalled', ms: stall.ms }
  }

  /** This process has just stalled, and the core has not run since. */
  get isPending(): boolean {
    this.#dependencies.clock.now()
    return this.isKnownPending
  }

  /** The same, as of the last clock reading. */
  get isKnownPending(): boolean {
    this.#poll()
    return this.#pending !== undefined
  }

  get times(): StallTimes {
    const last = this.#last && { ms: Math.round(this.#last.ms), at: this.#last.endedAt }
    return { longestMs: longestOf(this.#recentAt(this.#dependencies.clock.now())), last }
  }

  /** The longest stall of each kind in the last minute. */
  get causes(): HealthCause[] {
    if (this.#recent.length === 0) return []
    const recent = this.#recentAt(this.#dependencies.clock.now())
    return stallCodes.flatMap(code => {
      const ms = longestOf(recent.filter(each => each.code === code))
      return ms === 0 ? [] : warningCause(code, this.#message(ms))
    })
  }

  /** The time since the last stall. */
  get awakeMs(): number {
    if (this.isPending) return 0
    return this.#last === undefined ? Number.POSITIVE_INFINITY : this.#dependencies.clock.now() - this.#reportedUntil
  }

  #takeShort(): Input | undefined {
    const ms = this.#shortMs
    this.#shortMs = 0
    return ms === 0 ? undefined : { kind: 'shortStall', ms }
  }

  /** How long the event loop has been busy since the last call. */
  #takeBusyMs(now: number): number {
    const before = this.#busy.ms
    this.#busy = { at: now, ms: this.#dependencies.sampler?.loopBusyMs() ?? 0 }
    return this.#busy.ms - before
  }

  #codeOf({ ms }: Stall, busyMs: number): StallCode {
    const { sampler, protocol, besidePeer } = this.#dependencies
    // The application cannot block the peer's own thread.
    if (protocol.ownThread && !besidePeer) return 'process-frozen'
    return sampler === undefined || busyMs >= ms * BLOCKED_SHARE ? 'event-loop-blocked' : 'process-frozen'
  }

  #poll(): void {
    const stall = this.#dependencies.clock.takeStall?.()
    if (stall === undefined) return
    // A stall that the core already knows of may have continued.
    const end = stall.since + stall.ms
    if (end - Math.max(stall.since, this.#reportedUntil) < this.#msMin) {
      this.#shortMs += Math.max(0, Math.floor(end - Math.max(stall.since, this.#reportedUntil, this.#shortUntil)))
      this.#shortUntil = end
    } else if (stall.ms >= (this.#pending?.ms ?? 0)) this.#pending = stall
  }

  #recentAt(now: number): readonly Detected[] {
    return this.#recent.filter(({ since, ms }) => since + ms > now - WINDOW_MS)
  }

  #warn({ ms, code }: Detected, now: number): void {
    const warned = this.#warned.get(code)
    if (warned !== undefined && now - warned.at < WARN_EVERY_MS && ms < 2 * warned.ms) return
    this.#warned.set(code, { at: now, ms })
    this.#dependencies.logger.warn(this.#message(Math.round(ms)), causeFields(code))
  }

  /** The cause's next step has the remedy. */
  #message(ms: number): string {
    if (this.#dependencies.besidePeer)
      return (
        `the application blocked its event loop for ${ms} ms. The peer runs on in its thread, but a block as long as ` +
        "sessionTimeoutMs ends the application's sessions and leases"
      )
    const stalled = `this process stalled for ${ms} ms, with its event loop blocked or suspended`
    if (this.#dependencies.isAlone?.()) return stalled
    const { tickMs, syncLimitTicks, probeTimeoutMs } = this.#dependencies.protocol
    const asLeader = probeTimeoutMs === 0 ? '' : `, and after about ${probeTimeoutMs} ms if it leads`
    return (
      `${stalled}. After ${syncLimitTicks * tickMs} ms (syncLimitTicks × tickMs) the other members continue ` +
      `without it${asLeader}`
    )
  }
}

function longestOf(stalls: readonly Stall[]): number {
  return Math.round(Math.max(0, ...stalls.map(({ ms }) => ms)))
}
