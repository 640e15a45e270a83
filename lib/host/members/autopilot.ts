/**
 * Runs autopilot on one peer. While that peer leads, it checks the members' health, decides, and submits the change.
 *
 * - A voter that follows tracks the members' health too, so that no wait begins again when it leads.
 * - One change is in flight at a time. It is a compare-and-set, so it never undoes an operator's concurrent change.
 * - A change that this peer has not sent yet is abandoned when its leadership ends.
 * - Each change is logged. Each reason to wait is logged when it first applies.
 */

import type { LeadershipStatus } from '../../core/peer-status.js'
import { hasCode } from '../../model/errors.js'
import type { PeerId } from '../../model/ids.js'
import { type Member, votersOf } from '../../model/members/ensemble-config.js'
import { sameZxid, ZERO } from '../../model/zxid.js'
import type { Intent } from '../../platform/transport/autopilot-notice.js'
import { scheduleCheck } from '../../platform/waits.js'
import type { ResolvedAutopilot } from '../options/autopilot-options.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { AutopilotReport } from '../status/status-report.js'
import { decide, mayNeed, type Step, stayCorrection } from './decide.js'
import { DepartureNotices } from './departure-notices.js'
import { hasLeft } from './graceful-leave.js'
import { released, type Stop } from './graceful-stop.js'
import { LeaderState } from './leader-state.js'
import { type ChangeOptions, committedList, type Departure, type MemberHost, submitChange } from './member-changes.js'
import { MemberHealthTracker } from './member-health.js'
import { EnsembleHealth, idsOf, type Situation } from './voter-safety.js'

type PeerOptions = ChangeOptions & Pick<ResolvedPeerOptions, 'id' | 'clock' | 'protocol' | 'autopilot'>

interface AutopilotHost extends MemberHost {
  /** Autopilot sets it, and then calls `publish`. */
  autopilot: AutopilotReport | undefined
  departure: (Departure & Pick<Autopilot, 'open' | 'close'>) | undefined
  publish(): void
  openEndpoint(endpoint: Pick<Autopilot, 'open' | 'close'>): Promise<void>
}

const CHECK_EVERY_MS_MAX = 250
const FOLLOW_EVERY_MS_MAX = 500
/** A process that runs links again within this time, even if its application blocks. */
const RELINK_MS = 2000
/** The share of its time limit in which a departing leader waits for the departures of others. */
const LEADER_WAIT_SHARE = 0.7
const DECISIONS_KEPT = 10
const UNCONFIRMED = 'the member list is not in the log yet; peer.confirmUpgrade() puts it there'

/** Does nothing without the option `autopilot`. It ends when the peer has handed its vote over. */
export function startAutopilot(host: AutopilotHost, options: PeerOptions): Promise<void> | undefined {
  return options.autopilot && host.openEndpoint(new Autopilot(host, options, options.autopilot))
}

class Autopilot implements Departure {
  readonly #host: AutopilotHost
  readonly #peer: PeerOptions
  readonly #options: ResolvedAutopilot
  readonly #notices: DepartureNotices
  readonly #health: MemberHealthTracker
  /** The durations of a notice are current only when it arrives. */
  readonly #inherited = new WeakSet<object>()
  #report: AutopilotReport
  #leaderState: LeaderState | undefined
  #isChanging = false
  /** A leader that stops keeps its vote meanwhile, because an election would delay the end of its sessions. */
  #isEndingSessions = false
  #cancelCheck: (() => void) | undefined
  #unlisten: (() => void) | undefined

  constructor(host: AutopilotHost, peer: PeerOptions, options: ResolvedAutopilot) {
    this.#host = host
    this.#peer = peer
    this.#options = options
    this.#notices = new DepartureNotices(host, peer.clock, peer.id, options.stay)
    this.#health = new MemberHealthTracker(peer.id, peer.protocol.tickMs)
    this.#report = { voters: options.voters, failuresSurvived: undefined, waiting: [], decisions: [] }
  }

  async open(): Promise<void> {
    this.#unlisten = this.#host.onChange(() => this.#check())
    this.#host.autopilot = this.#report
    this.#host.departure = this
    this.#check()
  }

  async close(): Promise<void> {
    this.#unlisten?.()
    this.#unlisten = undefined
    this.#check()
  }

