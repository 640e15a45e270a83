/**
 * Connects request processing to the current role. This peer's own clients use pipeline/request-pipeline.ts in every
 * role. Their writes go to the leader, which handles the writes of all peers in pipeline/leader/leader-requests.ts.
 * - The leader's request state lives as long as one leadership.
 * - Without a leader, requests wait and none is lost.
 */

import type { LinkId, PeerId, SessionId } from '../model/ids.js'
import { invariant } from '../model/invariant.js'
import type { Revalidated } from '../model/messages/messages.js'
import type { Proposal } from '../model/messages/proposal.js'
import type { Random } from '../model/random.js'
import { sameZxid } from '../model/zxid.js'
import type { Now } from './input.js'
import { leaderHandle, leaderMembers } from './leader-handle.js'
import type { LinkTable } from './link-table.js'
import type { Applied } from './operations/apply-txn.js'
import type { Outbox } from './outbox.js'
import { ForwardStation } from './pipeline/forward.js'
import { type LeaderAnswers, LeaderRequests } from './pipeline/leader/leader-requests.js'
import { TracedRequests } from './pipeline/leader/traced-requests.js'
import { RequestPipeline } from './pipeline/request-pipeline.js'
import type { ProtocolOptions } from './protocol-options.js'
import type { MemberLists } from './quorum/member-lists.js'
import type { StateMachine } from './state-machine.js'
import type { Access } from './tree/access.js'
import type { Leader } from './zab/leader.js'
import type { ZabEvents } from './zab/zab-dependencies.js'
import type { History } from './zab/zab-log.js'

export interface ServiceSetup {
  readonly self: PeerId
  readonly options: ProtocolOptions
  readonly random: Random
  readonly access: Access
  readonly outbox: Outbox
  readonly links: LinkTable
  readonly history: History
  readonly state: StateMachine
  readonly members: MemberLists
  /** The time of the current step. */
  readonly now: () => Now
}

/** The events of Zab that concern requests. */
type RequestEvents = Pick<
  ZabEvents,
  'handsOver' | 'forwarded' | 'revalidate' | 'touched' | 'pinged' | 'takeTouches' | 'refused' | 'synced' | 'revalidated'
>

export class Service {
  readonly clients: RequestPipeline
  /** Disk space is low, so requests that need more are refused. */
  storageLow = false
  readonly #setup: ServiceSetup
  #leaderRequests: LeaderRequests | undefined
  #leader: Leader | undefined

  constructor(setup: ServiceSetup) {
    this.#setup = setup
    const { self, options, random, access, outbox, state } = setup
    const storageLow = () => this.storageLow
    const replica = () => state.replica
    this.clients = new RequestPipeline({ self, options, random, access, outbox, replica, storageLow }, setup.now())
  }

  /** This peer leads and is a quorum by itself: no other peer can have ended a session. */
  get #isAlone(): boolean {
    return this.#leader?.isAlone ?? false
  }

  // --- roles begin and end

  /** This peer is the established leader and has applied its whole log. */
  lead(leader: Leader): void {
    const { self, options, access, outbox, links, history, state, members, random, now } = this.#setup
    invariant(sameZxid(history.applied, history.last), 'a leader applies all of its history before it serves')
    this.#leaderRequests = new LeaderRequests(
      {
        self,
        leader: leaderHandle(leader, history, outbox),
        members: leaderMembers(leader, members, links, random),
        replica: state.replica,
        options,
        access,
        answers: this.#answers(leader),
        spans: new TracedRequests({ self, now, put: effect => outbox.put(effect) }),
        storageLow: () => this.storageLow,
        ages: state.ages,
        lowestProtocol: () => links.lowestProtocol(members.inForce.members),
      },
      now(),
    )
    this.#leader = leader
    this.clients.resume(this.#leaderRequests, [], now())
  }

  /** This learner has caught up with the leader at the other end of `link`. */
  follow(link: LinkId): void {
    const { outbox, links, history, now } = this.#setup
    const station = new ForwardStation(outbox, link, links.protocolOf(link), this.clients.attachments.touches)
    this.clients.resume(station, history.unapplied(), now())
  }

  /** The role has ended: there is no leader. */
  suspend(): void {
    this.#leaderRequests?.end()
    this.#leaderRequests = undefined
    this.#leader = undefined
    this.clients.attachments.alone(this.#setup.now().monotonic)
  }

  /** Routes the leader's answers to the requesting peer, which may be this one. */
  #answers(leader: Leader): LeaderAnswers {
    const { self, outbox, now } = this.#setup
    return {
      answer: (to, message) => {
        if (to !== self) {
          // A learner that has reconnected resends its requests once it is active.
          const learner = leader.learners.get(to)
          if (learner?.stage === 'active') outbox.send(learner.link, message)
        } else if (message.kind === 'synced') this.clients.stations.synced(message, now())
        else if (message.kind === 'refused') this.clients.stations.refused(message, now())
        else this.#revalidated(message)
      },
    }
  }

  #revalidated(message: Revalidated): void {
    const { history, now } = this.#setup
    const isOfPeer = this.clients.attachments.confirmation.answered(message, history.committed)
    if (!isOfPeer) this.clients.revalidated(message, now())
  }

  // --- what happens meanwhile

  applied(proposal: Proposal, applied: Applied): void {
    this.#leaderRequests?.applied(proposal, applied.closedSession)
    if (proposal.txn.kind === 'reconfig') this.#leaderRequests?.endChange(this.#setup.now())
    this.clients.stations.applied(proposal, applied, this.#setup.now())
  }

  /** Something was committed: syncs may be due. */
  advanced(): void {
    this.#leaderRequests?.advanced()
  }

  /** A leader takes no more requests, because it hands over what it has proposed. */
  drain(): void {
    this.#leaderRequests?.drain()
  }

  /** Leader: syncs that wait for earlier proposals. */
  get pendingSyncs(): number {
    return this.#leaderRequests?.pendingSyncs ?? 0
  }

  /** Leader: when sessions end, unless their clients are heard. */
  get deadlines() {
    return this.#leaderRequests?.deadlines ?? []
  }

  heldUntil(session: SessionId, now: number): number | undefined {
    return this.clients.attachments.heldUntil(session, now, this.#isAlone)
  }

  /** Leader: ends sessions and znodes whose time is over. */
  expire(): void {
    this.#leaderRequests?.expire(this.#setup.now())
  }

  get nextAt(): number {
    return Math.min(this.#leaderRequests?.nextAt ?? Number.POSITIVE_INFINITY, this.clients.attachments.nextAt)
  }

  readonly events: RequestEvents = {
    handsOver: () => this.drain(),
    forwarded: (from, request) => this.#leaderRequests?.take(from, request, this.#setup.now()),
    revalidate: (from, request) => this.#leaderRequests?.revalidateFor(from, request, this.#setup.now()),
    touched: sessions => {
      for (const session of sessions) this.#leaderRequests?.touch(session, this.#setup.now())
    },
    pinged: number => {
      this.clients.attachments.confirmed(number, this.#setup.now().monotonic, this.#isAlone)
      this.advanced()
    },
    takeTouches: ping => this.clients.attachments.takeTouches(ping, this.#setup.now().monotonic),
    refused: message => this.clients.stations.refused(message, this.#setup.now()),
    synced: message => this.clients.stations.synced(message, this.#setup.now()),
    revalidated: message => this.#revalidated(message),
  }
}
