/**
 * One simulated process. Every event of a peer goes through it, so it can pause (like SIGSTOP) or end (like SIGKILL)
 * between any two events. Its clocks may be skewed.
 *
 * - While it is paused, events wait. Afterwards they run in order, each as an event of its own. After a blocked event
 *   loop, the timers among them come first.
 * - After its end no event reaches it, and its timers are cancelled.
 * - Its other threads pause, sleep and end with it. Each of them can also pause alone.
 */
import type { Clock } from '../../platform/clock.ts'
import { type Stall, SuspendAwareClock } from '../../platform/suspend-aware-clock.ts'
import { queueMicrotask } from '../../platform/timers.ts'
import type { Timeline } from './timeline.ts'

/** How the clocks of a process run. */
export interface Pace {
  /** The monotonic clock when the simulation began. @default 0 */
  readonly offsetMs?: number
  /** Monotonic milliseconds per millisecond of the timeline. @default 1 */
  readonly rate?: number
  /** The wall clock when the simulation began, in ms since 1970. @default 1_700_000_000_000 */
  readonly wallMs?: number
  /** The delay of each timer. @default none */
  readonly timerLateMs?: () => number
  /** Called when the application begins to wait for something. See ClientClock. */
  readonly waiting?: (() => () => void) | undefined
  /** Whether its machine may be suspended. @default false */
  readonly sleeps?: boolean
}

/** An event that waits for a paused process. */
interface HeldEvent {
  readonly callback: () => void
  readonly isTimer: boolean
}

/** The duration of an event-loop turn. Without it, a process could loop forever without time passing. */
const LOOP_MS = 0.02
const WALL_MS = 1_700_000_000_000
/** The tolerance for rounding errors in sums of times. */
const EXACT_MS = 1e-6

export class VirtualProcess {
  readonly clock: Clock
  /** When its last pause ended, on the timeline. */
  resumedAt = Number.NEGATIVE_INFINITY
  readonly #timeline: Timeline
  readonly #pace: Pace
  readonly #threads: VirtualProcess[] = []
  /** For a thread: its process. */
  #parent: VirtualProcess | undefined
  #ended: (() => void) | undefined
  readonly #timers = new Set<() => void>()
  #held: HeldEvent[] = []
  #alive = true
  #paused = false
  #wallStepMs = 0
  /** The total time on the timeline that the machine has been suspended. */
  #sleptMs = 0
  #asleepSince: number | undefined
  #pausedAt = 0
  /** The last pause, until the peer takes it. A suspend-aware clock detects stalls by itself instead. */
  #pause: Stall | undefined

