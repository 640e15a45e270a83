/**
 * Times the log and the checkpoints of a peer, and counts the sessions that its log opens and ends.
 *
 * The stage `log` lasts from the effect `append` until the entry is durable on this peer. Every member measures it,
 * also for the writes of other members' clients.
 */
import type { Proposal } from '../../model/messages/txn.ts'
import type { ActivityStep } from './activity-meter.ts'
import { Histogram, histogram, histogramOf, type Reading, summary, value } from './readings.ts'
import { Sampler } from './sampler.ts'

interface Timed {
  readonly op: number
  readonly times: Histogram
  readonly weight: number
  readonly at: number
}

const EXACT_ENTRIES = 10
/** Few disks fsync more often than this per refill, so every slow fsync is measured. */
const EXACT_GROUPS = 100

export class LogMeter {
  readonly #clock: { now(): number }
  readonly #activity: ActivityStep
  readonly #entries = new Sampler(EXACT_ENTRIES)
  readonly #groups = new Sampler(EXACT_GROUPS)
  readonly #stage = new Map<Proposal['txn']['kind'], Histogram>()
  readonly #syncs = new Histogram()
  readonly #checkpoints = new Histogram()
  /** In log order. */
  readonly #waiting: Timed[] = []
  readonly #checkpointsBegan: number[] = []
  readonly #sessions = { opened: 0, closed: 0, expired: 0 }
  /** One group is written at a time. */
  #group = { weight: 0, at: 0 }

  constructor(clock: { now(): number }, activity: ActivityStep) {
    this.#clock = clock
    this.#activity = activity
  }

  appending(op: number, proposals: readonly Proposal[]): void {
    this.#activity.logged += proposals.length
    for (const { txn, cxid } of proposals) {
      const { kind } = txn
      if (kind === 'createSession') this.#sessions.opened++
      // Clients number their requests from 1. A cxid of 0 marks the leader's own transaction.
      else if (kind === 'closeSession') this.#sessions[cxid === 0 ? 'expired' : 'closed']++
      const weight = this.#entries.take()
      if (weight > 0) this.#waiting.push({ op, times: histogramOf(this.#stage, kind), weight, at: this.#clock.now() })
    }
  }

  /** A group is about to be written. */
  writing(): void {
    this.#group.weight = this.#groups.take()
    if (this.#group.weight > 0) this.#group.at = this.#clock.now()
  }

  /** The group is durable, which covers all appends up to `op`. */
  logged(op: number): void {
    if (this.#group.weight === 0 && this.#waiting.length === 0) return
    const now = this.#clock.now()
    if (this.#group.weight > 0) this.#syncs.observe(now - this.#group.at, this.#group.weight)
    while (this.#waiting.length > 0 && this.#waiting[0]!.op <= op) {
      const { times, weight, at } = this.#waiting.shift()!
      times.observe(now - at, weight)
    }
  }

  checkpointing(): void {
    this.#checkpointsBegan.push(this.#clock.now())
  }

  checkpointed(): void {
    this.#checkpoints.observe(this.#clock.now() - this.#checkpointsBegan.shift()!)
  }

  refill(): void {
    this.#entries.refill()
    this.#groups.refill()
  }

  *read(): Generator<Reading> {
    for (const [operation, times] of this.#stage)
      yield histogram('vivarium_station_duration_seconds', times, { operation, station: 'log' })
    yield histogram('vivarium_log_sync_duration_seconds', this.#syncs)
    yield histogram('vivarium_checkpoint_duration_seconds', this.#checkpoints)
    yield summary('zk_fsynctime', [this.#syncs])
    yield summary('zk_snapshottime', [this.#checkpoints])
    yield value('vivarium_sessions_opened_total', this.#sessions.opened)
    for (const reason of ['closed', 'expired'] as const)
      yield value('vivarium_sessions_ended_total', this.#sessions[reason], { reason })
  }
}
