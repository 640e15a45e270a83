/**
 * Exchanges notices with the linked peers: this peer's stay and intent, theirs, and a leader's answers.
 * A departure therefore costs no write, and the leader can release any number of members in one change.
 */
import type { PeerId } from '../../model/ids.js'
import type { Stay } from '../../model/members/ensemble-config.js'
import type { Clock } from '../../platform/clock.js'
import {
  type AutopilotNotice,
  encodeNotice,
  type Intent,
  NOTICES_SINCE,
} from '../../platform/transport/autopilot-notice.js'
import type { Link } from '../links/link.js'
import type { MemberHost } from './member-changes.js'

export type Answer = NonNullable<AutopilotNotice['answer']>
type Durations = AutopilotNotice['durations']

/** The leader makes no change until no departure has come for QUIET_MS, or for at most GATHER_MS_MAX. */
const QUIET_MS = 50
const GATHER_MS_MAX = 250
/**
 * A departing leader goes last, because its successor may be about to depart too. It waits LEADER_WAITS_MS after its
 * own departure, and LEADER_QUIET_MS after that of another member.
 */
const LEADER_WAITS_MS = 250
const LEADER_QUIET_MS = 1000

export class DepartureNotices {
  readonly #host: Pick<MemberHost, 'core' | 'links'>
  readonly #clock: Pick<Clock, 'now'>
  readonly #self: PeerId
  readonly #sent = new WeakMap<Link, string>()
  #own: AutopilotNotice
  #notices = new Map<PeerId, AutopilotNotice>()
  #linked = new Set<PeerId>()
  #departing = new Set<PeerId>()
  #gathering = { since: Number.NEGATIVE_INFINITY, until: Number.NEGATIVE_INFINITY }
  #leadsUntil = Number.NEGATIVE_INFINITY
  #leadsAtMostUntil = Number.POSITIVE_INFINITY

  constructor(host: Pick<MemberHost, 'core' | 'links'>, clock: Pick<Clock, 'now'>, self: PeerId, stay: Stay) {
    this.#host = host
    this.#clock = clock
    this.#self = self
    this.#own = { kind: 'notice', stay }
  }

  get intent(): Intent | undefined {
    return this.#own.intent
  }

  /** The notices of this peer and of the linked ones, as of the last `read`. */
  get notices(): ReadonlyMap<PeerId, AutopilotNotice> {
    return this.#notices
  }

  /** This peer and the linked ones. A member of release 0.2 has a link and no notice. */
  get linked(): ReadonlySet<PeerId> {
    return this.#linked
  }

  /** Until this time, more departures are expected. */
  get gathersUntil(): number {
    return this.#gathering.until
  }

  /** Until this time, a departing leader keeps its vote if a standby could take it. */
  get leadsUntil(): number {
    return Math.min(this.#leadsUntil, this.#leadsAtMostUntil)
  }

  /** @param waitMsMax how long this peer can afford to wait for the departures of others, if it leads */
  announce(intent: Intent, waitMsMax: number): void {
    this.#own = { ...this.#own, intent }
    this.#leadsAtMostUntil = this.#clock.now() + waitMsMax
  }

  read(): void {
    const { links, core } = this.#host
    this.#notices = new Map([[this.#self, this.#own]])
    this.#linked = new Set([this.#self])
    for (const { peer, notice } of links.all) {
      this.#linked.add(peer)
      if (notice !== undefined) this.#notices.set(peer, notice)
    }
    const earlier = this.#departing
    const departing = core.status.list.members.filter(({ id, leaving }) => leaving || this.#notices.get(id)?.intent)
    this.#departing = new Set(departing.map(({ id }) => id))
    for (const id of this.#departing) if (!earlier.has(id)) this.#arrived(id)
  }

  /** Sends this peer's notice on each link that has not had it. */
  send(answers: ReadonlyMap<PeerId, Answer> | undefined, durationsFor: (peer: PeerId) => Durations): void {
    for (const link of this.#host.links.all) {
      const answer = link.notice?.intent === 'stopping' ? answers?.get(link.peer) : undefined
      const key = `${this.#own.intent} ${answer}`
      if (link.protocolHighest < NOTICES_SINCE || this.#sent.get(link) === key) continue
      this.#sent.set(link, key)
      link.sendFrame(encodeNotice({ ...this.#own, answer, durations: durationsFor(link.peer) }))
    }
  }

  #arrived(member: PeerId): void {
    const now = this.#clock.now()
    const since = now < this.#gathering.until ? this.#gathering.since : now
    this.#gathering = { since, until: Math.min(now + QUIET_MS, since + GATHER_MS_MAX) }
    this.#leadsUntil = Math.max(this.#leadsUntil, now + (member === this.#self ? LEADER_WAITS_MS : LEADER_QUIET_MS))
  }
}
