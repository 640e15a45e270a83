/**
 * All that a peer counts while it works. A peer with `metrics: false` has none of it.
 *
 * - A meter only watches: it sets no timer, and nothing that a peer decides depends on it.
 */
import { LogMeter } from './log-meter.js'
import { type Reading, value } from './readings.js'
import { RequestMeter } from './request-meter.js'
import { RoleMeter } from './role-meter.js'
import { REFILL_MS } from './sampler.js'

export class Meters {
  readonly requests: RequestMeter
  readonly log: LogMeter
  readonly roles: RoleMeter
  #stalls = 0
  #refillAt = Number.NEGATIVE_INFINITY

  constructor(clock: { now(): number }) {
    this.requests = new RequestMeter(clock)
    this.log = new LogMeter(clock)
    this.roles = new RoleMeter(clock)
  }

  /** The host has read the clock, and has noticed a stall or none. */
  timeIs(now: number, stalled: boolean): void {
    if (stalled) this.#stalls++
    if (now < this.#refillAt) return
    this.#refillAt = now + REFILL_MS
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
