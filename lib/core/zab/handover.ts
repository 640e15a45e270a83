/**
 * Leadership transfer. A leader whose log is slower than a quorum of the others finishes the proposals in flight,
 * leaves new requests to the next leader, steps down and stays ineligible for a while.
 * - The others must be several times faster, so a leader never hands over when all disks are slow.
 * - It steps down when a quorum of the others has its whole log, or after one tick.
 * - A leader that a reconfig has removed from the voters also hands over, once the others have that change (Z28).
 * - Safety does not depend on any of this: an election is safe with any set of candidates.
 */
import { sameZxid } from '../../model/zxid.js'
import type { Leadership } from './leadership.js'
import { LogLatency } from './log-latency.js'

/** How many times faster the others must be. A smaller gain is not worth an election. */
const SPEED_RATIO_MIN = 4

export class Handover {
  readonly #leadership: Leadership
  readonly #pause: HandoverPause
  readonly #slowLeaderMs: number
  readonly #tickMs: number
  readonly #race: LogLatency
  #considerAt = 0
  #retireBy: number | undefined
  #inProgress: { readonly reason: string; readonly giveUpAt: number } | undefined

  constructor(leadership: Leadership, pause: HandoverPause, options: { slowLeaderMs: number; tickMs: number }) {
    this.#leadership = leadership
    this.#pause = pause
    this.#slowLeaderMs = options.slowLeaderMs
    this.#tickMs = options.tickMs
    this.#race = new LogLatency(leadership, options.tickMs)
  }

  /** True when all proposals are committed and acknowledged by every active voter. A closing leader waits for this. */
  get isFullyReplicated(): boolean {
    const { log, learners, quorum } = this.#leadership
    if (!sameZxid(log.committed, log.last)) return false
    const voters = [...learners.values()].filter(each => each.votes && each.stage === 'active')
    return voters.every(each => !quorum.voters.has(each.peer) || sameZxid(each.acked, log.last))
  }

  /** Called at the end of every step of an established leader. */
  tick(now: number): void {
    if (!this.#leadership.quorum.voters.has(this.#leadership.self)) return this.#retire(now)
    if (this.#slowLeaderMs === 0) return
    this.#race.tick(now)
    if (this.#inProgress !== undefined && (this.#race.othersHaveAll || now >= this.#inProgress.giveUpAt))
      this.#leadership.stepDown(this.#inProgress.reason)
    if (this.#inProgress !== undefined || now < this.#considerAt) return
    this.#considerAt = now + this.#tickMs / 2
    if (!this.#pause.lasts(now)) this.#consider(now)
  }

  /** A removed leader first applies its removal. Otherwise it would be a candidate again. */
  #retire(now: number): void {
    const { log } = this.#leadership
    this.#retireBy ??= now + this.#tickMs
    if (log.lists.length === 0 && (this.isFullyReplicated || now >= this.#retireBy))
      this.#leadership.stepDown('it hands over because it is no longer a voter')
  }

  #consider(now: number): void {
    const times = this.#race.times(now)
    if (times === undefined) return
    const { ownMs, othersMs } = times
    if (ownMs - othersMs < this.#slowLeaderMs || ownMs < SPEED_RATIO_MIN * othersMs) return
    const { outbox, events } = this.#leadership
    const reason = `it hands over: its own log takes ${ownMs} ms, that of a quorum of the others ${othersMs} ms`
    outbox.report('warn', `this leader is slow, ${reason} (medians, slowLeaderMs is ${this.#slowLeaderMs})`)
    this.#pause.begin(now)
    this.#inProgress = { reason, giveUpAt: now + this.#tickMs }
    events.handsOver()
  }
}

/** In ticks: a minute with the default of 2 s, up to an hour. */
const FIRST_PAUSE = 30
const LONGEST_PAUSE = 64 * FIRST_PAUSE

/**
 * The back-off after a leader has stepped down because its log was slow.
 * - A peer steps down for this reason at most once per pause. Each pause is twice as long as the last, up to an hour.
 *   So leadership does not flap, even when one disk after the other is slow.
 * - During the pause the peer is ineligible: its vote loses to all others.
 * - If no other peer becomes leader, it is eligible again, since it may be the only one that can lead.
 */
export class HandoverPause {
  readonly #longestMs: number
  #nextMs: number
  #endsAt = Number.NEGATIVE_INFINITY
  #needed = false

  constructor(tickMs: number) {
    this.#nextMs = FIRST_PAUSE * tickMs
    this.#longestMs = LONGEST_PAUSE * tickMs
  }

  begin(now: number): void {
    this.#endsAt = now + this.#nextMs
    this.#nextMs = Math.min(2 * this.#nextMs, this.#longestMs)
    this.#needed = false
  }

  lasts(now: number): boolean {
    return now < this.#endsAt
  }

  standsAside(now: number): boolean {
    return this.lasts(now) && !this.#needed
  }

  /** The last role ended before a leader was established. */
  noLeaderEstablished(): void {
    this.#needed = true
  }

  /** A leader was established, so an earlier failure to join one does not matter. */
  leaderEstablished(): void {
    this.#needed = false
  }
}
