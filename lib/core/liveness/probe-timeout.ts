/**
 * How long a learner waits for the answer to a probe before it suspects its leader. It outlives the roles.
 * - It is `probeTimeoutMs` and a round trip. The shortest of the last ones counts, since the others include pauses.
 * - A late answer lengthens it, because the leader was alive after all.
 * - So does deposing a leader to no avail. Otherwise a slow link, or a request that blocks every leader, would cause
 *   one election after the other.
 * - So does the second deposed leader that soon returns: the wait then outlasts such pauses for as long as they recur.
 *   The first one proves little, since the next leader may have no pauses. One that has restarted proves nothing.
 * - A member that leaves waits longer. A needless election would take the time in which its vote must move.
 */
import type { PeerId } from '../../model/ids.ts'
import type { ProtocolOptions } from '../protocol-options.ts'
import { DecayingTime } from '../zab/decaying-time.ts'

type Timing = Pick<ProtocolOptions, 'probeTimeoutMs' | 'tickMs' | 'initLimitTicks' | 'syncLimitTicks'>

const ROUND_TRIPS_KEPT = 3
/** Late answers raise the timeout to this many times its usual length at most: a bad link must not delay a failover. */
const LATE_FACTOR_MAX = 4
/** Two returns within this many ticks lengthen the wait. It is two minutes by default. */
const RETURNS_WITHIN_TICKS = 60

export class ProbeTimeout {
  /** The lower bound of a member that leaves. */
  leastMs = 0
  readonly #options: Timing
  readonly #raised: DecayingTime
  #roundTripsMs: readonly number[] = []
  #usualMs: number
  /** The requests that were waiting when the last leader was deposed. */
  #waited = new WeakSet<object>()
  /** Since when each recently deposed leader is silent. */
  readonly #silentSince = new Map<PeerId, number>()
  #returnedAt = Number.NEGATIVE_INFINITY
  /** The wait that such returns have asked for. Late answers may renew it until it has decayed. */
  #neededMs = 0

  constructor(options: Timing) {
    this.#options = options
    this.#raised = new DecayingTime(options.tickMs)
    this.#usualMs = options.probeTimeoutMs
  }

  ms(now: number): number {
    return Math.max(this.leastMs, this.#usualMs, this.#raised.at(now))
  }

  measured(roundTripMs: number): void {
    this.#roundTripsMs = [...this.#roundTripsMs, roundTripMs].slice(-ROUND_TRIPS_KEPT)
    this.#usualMs = this.#options.probeTimeoutMs + Math.min(...this.#roundTripsMs)
  }

  /** The leader has spoken again after this much silence. */
  heardAfter(silentMs: number, now: number): void {
    if (this.ms(now) === this.#usualMs) this.#neededMs = 0
    const mostMs = Math.max(LATE_FACTOR_MAX * this.#usualMs, this.#neededMs)
    this.#raise(Math.min(2 * silentMs, 2 * this.ms(now), mostMs), now)
  }

  /** The leader that this peer leaves has been silent for this long. */
  left(leader: PeerId, silentMs: number, now: number): void {
    for (const [peer, since] of this.#silentSince) if (now - since > this.#pauseMsMax) this.#silentSince.delete(peer)
    this.#silentSince.set(leader, now - silentMs)
  }

  /** This peer has sent a notification. If it has led since it started, its silence was a pause. */
  notified(peer: PeerId, hasLed: boolean, now: number): void {
    const pauseMs = now - (this.#silentSince.get(peer) ?? Number.NEGATIVE_INFINITY)
    this.#silentSince.delete(peer)
    if (!hasLed || pauseMs > this.#pauseMsMax) return
    if (now - this.#returnedAt <= RETURNS_WITHIN_TICKS * this.#options.tickMs) {
      this.#neededMs = Math.max(this.#neededMs, Math.min(2 * pauseMs, this.#pauseMsMax))
      this.#raise(this.#neededMs, now)
    }
    this.#returnedAt = now
  }

  /** The longest pause that is worth a wait. Sessions with the default timeout survive a failover after it. */
  get #pauseMsMax(): number {
    return (this.#options.syncLimitTicks * this.#options.tickMs) / 2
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
