/** What would make this peer a bad leader. It reports that in each PROBEACK, and a leader compares (handover.ts). */
import type { ProbeAck } from '../../model/messages/messages.js'
import type { ProtocolOptions } from '../protocol-options.js'
import { DecayingTime } from './decaying-time.js'

/** A stall counts with this much at most, so that a single one is no reason for a handover. */
const STALL_MS_MAX = 500

export class LocalHealth {
  /** Free disk space is below its minimum. */
  diskLow = false
  heap: 'ample' | 'near' | 'full' = 'ample'
  readonly #stalled: DecayingTime

  constructor({ tickMs }: Pick<ProtocolOptions, 'tickMs'>) {
    this.#stalled = new DecayingTime(tickMs)
  }

  stalled(ms: number, now: number): void {
    this.#stalled.set(this.#stalled.at(now) + Math.min(ms, STALL_MS_MAX), now)
  }

  get refusesWrites(): boolean {
    return this.diskLow || this.heap === 'full'
  }

  /** A heap near its limit counts as a low disk: members with equal heaps would gain nothing by a handover. */
  report(now: number): ProbeAck {
    return { kind: 'probeAck', stalledMs: this.#stalled.at(now), diskLow: this.diskLow || this.heap !== 'ample' }
  }
}
