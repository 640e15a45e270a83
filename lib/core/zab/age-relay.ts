/**
 * The leader's side of session-ages.ts. It inherits the ages from a quorum, and relays each touch to the voters.
 * - It starts from the newest copy of a quorum, as a Paxos proposer does. Without such a quorum all ages are zero.
 * - A voter gets the whole copy once, and then the touches before each ping. So its pong shows that it has them.
 * - The ages grow no faster than time, and at most one heartbeat past the last ping that a quorum has answered.
 * docs/internals/design.md shows that a lease still ends at its holder first (S15).
 */
import type { PeerId, SessionId } from '../../model/ids.ts'
import type { SessionAgesMessage, SessionsTouched } from '../../model/messages/messages.ts'
import { heartbeatMs, pongDelayMsMax, type SessionRecord } from '../../model/tree/session-record.ts'
import type { Leadership } from './leadership.ts'
import type { LearnerProgress } from './learner-progress.ts'
import { NO_AGES, type SessionAges } from './session-ages.ts'

/** The sessions of the leader's replica. */
export interface KnownSessions {
  get(session: SessionId): SessionRecord | undefined
  all(): Iterable<SessionRecord>
}

/** The rounds of syncs ping far more often than time needs to be relayed. */
const RELAYS_PER_TICK = 40

export class AgeRelay {
  readonly #leadership: Leadership
  readonly #ages: SessionAges
  readonly #tickMs: number
  /** The copies of the voters, until this leader serves. */
  readonly #reports = new Map<PeerId, SessionAgesMessage>()
  /** The touches that are not relayed yet. */
  readonly #touched = new Set<SessionId>()
  /** Undefined until this leader serves. */
  #sessions: KnownSessions | undefined
  #relayedAt = 0
  /** The clock of the ages at each relay that no quorum has answered yet, and at the last one that it has. */
  #unconfirmed: { readonly ping: number; readonly clockMs: number }[] = []
  #confirmedMs = 0

  constructor(leadership: Leadership, ages: SessionAges, tickMs: number) {
    this.#leadership = leadership
    this.#ages = ages
    this.#tickMs = tickMs
  }

  /** A learner has promised this epoch, so its copy is final. */
  onReport(peer: PeerId, report: SessionAgesMessage): void {
    if (this.#sessions === undefined && report.epoch > 0) this.#reports.set(peer, report)
  }

  /** This leader serves. `ping` is the last one that it has sent. */
  start(sessions: KnownSessions, ping: number, now: number): void {
    const { self, epoch, learners } = this.#leadership
    this.onReport(self, this.#ages.toMessage())
    const known = new Map(this.newestCopy().ages)
    const ageOf = (session: SessionId): number => (this.#touched.has(session) ? 0 : (known.get(session) ?? 0))
    const ages = Array.from(sessions.all(), ({ session }) => [session, ageOf(session)] as const)
    this.#ages.replace({ kind: 'sessionAges', epoch, ping, ages: ages.sort(([, a], [, b]) => b - a) })
    this.#sessions = sessions
    this.#relayedAt = now
    this.#reports.clear()
    this.#touched.clear()
    for (const learner of learners.values()) this.sendCopy(learner)
  }

  /** A quorum with copies shares a voter with each quorum that has answered a ping. */
  newestCopy(): SessionAgesMessage {
    if (!this.#leadership.quorum.isQuorum(this.#reports.keys())) return NO_AGES
    const isNewer = (a: SessionAgesMessage, b: SessionAgesMessage) => (a.epoch - b.epoch || a.ping - b.ping) > 0
    return [...this.#reports.values()].reduce((newest, each) => (isNewer(each, newest) ? each : newest), NO_AGES)
  }

  /** The silence under earlier leaders that counts against a session. The time between two heartbeats does not. */
  inheritedMs({ session, timeoutMs }: SessionRecord): number {
    return Math.max(0, (this.#ages.ageOf(session) ?? 0) - heartbeatMs(timeoutMs))
  }

  touch(session: SessionId): void {
    this.#touched.add(session)
  }

  /** True if the next leader could expire the session less than a timeout from now, unless it learns of this touch. */
  needsRelay(session: SessionId, now: number): boolean {
    return this.#isOlder(session, Number.POSITIVE_INFINITY, now)
  }

  /** Whether the last relayed touch is older than `ms`, or than the session's heartbeat. */
  #isOlder(session: SessionId, ms: number, now: number): boolean {
    const record = this.#sessions?.get(session)
    if (record === undefined) return false
    const ageMs = (this.#ages.ageOf(session) ?? Number.POSITIVE_INFINITY) + now - this.#relayedAt
    return ageMs > Math.min(ms, heartbeatMs(record.timeoutMs))
  }

  /** Called right before the ping is sent. */
  relay(ping: number, now: number): void {
    if (this.#sessions === undefined) return
    const { learners, outbox } = this.#leadership
    for (const learner of learners.values()) this.sendCopy(learner)
    const sessions = [...this.#touched].filter(session => this.#isOlder(session, pongDelayMsMax(this.#tickMs), now))
    this.#touched.clear()
    if (sessions.length === 0 && now - this.#relayedAt < this.#tickMs / RELAYS_PER_TICK) return
    const elapsedMs = Math.floor(Math.min(now - this.#relayedAt, this.#elapsedMsMax))
    const message: SessionsTouched = { kind: 'sessionsTouched', ping, elapsedMs, sessions }
    this.#ages.update(message)
    this.#relayedAt = now
    this.#unconfirmed.push({ ping, clockMs: this.#ages.clockMs })
    if (this.#ages.size === 0) return
    for (const learner of learners.values()) if (learner.hasAges) outbox.send(learner.link, message)
  }

  get #elapsedMsMax(): number {
    return this.#confirmedMs + this.#tickMs / 2 - this.#ages.clockMs
  }

  /** A voter gets the whole copy if it lacks it. Any other learner gets no touches, so it must forget its copy. */
  sendCopy(learner: LearnerProgress): void {
    const { quorum, outbox } = this.#leadership
    const isVoter = quorum.voters.has(learner.peer)
    if (this.#sessions === undefined || learner.hasAges === isVoter) return
    learner.hasAges = isVoter
    outbox.send(learner.link, isVoter ? this.#ages.toMessage() : NO_AGES)
  }

  /** A quorum has answered this ping. */
  confirmed(ping: number): void {
    const last = this.#unconfirmed.findLast(each => each.ping <= ping)
    if (last === undefined) return
    this.#confirmedMs = last.clockMs
    this.#unconfirmed = this.#unconfirmed.filter(each => each.ping > ping)
  }

  /** The leadership has ended. After its last quorum, the ensemble may have had no leader. */
  end(): void {
    if (this.#sessions !== undefined) this.#ages.rewind(this.#confirmedMs)
  }
}