  constructor(timeline: Timeline, pace: Pace = {}) {
    const { offsetMs = 0, rate = 1, wallMs = WALL_MS, timerLateMs = () => 0, waiting, sleeps = false } = pace
    this.#timeline = timeline
    this.#pace = pace
    const wall = (): number => Math.floor(wallMs + this.#wallStepMs + timeline.now())
    const up = (): number => offsetMs + timeline.now() * rate
    const schedule = (afterMs: number, callback: () => void): (() => void) =>
      this.after(Math.max(0, afterMs) / rate + timerLateMs(), callback)
    const monotonic = (): number => offsetMs + this.#awakeMs * rate
    const clock = sleeps
      ? new SuspendAwareClock({ monotonic, wall, up, schedule })
      : { now: up, schedule, takeStall: () => this.#takePause() }
    this.clock = {
      // Only a test reads the clock of a paused process. The clock must not take that for a wake-up.
      now: () => (this.#paused ? up() : clock.now()),
      wall,
      schedule: (afterMs, callback) => clock.schedule(afterMs, callback),
      afterLoop: callback => {
        // An ended process releases everything at once.
        if (this.#alive) this.after(LOOP_MS, callback)
        else queueMicrotask(callback)
      },
      takeStall: () => clock.takeStall(),
      ...(clock instanceof SuspendAwareClock ? { onStall: listener => clock.onStall(listener) } : {}),
      ...(waiting === undefined ? {} : { waiting }),
    }
  }

  get alive(): boolean {
    return this.#alive
  }
  get paused(): boolean {
    return this.#paused
  }
  /** Timers that have neither fired nor been cancelled. */
  get timers(): number {
    return this.#timers.size
  }

  /** Timeline time minus the time spent suspended. Monotonic clocks and timers follow it. */
  get #awakeMs(): number {
    return (this.#asleepSince ?? this.#timeline.now()) - this.#sleptMs
  }

  /** Starts another thread, with an event loop of its own. Its clocks run at the same rate. */
  thread(pace: Pick<Pace, 'offsetMs' | 'sleeps'>, ended: () => void): VirtualProcess {
    const thread = new VirtualProcess(this.#timeline, { ...this.#pace, ...pace })
    thread.#parent = this
    thread.#ended = ended
    this.#threads.push(thread)
    if (this.#paused) thread.pause()
    return thread
  }

  /** Runs an event of this process: at once, after a pause, or never if the process has ended. */
  enter(callback: () => void): void {
    this.#enter({ callback, isTimer: false })
  }

  #enter(event: HeldEvent): void {
    if (!this.#alive) return
    if (this.#paused) this.#held.push(event)
    else event.callback()
  }

  /** Like `enter`, after a delay. Returns a function that cancels it. */
  after(delayMs: number, callback: () => void): () => void {
    if (!this.#alive) return () => undefined
    let cancelled = false
    const at = this.#awakeMs + delayMs
    const sleptMs = this.#sleptMs
    const fire = (): void => {
      if (cancelled) return
      const missingMs = this.#sleptMs === sleptMs ? 0 : at - this.#awakeMs
      if (missingMs > EXACT_MS) {
        stop = this.#timeline.after(missingMs, arrive)
        return
      }
      this.#timers.delete(cancel)
      callback()
    }
    const arrive = (): void => this.#enter({ callback: fire, isTimer: true })
    let stop = this.#timeline.after(delayMs, arrive)
    const cancel = (): void => {
      cancelled = true
      this.#timers.delete(cancel)
      stop()
    }
    this.#timers.add(cancel)
    return cancel
  }

  pause(): void {
    if (!this.#paused) this.#pausedAt = this.clock.now()
    this.#paused = this.#alive
    for (const thread of this.#threads) thread.pause()
  }

  /** Suspends the machine until `resume`. The process is paused, and its monotonic clock and timers stop. */
  sleep(): void {
    this.pause()
    if (this.#paused) this.#asleepSince ??= this.#timeline.now()
    for (const thread of this.#threads) thread.sleep()
  }

  /** @param after `block`: a callback blocked the event loop, which then runs due timers before any I/O. */
  resume(after: 'pause' | 'block' = 'pause'): void {
    if (!this.#paused || this.#parent?.paused) return
    this.#paused = false
    this.resumedAt = this.#timeline.now()
    this.#pause = { since: this.#pausedAt, ms: this.clock.now() - this.#pausedAt }
    if (this.#asleepSince !== undefined) this.#sleptMs += this.#timeline.now() - this.#asleepSince
    this.#asleepSince = undefined
    // The other threads resume first, so they cannot rely on this one to report the pause.
    for (const thread of this.#threads) thread.resume(after)
    const held = this.#held
    this.#held = []
    if (after === 'block') held.sort((a, b) => Number(b.isTimer) - Number(a.isTimer))
    for (const event of held) this.#timeline.after(0, () => this.#enter(event))
  }

  #takePause(): Stall | undefined {
    const pause = this.#pause
    this.#pause = undefined
    return pause
  }

  kill(): void {
    this.#alive = false
    this.#paused = false
    this.#held = []
    for (const cancel of [...this.#timers]) cancel()
    for (const thread of this.#threads) thread.kill()
    this.#ended?.()
  }

  /** Sets the wall clock forward, or back if `byMs` is negative. */
  stepWall(byMs: number): void {
    this.#wallStepMs += byMs
    for (const thread of this.#threads) thread.stepWall(byMs)
  }
}
