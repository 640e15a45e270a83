/**
 * Detects that the application blocks its event loop. The peer's thread runs on meanwhile and cannot tell, but the
 * application can still lose its sessions.
 */

import type { ValueSample } from '../host/metrics/catalog.ts'
import type { Reading } from '../host/metrics/readings.ts'
import { StallWatch, type StallWatchDependencies } from '../host/monitors/stall-watch.ts'
import type { StatusReport } from '../host/status/status-report.ts'
import { type Health, withCause } from '../model/health-causes.ts'
import type { Clock } from '../platform/clock.ts'
import { scheduleCheck } from '../platform/waits.ts'

/** Shorter than the poll of the clock, so each poll checks. */
const CHECK_MS = 150

export class ApplicationStalls {
  readonly #watch: StallWatch
  readonly #clock: Clock
  #count = 0
  #cancel!: () => void

  constructor(dependencies: StallWatchDependencies & { readonly clock: Clock }) {
    this.#clock = dependencies.clock
    this.#watch = new StallWatch({ ...dependencies, besidePeer: true })
    this.#keepChecking()
  }

  stop(): void {
    this.#cancel()
  }

  inHealth(health: Health): Health {
    this.#check()
    return this.#watch.causes.reduce(withCause, health)
  }

  inStatus(status: StatusReport): StatusReport {
    this.#check()
    const [own, { longestMs, last }] = [this.#watch.times, status.stalls]
    const isLater = own.last !== undefined && own.last.at > (last?.at ?? 0)
    return { ...status, stalls: { longestMs: Math.max(longestMs, own.longestMs), last: isLater ? own.last : last } }
  }

  inReadings(readings: readonly Reading[]): readonly Reading[] {
    return readings.map(([name, sample]) => [
      name,
      name === 'vivarium_stalls_total' ? { ...sample, value: (sample as ValueSample).value + this.#count } : sample,
    ])
  }

  #keepChecking(): void {
    this.#cancel = scheduleCheck(this.#clock, CHECK_MS, () => {
      this.#keepChecking()
      this.#check()
    })
  }

  #check(): void {
    if (this.#watch.take(this.#clock.now())?.kind === 'stalled') this.#count++
  }
}
