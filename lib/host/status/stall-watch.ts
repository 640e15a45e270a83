/**
 * Notices that this process stood still: the application blocked the event loop, or the process was suspended.
 *
 * - The core hears of it before all inputs that have waited meanwhile (C20).
 * - A warning comes again after WARN_EVERY_MS, or when a stall is twice as long as the one of the last warning.
 * - A stall that the event loop spent in its wait for events came from outside: the process was frozen.
 */
import type { Input } from '../../core/input.js'
import { stallMsMin } from '../../core/pipeline/confirmation.js'
import type { ProtocolOptions } from '../../core/protocol-options.js'
import { causeFields, type HealthCause, remark } from '../../model/health-causes.js'
import type { Clock } from '../../platform/clock.js'
import type { Logger } from '../../platform/logger.js'
import type { PoolProbe } from '../../platform/pool-probe.js'
import type { Stall } from '../../platform/suspend-aware-clock.js'

/** Times during which this process stood still. Shorter ones than a quarter of `tickMs` and 100 ms do not count. */
export interface StallTimes {
  /** The longest of the last minute, in milliseconds; 0 when there was none. */
  readonly longestMs: number
  /** The last one: its length, and its end in milliseconds since 1970. Undefined when there was none. */
  readonly last: { readonly ms: number; readonly at: number } | undefined
}

export interface StallWatchPorts {
  readonly clock: Pick<Clock, 'now' | 'wall' | 'takeStall'>
  readonly logger: Logger
  /** Without it, each stall counts as a blocked event loop. */
  readonly probe?: Pick<PoolProbe, 'loopBusyMs'>
  readonly protocol: Pick<ProtocolOptions, 'tickMs' | 'syncLimitTicks'> & { readonly ownThread?: boolean }
}

interface Noticed extends Stall {
  readonly endedAt: number
  readonly code: StallCode
}

const stallCodes = ['event-loop-blocked', 'process-frozen'] as const
type StallCode = (typeof stallCodes)[number]

const WINDOW_MS = 60_000
const WARN_EVERY_MS = 600_000
const BUSY_LOOK_MS = 100
/** The event loop was at work for this share of a stall that it caused. The rest allows for errors of two clocks. */
const BLOCKED_SHARE = 0.8

export class StallWatch {
  readonly #ports: StallWatchPorts
  readonly #msMin: number
  #recent: readonly Noticed[] = []
  #last: Noticed | undefined
  /** The core does not know of it. */
  #untold: Stall | undefined
  /** The core knows of all stalls up to here. Those before its start do not matter. */
  #toldUntil: number
  readonly #warned = new Map<StallCode, { readonly at: number; readonly ms: number }>()
  /** The working time of the event loop, at a turn before the next stall. */
  #busy: { readonly at: number; readonly ms: number }

  constructor(ports: StallWatchPorts) {
    this.#ports = ports
    this.#msMin = stallMsMin(ports.protocol)
    this.#toldUntil = ports.clock.now()
    this.#busy = { at: this.#toldUntil, ms: ports.probe?.loopBusyMs() ?? 0 }
  }

  /** What the core has to hear before any other input. Undefined if this process has not stood still. */
  take(now: number): Input | undefined {
    this.#look()
    const stall = this.#untold
    const busyMs = stall !== undefined || now - this.#busy.at >= BUSY_LOOK_MS ? this.#takeBusyMs(now) : 0
    if (stall === undefined) return undefined
    this.#untold = undefined
    this.#toldUntil = stall.since + stall.ms
    const code = this.#last?.since === stall.since ? this.#last.code : this.#codeOf(stall, busyMs)
    this.#last = { ...stall, endedAt: this.#ports.clock.wall(), code }
    // A stall that went on after it was noticed is still one.
    this.#recent = [...this.#recentAt(now).filter(({ since }) => since !== stall.since), this.#last]
    this.#warn(this.#last, now)
    return { kind: 'stalled', ms: stall.ms }
  }

  /** This process stood still a moment ago, and the core has not had a turn since. */
  get isUntold(): boolean {
    this.#ports.clock.now()
    return this.isKnownUntold
  }

  /** The same, as far as the clock was read. */
  get isKnownUntold(): boolean {
    this.#look()
    return this.#untold !== undefined
  }

  get times(): StallTimes {
    const last = this.#last && { ms: Math.round(this.#last.ms), at: this.#last.endedAt }
    return { longestMs: longestOf(this.#recentAt(this.#ports.clock.now())), last }
  }

  /** The longest stall of each kind in the last minute. */
  get causes(): HealthCause[] {
    const recent = this.#recentAt(this.#ports.clock.now())
    return stallCodes.flatMap(code => {
      const ms = longestOf(recent.filter(each => each.code === code))
      return ms === 0 ? [] : remark(code, this.#advice(code, ms))
    })
  }

  /** The time since the last stall. */
  get awakeMs(): number {
    if (this.isUntold) return 0
    return this.#last === undefined ? Number.POSITIVE_INFINITY : this.#ports.clock.now() - this.#toldUntil
  }

  /** For how long the event loop has worked since the last call. */
  #takeBusyMs(now: number): number {
    const before = this.#busy.ms
    this.#busy = { at: now, ms: this.#ports.probe?.loopBusyMs() ?? 0 }
    return this.#busy.ms - before
  }

  #codeOf({ ms }: Stall, busyMs: number): StallCode {
    const { probe, protocol } = this.#ports
    // The application cannot block a thread that the peer has to itself.
    if (protocol.ownThread) return 'process-frozen'
    return probe === undefined || busyMs >= ms * BLOCKED_SHARE ? 'event-loop-blocked' : 'process-frozen'
  }

  #look(): void {
    const stall = this.#ports.clock.takeStall?.()
    if (stall === undefined) return
    // A stall that the core knows of may have gone on.
    const newMs = stall.since + stall.ms - Math.max(stall.since, this.#toldUntil)
    if (newMs >= this.#msMin && stall.ms >= (this.#untold?.ms ?? 0)) this.#untold = stall
  }

  #recentAt(now: number): readonly Noticed[] {
    return this.#recent.filter(({ since, ms }) => since + ms > now - WINDOW_MS)
  }

  #warn({ ms, code }: Noticed, now: number): void {
    const warned = this.#warned.get(code)
    if (warned !== undefined && now - warned.at < WARN_EVERY_MS && ms < 2 * warned.ms) return
    this.#warned.set(code, { at: now, ms })
    this.#ports.logger.warn(this.#advice(code, Math.round(ms)), causeFields(code))
  }

  #advice(code: StallCode, ms: number): string {
    const { tickMs, syncLimitTicks } = this.#ports.protocol
    const remedy =
      code === 'process-frozen'
        ? 'Look for CPU limits and swapping'
        : 'Open the peer with thread: true, move long work to a worker thread or split it'
    return (
      `this process stood still for ${ms} ms, with its event loop blocked or suspended. ` +
      `After ${syncLimitTicks * tickMs} ms the other members go on without it. ` +
      `${remedy}, or raise tickMs on all members`
    )
  }
}

function longestOf(stalls: readonly Stall[]): number {
  return Math.round(Math.max(0, ...stalls.map(({ ms }) => ms)))
}