  get isLeaving(): boolean {
    return this.leaves(this.#peer.id)
  }

  get isHeard(): boolean {
    const { leader } = this.#host.core.status
    return leader !== undefined && this.#notices.notices.has(leader)
  }

  departs(member: PeerId): boolean {
    return this.#notices.notices.get(member)?.intent !== undefined
  }

  leaves(member: PeerId): boolean {
    const intent = this.#notices.notices.get(member)?.intent
    return intent === 'draining' || intent === 'leaving'
  }

  announce(intent: Intent, limitMs: number): void {
    this.#isEndingSessions = intent === 'draining' || intent === 'stopping'
    this.#notices.announce(intent, limitMs * LEADER_WAIT_SHARE)
    this.#check()
  }

  async stop(sessionsEnded: Promise<unknown>, limitMs: number): Promise<void> {
    const { id, clock } = this.#peer
    const deadline = clock.now() + limitMs
    if (this.isLeaving) {
      await released(this.#host, clock, deadline, () => (hasLeft(id, this.#host) ? undefined : this.#stop()))
      return this.close()
    }
    this.announce('stopping', limitMs)
    await sessionsEnded
    this.#isEndingSessions = false
    this.#check()
    await released(this.#host, clock, deadline, () => this.#stop())
    this.announce('closing', 0)
    await this.close()
  }

  /** Undefined once autopilot has ended. */
  #stop(): Stop | undefined {
    if (this.#unlisten === undefined) return undefined
    const { id } = this.#peer
    const { notices, linked } = this.#notices
    const { list, serving, confirming, leader } = this.#host.core.status
    return {
      self: id,
      isLeaving: this.isLeaving,
      lists: [committedList(this.#host), list],
      notices,
      linked,
      leader: serving || confirming ? leader : undefined,
      answer: leader === id ? this.#leaderState?.answers.get(id) : leader && notices.get(leader)?.answer,
    }
  }

  #check(): void {
    this.#cancelCheck?.()
    const { clock, protocol } = this.#peer
    const { status, leadership } = this.#host.core
    const isOpen = this.#unlisten !== undefined
    const leads = isOpen && leadership !== undefined
    if (!leads || this.#leaderState?.epoch !== status.epoch) this.#endLeadership()
    if (!isOpen) return
    this.#notices.read()
    const voters = votersOf(status.list)
    this.#health.expire(clock.now())
    for (const link of this.#host.links.all) {
      const durations = link.notice?.durations
      if (durations === undefined || this.#inherited.has(durations)) continue
      this.#inherited.add(durations)
      this.#health.inherit(durations, status.list.members, clock.now())
    }
    if (leads) {
      this.#leaderState ??= new LeaderState(status.epoch, this.#health, this.#notices)
      const { gathersUntil, leadsUntil } = this.#notices
      const waits = [gathersUntil, leadsUntil].map(at => Math.ceil(at - clock.now())).filter(ms => ms > 0)
      const nextMs = Math.min(protocol.tickMs / 2, CHECK_EVERY_MS_MAX, ...waits)
      this.#cancelCheck = clock.schedule(nextMs, () => this.#check())
      this.#lead(this.#leaderState, leadership)
    } else this.#follow(voters.has(this.#peer.id))
    this.#notices.send(this.#leaderState?.answers, peer => (voters.has(peer) ? this.#health.durations : undefined))
  }

  #follow(isVoter: boolean): void {
    const { clock, protocol } = this.#peer
    const { core } = this.#host
    const [{ list, serving, epoch }, now] = [core.status, clock.now()]
    if (!isVoter) this.#health.clear()
    else if (!serving) this.#health.pause()
    else this.#health.follow({ now, epoch, members: list.members, liveness: core.liveness(now) })
    if (isVoter && serving)
      this.#cancelCheck = scheduleCheck(clock, Math.min(protocol.tickMs / 2, FOLLOW_EVERY_MS_MAX), () => this.#check())
  }

  /** The address of such a member refuses connections, or its link was closed. A partition is only silent. */
  #ended({ list, health }: Pick<Situation, 'list' | 'health'>): ReadonlySet<PeerId> {
    const hasEnded = ({ id, volatile }: Member) => {
      const { awayMs } = health.get(id)!
      const errors = volatile && awayMs !== undefined ? this.#host.links.errorsOf(id) : []
      return errors.some(error => error.isVacant || (error.health === 'member-down' && awayMs! >= RELINK_MS))
    }
    return new Set(idsOf(list.members.filter(hasEnded)))
  }

  #lead(leaderState: LeaderState, leadership: LeadershipStatus): void {
    const { id, clock } = this.#peer
    const [{ status }, now] = [this.#host.core, clock.now()]
    const { list, appliedList, serving } = status
    const observed = {
      ...leaderState.observe(status, leadership, this.#host.core.liveness(now), now),
      options: this.#options,
    }
    const isDelayed = this.#delaysOwnNotice(observed, now)
    const intents = new Map([...(observed.intents ?? [])].filter(([member]) => member !== id || !isDelayed))
    const situation = { ...observed, intents, ended: this.#ended(observed) }
    const isGathering = now < this.#notices.gathersUntil
    // A leader without a vote is about to hand over.
    const mayDecide =
      serving && votersOf(list).has(id) && !this.#isChanging && sameZxid(list.version, appliedList.version)
    const decision = mayDecide ? decide(situation) : undefined
    const movesVotes = decision?.step?.movesVotes === true && leaderState.refusal === undefined
    const isBusy = decision === undefined || list.former !== undefined || movesVotes
    const isNeeded = isBusy ? () => true : mayNeed(situation, this.#notices.linked, isGathering || isDelayed)
    const own = leaderState.answers.get(id)
    leaderState.answer(situation.list.members, member => (isDelayed && member.id === id) || isNeeded(member))
    if (leaderState.answers.get(id) !== own) this.#host.publish()
    if (decision === undefined) return
    const { step = stayCorrection(list, situation), waiting, failuresSurvived } = decision
    // Logging the first list rules out a downgrade, so autopilot leaves that step to the operator.
    if (sameZxid(list.version, ZERO)) {
      this.#publish({ failuresSurvived, waiting: [UNCONFIRMED] })
      return
    }
    if (step === undefined) leaderState.refusal = undefined
    this.#publish({
      failuresSurvived,
      waiting: leaderState.refusal === undefined ? waiting : [leaderState.refusal.reason],
    })
    if (step !== undefined && !isGathering && now >= (leaderState.refusal?.until ?? now))
      void this.#submit(step, leaderState)
  }

  /** Whether this leader keeps its vote for now, although it leaves or stops. */
  #delaysOwnNotice(situation: Situation, now: number): boolean {
    const { intent, leadsUntil } = this.#notices
    if (intent !== 'leaving' && intent !== 'stopping') return false
    const { standbys, isUp } = new EnsembleHealth(situation)
    return this.#isEndingSessions || (now < leadsUntil && standbys.some(isUp))
  }

  #endLeadership(): void {
    if (this.#leaderState === undefined) return
    this.#leaderState.ended.abort()
    this.#leaderState = undefined
    this.#publish({ failuresSurvived: undefined, waiting: [] })
  }

  async #submit(step: Step, leaderState: LeaderState): Promise<void> {
    const { change, reason } = step
    const { clock, protocol } = this.#peer
    this.#isChanging = true
    // Log the reason first, because a leader that removes itself may never get the response.
    if (!leaderState.refusal?.reason.endsWith(reason))
      this.#host.logger[step.isSilent ? 'debug' : 'info'](`autopilot ${reason}`)
    try {
      await submitChange(this.#host, this.#peer, change, { signal: leaderState.ended.signal })
      leaderState.refusal = undefined
      const decisions = [...this.#report.decisions, { at: clock.wall(), reason }].slice(-DECISIONS_KEPT)
      if (!step.isSilent) this.#publish({ decisions })
    } catch (error) {
      if (hasCode(error, 'BAD_VERSION') || hasCode(error, 'RECONFIG_IN_PROGRESS')) {
        this.#host.logger.info('autopilot decides again: another change of the members came first')
      } else if (!hasCode(error, 'CLOSED') || !this.#isEndingSessions) {
        const failure = `a change failed (${(error as Error).message}); it ${reason}`
        leaderState.refusal = { reason: failure, until: clock.now() + protocol.tickMs }
      }
    }
    this.#isChanging = false
    this.#check()
  }

  #publish(changes: Partial<AutopilotReport>): void {
    const report = { ...this.#report, ...changes }
    if (JSON.stringify(report) === JSON.stringify(this.#report)) return
    for (const reason of report.waiting)
      if (!this.#report.waiting.includes(reason)) this.#host.logger.info(`autopilot waits: ${reason}`)
    this.#report = report
    this.#host.autopilot = report
    this.#host.publish()
  }
}
