/** When the search for a leader has stalled, so that voters ask for votes directly (core/election/campaign.ts). */
import type { ProtocolOptions } from '../protocol-options.ts'

/** An election among fully linked voters is over within this time. */
export function stalledAfterMs({ finalizeWaitMs }: ProtocolOptions): number {
  return 2 * finalizeWaitMs
}

const BACK_OFF_MAX = 16

/** The search for a leader since this peer's last established role. It spans elections, and the roles that failed. */
export class LeaderSearch {
  readonly stallsAt: number
  /** A role has ended before it was established. */
  hasFailed = false
  /** Multiplies the waits of this peer as a candidate and as a new leader, so that a slow network gets more time. */
  backOff = 1

  constructor(options: ProtocolOptions, now: number) {
    this.stallsAt = now + stalledAfterMs(options)
  }

  failed(wasCampaign: boolean): void {
    this.hasFailed = true
    if (wasCampaign) this.backOff = Math.min(2 * this.backOff, BACK_OFF_MAX)
  }
}
