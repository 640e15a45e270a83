/**
 * Compares the leader's log latency with its followers'. For sampled proposals it measures the time until they are
 * durable on this peer, and on a quorum of the others.
 * - Times come from the inputs, so equal inputs give equal results.
 * - There is at most one sample per SAMPLE_EVERY, so at most WINDOW / SAMPLE_EVERY are kept.
 * - A proposal that is not durable yet counts with its age, so a stalled log counts as slow.
 */
import type { PeerId } from '../../model/ids.ts'
import { isAtMost, sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import { committedBy } from '../quorum/quorum.ts'
import type { Leadership } from './leadership.ts'

/** Medians in milliseconds until a proposal is durable: on this peer, and on a quorum of the others. */
interface LogTimes {
  readonly ownMs: number
  readonly othersMs: number
}

interface Sample {
  readonly zxid: Zxid
  readonly at: number
  ownMs: number | undefined
  othersMs: number | undefined
}

/** In ticks. With the default tick of 2 s: one sample every half second, over the last 10 s. */
const WINDOW = 5
const SAMPLE_EVERY = 0.25
/** With fewer samples, one latency spike could decide. */
const SAMPLES_MIN = 10

export class LogLatency {
  readonly #leadership: Leadership
  readonly #windowMs: number
  readonly #everyMs: number
  #samples: Sample[] = []
  /** Samples that lack one of the two times. */
  #waiting: Sample[] = []
  #seen: Zxid = ZERO
  #beganAt: number | undefined

  constructor(leadership: Leadership, tickMs: number) {
    this.#leadership = leadership
    this.#windowMs = WINDOW * tickMs
    this.#everyMs = SAMPLE_EVERY * tickMs
  }

  /** Called at the end of a step. */
  tick(now: number): void {
    if (this.#waiting.length > 0) this.#measure(now)
    const { last } = this.#leadership.log
    if (sameZxid(last, this.#seen)) return
    this.#seen = last
    const newest = this.#samples.at(-1)
    if (last.epoch !== this.#leadership.epoch || (newest !== undefined && now - newest.at < this.#everyMs)) return
    const sample = { zxid: last, at: now, ownMs: undefined, othersMs: undefined }
    this.#beganAt ??= now
    this.#samples = [...this.#recent(now), sample]
    this.#waiting = this.#samples.filter(each => !isMeasured(each))
  }

  /** Undefined while there are too few samples. */
  times(now: number): LogTimes | undefined {
    const recent = this.#recent(now)
    if (this.#beganAt === undefined || now - this.#beganAt < this.#windowMs || recent.length < SAMPLES_MIN)
      return undefined
    return {
      ownMs: median(recent.map(each => each.ownMs ?? now - each.at)),
      othersMs: median(recent.map(each => each.othersMs ?? now - each.at)),
    }
  }

  /** True when a quorum of the others has the whole log, so one of them can take over. */
  get othersHaveAll(): boolean {
    const others = this.#others()
    return others !== undefined && isAtMost(this.#leadership.log.last, others)
  }

  #measure(now: number): void {
    const { durable } = this.#leadership.log
    const others = this.#waiting.some(each => each.othersMs === undefined) ? this.#others() : undefined
    for (const sample of this.#waiting) {
      if (isAtMost(sample.zxid, durable)) sample.ownMs ??= now - sample.at
      if (others !== undefined && isAtMost(sample.zxid, others)) sample.othersMs ??= now - sample.at
    }
    if (this.#waiting.some(isMeasured)) this.#waiting = this.#waiting.filter(each => !isMeasured(each))
  }

  #recent(now: number): Sample[] {
    return this.#samples.filter(each => now - each.at <= this.#windowMs)
  }

  /** How far the log is durable on a quorum of the voters that could lead. */
  #others(): Zxid | undefined {
    const { learners, quorum } = this.#leadership
    const acked = new Map<PeerId, Zxid>()
    for (const learner of learners.values()) if (learner.couldLead) acked.set(learner.peer, learner.acked)
    return committedBy(quorum, acked)
  }
}

function isMeasured({ ownMs, othersMs }: Sample): boolean {
  return ownMs !== undefined && othersMs !== undefined
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[values.length >>> 1]!
}
