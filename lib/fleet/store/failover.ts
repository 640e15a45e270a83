/**
 * A store that goes back in time, as PostgreSQL does at a failover to an asynchronous replica.
 * - Such a store names its timeline. A record of another timeline is *inherited*: it may lack a claim or a successor.
 * - Their leader may serve for its lease after the failover, and its locks may last for a session timeout after that.
 * - A leader that has served after that time marks the record with the new timeline. So does a new ensemble.
 * All this assumes that the former primary takes no more writes. docs/internals/store.md has the rules.
 */
import { bootstrapIdOf } from '../../model/members/lineage.ts'
import type { Clock } from '../../platform/clock.ts'
import { type FleetRecord, partsOf, type RecordContent } from './record.ts'
import type { Replacement } from './replacement.ts'

export class Failover {
  readonly #clock: Pick<Clock, 'now'>
  readonly #leaseMs: number
  #timeline: string | undefined
  /** Since when this peer has seen this ensemble's record on this timeline. */
  #seen = { key: '', since: 0 }
  #leasedAt = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'now'>, leaseMs = 0) {
    this.#clock = clock
    this.#leaseMs = leaseMs
  }

  /** Of the last record that was read or written. Undefined for a store that never goes back. */
  get timeline(): string | undefined {
    return this.#timeline
  }

  saw(record: FleetRecord, timeline: string | undefined): void {
    const key = `${timeline} ${bootstrapIdOf(record.list)}`
    this.#timeline = timeline
    if (key !== this.#seen.key) this.#seen = { key, since: this.#clock.now() }
  }

  isInherited({ timeline }: RecordContent): boolean {
    return timeline !== undefined && this.#timeline !== undefined && timeline !== this.#timeline
  }

  /** A leader of this peer's ensemble has renewed its lease at this time, or later. */
  leased(at: number): void {
    this.#leasedAt = Math.max(this.#leasedAt, at)
  }

  /** An ensemble that has lately had a lease can have no successor, because that must wait for as long. */
  allowsLease(record: RecordContent): boolean {
    const isRecent = this.#clock.now() < this.#leasedAt + this.#waitMs(record)
    return !this.isInherited(record) || isRecent || this.#hasWaited(record)
  }

  /** For a leader that serves. */
  marked(record: RecordContent): RecordContent {
    return this.isInherited(record) && this.#hasWaited(record) ? { ...record, timeline: this.#timeline } : record
  }

  /** No proof about the members of an inherited record covers those that it lacks. */
  prolonged(replacement: Replacement, record: FleetRecord): Replacement {
    if (replacement.kind === 'unproven' || !this.isInherited(record)) return replacement
    const [leaseMs, ms] = [this.#longestLeaseMs(record), Math.max(replacement.ms, record.sessionMs)]
    return { ...replacement, leaseMs, ms, why: AFTER_FAILOVER }
  }

  #hasWaited(record: RecordContent): boolean {
    return this.#clock.now() >= this.#seen.since + this.#waitMs(record)
  }

  #waitMs(record: RecordContent): number {
    return this.#longestLeaseMs(record) + record.sessionMs
  }

  #longestLeaseMs({ processes }: RecordContent): number {
    return Math.max(this.#leaseMs, ...processes.map(({ process }) => partsOf(process).leaseMs))
  }
}

export const AFTER_FAILOVER = 'the store has failed over, and may not know of instances that still hold leases'
