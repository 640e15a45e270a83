/**
 * How long a learner waits for the answer to a probe before it suspects its leader. It outlives the roles.
 * - It is `probeTimeoutMs` and a round trip. The shortest of the last ones counts, since the others include pauses.
 * - A late answer lengthens it, because the leader was alive after all.
 * - So does deposing a leader to no avail. Otherwise a slow link, or a request that blocks every leader, would cause
 *   one election after the other.
 */
import type { ProtocolOptions } from './protocol-options.js'
import { DecayingTime } from './zab/decaying-time.js'

type Timing = Pick<ProtocolOptions, 'probeTimeoutMs' | 'tickMs' | 'initLimitTicks'>

const ROUND_TRIPS_KEPT = 3
/** Late answers raise the timeout to this many times its usual length at most: a bad link must not delay a failover. */
const LATE_FACTOR_MAX = 4

export class ProbeTimeout {
  readonly #options: Timing
  readonly #raised: DecayingTime
  #roundTripsMs: readonly number[] = []
  #usualMs: number
  /** The requests that were waiting when the last leader was deposed. */
  #waited = new WeakSet<object>()

  constructor(options: Timing) {
    this.#options = options
    this.#raised = new DecayingTime(options.tickMs)
    this.#usualMs = options.probeTimeoutMs
  }

  ms(now: number): number {
    return Math.max(this.#usualMs, this.#raised.at(now))
  }

  measured(roundTripMs: number): void {
    this.#roundTripsMs = [...this.#roundTripsMs, roundTripMs].slice(-ROUND_TRIPS_KEPT)
    this.#usualMs = this.#options.probeTimeoutMs + Math.min(...this.#roundTripsMs)
  }

  /** The leader has spoken again after this much silence. */
  heardAfter(silentMs: number, now: number): void {
    this.#raise(Math.min(2 * silentMs, 2 * this.ms(now), LATE_FACTOR_MAX * this.#usualMs), now)
  }

  /**
   * A quorum has given up on the leader.
   * @param waiting the oldest unanswered request of each client.
   */
  deposed(wasEstablished: boolean, waiting: readonly object[], now: number): void {
    const { initLimitTicks, tickMs } = this.#options
    if (!wasEstablished || waiting.some(request => this.#waited.has(request)))
      this.#raise(Math.min(2 * this.ms(now), initLimitTicks * tickMs), now)
    this.#waited = new WeakSet(waiting)
  }

  #raise(ms: number, now: number): void {
    if (ms > this.ms(now)) this.#raised.set(ms, now)
  }
}
