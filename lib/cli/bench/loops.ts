/**
 * The two ways to generate a load. The comparisons in benchmarks/ use them too.
 *
 * - A closed loop starts a call at each answer, so it finds the highest rate. It slows down with the system.
 * - An open loop starts calls on a schedule, as users do. A latency counts from the time at which the call was due, so
 *   a stall of the generator shows in every call that it has delayed.
 */

/** A loop lets the event loop turn this often, also if its calls need no I/O. */
const SLICE_MS = 2
/** Timers have steps of 1 ms. A call may start this early, so that their rounding does not count as latency. */
const EARLY_MS = 1

/** On Bun and Deno, `hrtime` counts from the start of each process. There, the wall clock gives the common zero. */
const hasOwnZero = 'bun' in process.versions || 'deno' in process.versions
const clockOffsetMs = hasOwnZero ? performance.timeOrigin : Number(process.hrtime.bigint()) / 1e6 - performance.now()

/** Milliseconds of the monotonic clock, which all processes of a machine share. */
export function monotonicMs(): number {
  return clockOffsetMs + performance.now()
}

/**
 * Starts one call, and calls `done` once, in a later microtask or turn.
 * @param since the time from which the call's latency counts, by `monotonicMs`
 * @param index the lane of a closed loop, or the position in the schedule of an open one
 */
export type StartCall = (since: number, done: () => void, index: number) => void

/** Keeps calls in flight until `isOver`. Resolves when the last one is done. */
export async function closedLoop(inFlight: number, isOver: (now: number) => boolean, start: StartCall): Promise<void> {
  let turnedAt = monotonicMs()
  const runLane = (lane: number, resolve: () => void): void => {
    const next = (): void => {
      const now = monotonicMs()
      if (isOver(now)) resolve()
      else if (now - turnedAt < SLICE_MS) start(now, next, lane)
      else setImmediate(afterTurn)
    }
    const afterTurn = (): void => {
      turnedAt = monotonicMs()
      next()
    }
    next()
  }
  await Promise.all(Array.from({ length: inFlight }, (_, lane) => new Promise<void>(resolve => runLane(lane, resolve))))
}

export interface Schedule {
  readonly perSecond: number
  readonly count: number
  /** The first call is due after this time. @default 0 */
  readonly afterMs?: number
  /** Further calls wait, and that counts as their latency. @default no limit */
  readonly inFlightMax?: number
  /** No call starts after this time, which counts from the start of the loop. @default no limit */
  readonly msMax?: number
}

/** Resolves when the last call is done, with the number of calls that `msMax` has left unstarted. */
export function openLoop(schedule: Schedule, start: StartCall): Promise<number> {
  const { perSecond, count, afterMs = 0, inFlightMax = Infinity, msMax = Infinity } = schedule
  const begun = monotonicMs()
  let started = 0
  let inFlight = 0
  let isScheduled = false
  return new Promise(resolve => {
    const later = (ms = 0): void => {
      if (isScheduled) return
      isScheduled = true
      if (ms > 0) setTimeout(startDue, ms)
      else setImmediate(startDue)
    }
    const done = (): void => {
      inFlight--
      later()
    }
    const startDue = (): void => {
      isScheduled = false
      const turnedAt = monotonicMs()
      for (let now = turnedAt; started < count && inFlight < inFlightMax && now < begun + msMax; now = monotonicMs()) {
        const due = begun + afterMs + (1000 * started) / perSecond
        if (due - now > EARLY_MS) return later(Math.floor(due - now))
        if (now - turnedAt >= SLICE_MS) return later()
        inFlight++
        start(Math.min(due, now), done, started++)
      }
      if (inFlight === 0) resolve(count - started)
    }
    startDue()
  })
}
