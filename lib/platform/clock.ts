/**
 * The clock interface. The core, the host and the client get the time and their timers only from a `Clock`, so a whole
 * ensemble can run on virtual time (lib/testing, test/simulation).
 */
import { uptime } from 'node:os'
import { performance } from 'node:perf_hooks'
import { TIMER_MS_MAX } from '../model/timing.ts'
import { type Stall, SuspendAwareClock } from './suspend-aware-clock.ts'
import { clearTimeout, setImmediate, setTimeout } from './timers.ts'

/** The client's only source of time: the host's clock, or virtual time in tests. */
export interface ClientClock {
  /** Monotonic milliseconds. They include the time that the machine sleeps, so leases expire during a sleep. */
  now(): number
  /** Calls back once. Returns a function that cancels it. */
  schedule(afterMs: number, callback: () => void): () => void
  /**
   * Calls back after this process was blocked or suspended: in a microtask once the clock is read, and otherwise before
   * any I/O. Returns a function that unregisters the listener. A clock without this method detects no stalls.
   */
  onStall?(listener: () => void): () => void
  /**
   * For a virtual clock that advances only while the application waits. The client calls it when a wait begins, and
   * calls the returned function when the wait ends.
   */
  waiting?(): () => void
}

/** The host's source of time, in milliseconds. `now` also counts while the machine sleeps. The wall clock may step. */
export interface Clock extends ClientClock {
  /** Milliseconds since 1970, as ctime and mtime show them; may step. */
  wall(): number
  /** Calls back after the event loop has had a turn for I/O and timers. */
  afterLoop(callback: () => void): void
  /** As `schedule`, but up to 200 ms later. Periodic checks then share the wake-ups of an idle process. */
  scheduleCoarse?(afterMs: number, callback: () => void): () => void
  /**
   * The longest stall of the event loop since the last call, up to the last reading of `now`. It may not be over yet.
   * Only one peer per clock may call this. Without this method, the peer detects no stalls.
   */
  takeStall?(): Stall | undefined
}

/** The monotonic clocks of macOS and Windows keep running while the machine sleeps. */
const countsSleep = process.platform !== 'linux'

const systemClocks = new WeakSet<object>()

/** Equal for the system clocks of one thread, which all read one `Date`. Undefined for any other clock. */
export function sourceOf(clock: object): string | undefined {
  return systemClocks.has(clock) ? `${process.pid} ${performance.timeOrigin}` : undefined
}

/** @example const clock = systemClock(); const cancel = clock.schedule(100, () => …) */
export function systemClock(): Clock {
  const clock = new SuspendAwareClock({
    monotonic: () => performance.now(),
    wall: () => Date.now(),
    up: countsSleep ? () => performance.now() : () => uptime() * 1000,
    schedule(afterMs, callback) {
      const timer = setTimeout(callback, Math.min(Math.max(0, afterMs), TIMER_MS_MAX))
      return () => clearTimeout(timer)
    },
  })
  const system: Clock = {
    now: () => clock.now(),
    wall: () => Date.now(),
    schedule: (afterMs, callback) => clock.schedule(afterMs, callback),
    scheduleCoarse: (afterMs, callback) => clock.scheduleCoarse(afterMs, callback),
    afterLoop(callback) {
      setImmediate(callback)
    },
    takeStall: () => clock.takeStall(),
    onStall: listener => clock.onStall(listener),
  }
  systemClocks.add(system)
  return system
}
