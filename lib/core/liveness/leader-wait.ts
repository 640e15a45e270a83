/**
 * How long a learner waits for the peer that it has elected (L1). In a partial partition, that peer may never hear the
 * quorum that this one has heard, and the other voters may need this one.
 */

import { stalledAfterMs } from '../election/leader-search.ts'
import type { ProtocolOptions } from '../protocol-options.ts'

/** On a slow network, the votes reach the candidate later. */
const ROUND_TRIPS = 5
/** A new learner suspects a distant leader before it knows the round trip. So silence gets more time. */
const SILENCE_FACTOR = 3

export class LeaderWait {
  readonly #answeredUntil: number
  #silentUntil: number | undefined
  #roundTrips = 0

  constructor(options: ProtocolOptions, now: number) {
    this.#answeredUntil = now + stalledAfterMs(options)
    this.#silentUntil = now + SILENCE_FACTOR * stalledAfterMs(options)
  }

  /** Only a learner that suspects its leader needs this wake-up. Any other gets answers to its probes. */
  get nextAt(): number {
    return this.#silentUntil ?? Number.POSITIVE_INFINITY
  }

  onProbeAck(): void {
    this.#roundTrips += 1
  }

  /** A candidate that answers should lead by now. */
  hasEnded(now: number): boolean {
    return now >= this.#answeredUntil && this.#roundTrips >= ROUND_TRIPS
  }

  /** A candidate that is silent should have answered by now. */
  hasEndedInSilence(now: number): boolean {
    if (now >= this.nextAt) this.#silentUntil = undefined
    return this.#silentUntil === undefined
  }
}
