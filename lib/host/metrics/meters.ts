/**
 * The counters and histograms of a running peer. A peer with `metrics: false` has none.
 * A meter is passive: it sets no timer, and no decision of the peer depends on it.
 */
import { ActivityMeter } from './activity-meter.ts'
import { LogMeter } from './log-meter.ts'
import { type Reading, value } from './readings.ts'
import { RequestMeter } from './request-meter.ts'
import { RoleMeter } from './role-meter.ts'
import { REFILL_MS } from './sampler.ts'

export class Meters {
  readonly activity = new ActivityMeter()
  readonly requests: RequestMeter
  readonly log: LogMeter
  readonly roles: RoleMeter
  #stalls = 0
  #refillAt = Number.NEGATIVE_INFINITY

  constructor(clock: { now(): number }) {
    this.requests = new RequestMeter(clock, this.activity.current)
    this.log = new LogMeter(clock, this.activity.current)
    this.roles = new RoleMeter(clock)
  }

  /** Called each time the host reads the clock for a batch. */
  timeIs(now: number, stalled: boolean): void {
    if (stalled) this.#stalls++
    if (now < this.#refillAt) return
    this.#refillAt = now + REFILL_MS
    this.activity.timeIs(now)
    this.requests.refill(now)
    this.log.refill()
  }

  *read(): Generator<Reading> {
    yield* this.requests.read()
    yield* this.log.read()
    yield* this.roles.read()
    yield value('vivarium_stalls_total', this.#stalls)
  }
}
