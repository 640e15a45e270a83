/**
 * The role state machine: looking → leading | following | observing → looking. ZooKeeper: QuorumPeer.run.
 * - A role inherits nothing from the previous one, whose storage operations have completed. Its links are closed, by
 *   the learner if that is receiving a snapshot.
 * - A peer casts its vote only when its storage queue is empty (E6).
 * - Every change is announced to all linked members, so the last notification on a live link is always current.
 */
import { silenceReasons } from '../model/health-causes.js'
import type { LinkId, OperationNumber, PeerId } from '../model/ids.js'
import type { LearnerInfo, Notification, PeerMessage, RoleName, VoteRequest } from '../model/messages/messages.js'
import { ZERO, type Zxid } from '../model/zxid.js'
import { Campaign, isNewerLog, needsLeader } from './election/campaign.js'
import { Candidacy, type CandidacyDependencies } from './election/candidacy.js'
import { type Decision, FastLeaderElection } from './election/fast-leader-election.js'
import { HeardNotifications } from './election/heard-notifications.js'
import { LeaderSearch } from './election/leader-search.js'
import { hasCandidate, isDamaged, type Vote } from './election/vote.js'
import { type DetectorDependencies, FailureDetector, type WaitingRequests } from './liveness/failure-detector.js'
import { LeaderWait } from './liveness/leader-wait.js'
import { ProbeTimeout } from './liveness/probe-timeout.js'
import { QuorumCheck } from './liveness/quorum-check.js'
import type { HandoverCause, PeerPhase } from './peer-status.js'
import { jointQuorum } from './quorum/list-change.js'
import { voterSetsOf } from './quorum/member-lists.js'
import { type Quorum, quorumOf } from './quorum/quorum.js'
import { HandoverPause } from './zab/handover.js'
import { Leader } from './zab/leader.js'
import { Learner } from './zab/learner.js'
import { LocalHealth } from './zab/local-health.js'
import type { SessionAges } from './zab/session-ages.js'
import type { ZabEvents } from './zab/zab-events.js'

interface RolesDependencies extends CandidacyDependencies {
  readonly events: ZabEvents
  readonly sessionAges: SessionAges
  readonly requests: WaitingRequests
}

interface Learning {
  readonly kind: 'learning'
  readonly learner: Learner
  readonly detector: FailureDetector
  readonly wait: LeaderWait
}

type Role =
  /** `election` is undefined until the storage operations of the previous role have completed. */
  | { readonly kind: 'looking'; readonly election: FastLeaderElection | undefined; readonly campaign?: Campaign }
  /** `granted`: the voters that have elected this peer, if it won by a campaign. */
  | { readonly kind: 'leading'; readonly leader: Leader; readonly check: QuorumCheck; readonly granted?: Set<PeerId> }
  | Learning

export class Roles {
  readonly candidacy: Candidacy
  readonly health: LocalHealth
  readonly #deps: RolesDependencies
  readonly #detection: DetectorDependencies
  /** The quorum system of the active configuration, as last announced. */
  #quorum: Quorum
  /** When a peer that is ineligible after a handover restarts the election. */
  #ineligibleUntil = Number.POSITIVE_INFINITY
  readonly #handoverPause: HandoverPause
  #role: Role = { kind: 'looking', election: undefined }
  #round = 0
  /** The role ends because its candidate has found a better one. That does not show that this peer must lead. */
  #wasOutvoted = false
  /** Undefined from the end of an established role until the next election. */
  #search: LeaderSearch | undefined
  /** The vote that decided the current role. */
  #vote: Vote | undefined
  readonly #heard: HeardNotifications
  /** LEARNERINFO that came before this peer finished its own election, or that waits until it is established. */
  readonly #earlyLearners = new Map<PeerId, { link: LinkId; info: LearnerInfo }>()

  constructor(deps: RolesDependencies) {
    this.#deps = deps
    this.#quorum = deps.members.quorum
    this.#heard = new HeardNotifications(deps.self, this.#quorum.voters)
    this.#handoverPause = new HandoverPause(deps.options.tickMs)
    this.candidacy = new Candidacy(deps, this.#heard, () => this.#role.kind === 'looking')
    this.health = new LocalHealth(deps.options)
    this.#detection = {
      ...deps,
      timeout: new ProbeTimeout(deps.options),
      notifications: () => this.#heard.all(),
      hasVote: () => this.#counts,
      announce: () => this.announce(),
    }
  }

  get leader(): Leader | undefined {
    return this.#role.kind === 'leading' ? this.#role.leader : undefined
  }
  get learner(): Learner | undefined {
    return this.#role.kind === 'learning' ? this.#role.learner : undefined
  }
  get #detector(): FailureDetector | undefined {
    return this.#role.kind === 'learning' ? this.#role.detector : undefined
  }
  /** This peer suspects its leader, which may be itself. */
  get #suspects(): boolean {
    return this.#role.kind === 'leading' ? this.#role.check.suspects : (this.#detector?.suspects ?? false)
  }
  get name(): RoleName {
    if (this.#role.kind === 'leading') return 'leading'
    if (this.#role.kind === 'looking') return 'looking'
    return this.#role.learner.role === 'observer' ? 'observing' : 'following'
  }
  /** Status shows a non-voting follower as `observing`. On the wire that role means damaged. */
  get shownName(): RoleName {
    return this.learner === undefined || this.#quorum.voters.has(this.#deps.self) ? this.name : 'observing'
  }
  get phase(): PeerPhase {
    if (this.#role.kind === 'leading') return this.#role.leader.phase
    return this.#role.kind === 'learning' ? this.#role.learner.phase : 'election'
  }
  get serving(): boolean {
    return this.caughtUp && !this.diverged
  }
  /** The state of this peer differs from the ensemble's, as far as is known (Z31). */
  get diverged(): boolean {
    return this.#deps.checksums.diverged || (this.learner?.suspended ?? false)
  }
  /** This peer has applied everything that was committed when it joined the ensemble. */
  get caughtUp(): boolean {
    return this.leader?.caughtUp ?? this.learner?.caughtUp ?? false
  }
  get #established(): boolean {
    return this.leader?.established ?? this.learner?.established ?? false
  }
  get leaderId(): PeerId | undefined {
    return this.#role.kind === 'leading' ? this.#deps.self : this.learner?.leader
  }
  get epoch(): number {
    return this.leader?.epoch || this.learner?.epoch || this.#deps.epochs.current
  }

  /**
   * The linked voters that are damaged or unsynced, if the others have no quorum until this peer has helped them to
   * sync. Empty if the others have a quorum without this peer, or would have none even then.
   */
  get neededBy(): readonly PeerId[] {
    const { damaged, unsynced } = this.candidacy.voterStates
    const { self } = this.#deps
    const uncounted = new Set([...damaged, ...unsynced])
    const helps = this.#established
      ? this.#quorum.voters.has(self) && !uncounted.has(self)
      : this.candidacy.isFirstStart()
    const others = [...this.#heard.all()].map(([peer]) => peer)
    if (!helps || !this.#quorum.isQuorum(others)) return []
    const counted = others.filter(id => !uncounted.has(id))
    return this.#quorum.isQuorum(counted) ? [] : others.filter(id => uncounted.has(id))
  }

  /**
   * The voters and possible voters that keep up with this peer's leader, of those that this peer has a link to.
   * A closed link shows at once, anything else with the leader's next ping.
   */
  get caughtUpMembers(): readonly PeerId[] {
    const { leaderId, epoch, phase } = this
    if (phase === 'election' || phase === 'discovery' || this.#detector?.suspects) return []
    const lagging = (this.leader ?? this.learner)?.lagging ?? []
    const follows = ({ role, unsynced, suspects, ...vote }: Notification) =>
      (role === 'following' || role === 'leading') &&
      !unsynced &&
      !suspects &&
      vote.leader === leaderId &&
      vote.epoch === epoch
    const others = [...this.#heard.all()].filter(([, heard]) => follows(heard)).map(([peer]) => peer)
    return [...others, ...(this.serving ? [this.#deps.self] : [])].filter(peer => !lagging.includes(peer))
  }

  /** True for a while after this peer has handed over. Its vote loses to all others. */
  isIneligible(now: number): boolean {
    return this.#handoverPause.isIneligible(now)
  }

  get handoverCause(): HandoverCause | undefined {
    return this.#handoverPause.cause
  }

  /** This process was paused. */
  stalled(ms: number, now: number): void {
    this.health.stalled(ms, now)
    this.#detector?.stalled(now)
  }

  /** Bytes of this peer arrive, and make no message yet. */
  onReceiving(peer: PeerId, link: LinkId, now: number): void {
    this.leader?.onTransfer(peer, now)
    if (link !== this.learner?.link) return
    this.learner.onReceiving(now)
    this.#detector?.onTransfer(now)
  }

  onLinked(peer: PeerId, link: LinkId, now: number): void {
    this.#detection.timeout.linked(peer, now)
    const role = this.#role
    if (role.kind === 'looking') this.#decided(role.election?.onLinked(peer, now), now)
    else this.#deps.outbox.send(link, this.#notification())
  }

  /** Ends an election or an unestablished role that is based on the static configuration: it cannot succeed. */
  onListCommitted(): void {
    const { members, events } = this.#deps
    const wasFixed = members.isFixed
    members.hearOfCommit()
    if (!wasFixed || this.#established) return
    if (this.#role.kind === 'looking') this.#lookAgain()
    else if (this.#vote?.voterSets === undefined) events.roleEnded('the ensemble has committed a dynamic configuration')
  }

  /** Discards what the peer sent over a link that is now closed. */
  forget(peer: PeerId): void {
    this.#heard.forget(peer)
    this.#earlyLearners.delete(peer)
  }

  onUnlinked(peer: PeerId, link: LinkId, now: number): void {
    this.forget(peer)
    const role = this.#role
    if (role.kind === 'looking') this.#decided(role.election?.onUnlinked(peer, now), now)
    else if (role.kind === 'leading') role.leader.onUnlinked(peer)
    else role.learner.onUnlinked(link)
  }

  onMessage(peer: PeerId, link: LinkId, message: PeerMessage, now: number): void {
    const role = this.#role
    if (role.kind === 'learning' && link === role.learner.link) {
      role.detector.onLeaderMessage(message, now)
      if (message.kind === 'probeAck') role.wait.onProbeAck()
    }
    if (message.kind === 'probe') return this.#deps.outbox.send(link, this.health.report(now))
    if (message.kind === 'probeRequest') return this.#detector?.onProbeRequest(message.leader)
    if (message.kind === 'notification') return this.#onNotification(peer, link, message, now)
    if (message.kind === 'voteRequest') return this.#onVoteRequest(link, message)
    if (message.kind === 'voteGrant') return role.kind === 'looking' ? role.campaign?.onGrant(peer) : undefined
    if (message.kind === 'learnerInfo') {
      if (role.kind === 'looking' || this.#defers(peer)) this.#earlyLearners.set(peer, { link, info: message })
      else if (role.kind === 'leading') this.#join(role.leader, peer, link, message, now)
      // The learner elected this peer from a stale vote. The notification saves it from waiting for its timeout.
      else this.#deps.outbox.send(link, this.#notification())
      return
    }
    if (role.kind === 'leading') role.leader.onMessage(peer, message, now)
    // An answer to a probe does not show that the other peer leads, so it postpones none of the learner's limits.
    else if (role.kind === 'learning' && link === role.learner.link && message.kind !== 'probeAck')
      role.learner.onMessage(message, now)
    // Any other message is left over from an earlier role of this peer, and is ignored.
  }

  onLogged(): void {
    this.leader?.onLogged()
    this.learner?.onLogged()
  }
  onEpochsSaved(op: OperationNumber, now: number): void {
    this.candidacy.onEpochsSaved(op)
    if (this.#deps.epochs.bootstrapMarkerSaved(op)) this.#onVoterStateChanged(now)
    this.leader?.onEpochsSaved(op)
    this.learner?.onEpochsSaved(op)
  }
  /** This peer's disk state has changed. */
  #onVoterStateChanged(now: number): void {
    const role = this.#role
    if (role.kind === 'looking') this.#decided(role.election?.onVoterStateChanged(now), now)
    else this.announce()
  }
  onSnapshotInstalled(): void {
    this.learner?.onSnapshotInstalled()
  }
  onCheckpointed(op: OperationNumber, zxid: Zxid): void {
    this.leader?.onCheckpointed(op, zxid)
  }
  onSyncStreamEnded(link: LinkId, zxid: Zxid): void {
    this.leader?.onSyncStreamEnded(link, zxid)
  }

  /** Time has passed, or an operation has completed. */
  tick(now: number): void {
    if (this.#quorum !== this.#deps.members.quorum) this.#onConfigurationChanged()
    if (now >= this.#ineligibleUntil) this.#lookAgain()
    const role = this.#role
    if (role.kind === 'leading') {
      if (this.#hasLostItsVoters(role.leader, role.granted))
        role.leader.stepDown('the voters that elected this peer have left')
      role.leader.tick(now)
      if (role.check.tick(now)) this.announce()
      if (role.check.suspects && this.#leaderless().length > 0)
        role.leader.stepDown('it hears no quorum, and a voter needs a leader')
      this.#admit(role.leader, now)
    } else if (role.kind === 'learning') {
      role.learner.tick(now)
      role.detector.tick(now)
      this.#reviewLeader(role, now)
    } else if (role.election !== undefined) {
      const { election, campaign } = role
      const decision = election.tick(now)
      if (decision !== undefined) this.#decided(decision, now)
      else if (campaign?.tick(now, this.#counts && !this.candidacy.isBootstrapping(now)))
        this.#decided({ vote: campaign.vote, round: election.round }, now, campaign.granted)
    } else if (this.#deps.outbox.drained) this.#elect(now)
  }

  /** Whether this peer's vote counts outside a bootstrap. */
  get #counts(): boolean {
    return !this.candidacy.repairing && !this.candidacy.own.unsynced
  }

  /** Leaves a peer that cannot lead, since the other voters may need this peer's vote (L1). */
  #reviewLeader({ learner, detector, wait }: Learning, now: number): void {
    const { self } = this.#deps
    const heard = this.#heard.get(learner.leader)
    if (heard?.role === 'looking' && wait.hasEnded(now))
      learner.leaveAfterSnapshot(`peer ${learner.leader} has not won its election`)
    if (heard?.suspects && this.#quorum.voters.has(self) && this.#leaderless().length > 0)
      learner.leaveAfterSnapshot(`peer ${learner.leader} hears no quorum, and a voter needs a leader`)
    // The detector does not count voters that pass on a vote for the silent leader. A bootstrap needs all links anyway.
    const isSilent = detector.suspects && (wait.hasEndedInSilence(now) || learner.established)
    if (
      isSilent &&
      this.#deps.epochs.current > 0 &&
      this.#counts &&
      this.#quorum.isQuorum([self, ...this.#leaderless()])
    )
      learner.leave(silenceReasons.suspected)
  }

  /** The linked voters that need a leader, apart from this peer's leader. */
  #leaderless(): PeerId[] {
    return [...this.#quorum.voters].filter(id => id !== this.leaderId && needsLeader(this.#heard.get(id)))
  }

  #onVoteRequest(link: LinkId, candidate: VoteRequest): void {
    const { outbox, log, epochs } = this.#deps
    const isNewer = isNewerLog({ zxid: log.last, epoch: epochs.current }, candidate)
    if ((this.#role.kind === 'looking' || this.#suspects) && this.#counts && !isNewer)
      outbox.send(link, { kind: 'voteGrant' })
  }

  /**
   * The winner of a campaign is established with the voters that have elected it. Any other may have a newer log, which
   * would end the discovery, although the quorum shows that its extra entries are not committed.
   */
  #defers(peer: PeerId): boolean {
    const role = this.#role
    return role.kind === 'leading' && !role.leader.established && role.granted?.has(peer) === false
  }

  #admit(leader: Leader, now: number): void {
    for (const [peer, { link, info }] of this.#earlyLearners) {
      if (this.#defers(peer)) continue
      this.#earlyLearners.delete(peer)
      this.#join(leader, peer, link, info, now)
    }
  }

  /** The active configuration has changed. */
  #onConfigurationChanged(): void {
    this.#quorum = this.#deps.members.quorum
    this.#heard.changeVoters(this.#quorum.voters)
    if (this.learner?.role === 'observer' && !this.candidacy.repairing)
      this.learner.leave('this observer may become a voter')
    else this.announce()
  }

  /** Restarts the election, because this peer's own vote has changed. */
  #lookAgain(): void {
    if (this.#role.kind !== 'looking') return
    this.#round = this.#role.election?.round ?? this.#round
    this.look('its vote has changed')
  }

  get nextAt(): number {
    const role = this.#role
    const never = Number.POSITIVE_INFINITY
    if (role.kind === 'leading') return Math.min(role.leader.nextAt, role.check.nextAt)
    if (role.kind === 'looking')
      return Math.min(role.election?.nextAt ?? never, role.campaign?.nextAt ?? never, this.#ineligibleUntil)
    return Math.min(role.learner.nextAt, role.detector.nextAt, role.detector.suspects ? role.wait.nextAt : never)
  }

  /** Ends any role. The election begins when the storage queue is empty. */
  look(reason: string): void {
    if (this.#established) this.#handoverPause.leaderEstablished()
    else if (!this.#wasOutvoted) this.#handoverPause.noLeaderEstablished()
    const role = this.#role
    if (this.#established) this.#search = undefined
    else if (role.kind !== 'looking') this.#search?.failed(role.kind === 'leading' && role.granted !== undefined)
    this.#wasOutvoted = false
    this.leader?.end(reason)
    this.learner?.end(reason)
    this.#role = { kind: 'looking', election: undefined }
    this.#vote = undefined
    this.#ineligibleUntil = Number.POSITIVE_INFINITY
  }

  /** Sends this peer's role to every linked member. */
  announce(): void {
    if (this.#role.kind === 'looking') return
    for (const [, link] of this.#deps.links.entries()) this.#deps.outbox.send(link, this.#notification())
  }

  #elect(now: number): void {
    const { self, links, outbox, options, members } = this.#deps
    // The best other candidate may have a configuration whose voters are gone, so the wait for it is limited.
    if (!members.isFixed && this.#handoverPause.isIneligible(now)) this.#ineligibleUntil = now + options.tickMs
    const reply = (to: PeerId, notification: Notification) => {
      const link = links.linkTo(to)
      if (link !== undefined) outbox.send(link, notification)
    }
    this.#search ??= new LeaderSearch(options, now)
    const campaign = this.#campaign(this.#search, now)
    const election = new FastLeaderElection(
      {
        self,
        quorum: quorumOf(members.configured),
        listCommitted: members.isCommitted,
        search: this.#search,
        hasCampaign: () => this.#counts && campaign?.replacesElection === true && !this.candidacy.isFirstStart(),
        options,
        repairing: this.candidacy.repairing,
        voterState: this.candidacy,
        lists: () => this.#deps.epochs.lists,
        peers: {
          announce: notification => {
            for (const [, link] of links.entries()) outbox.send(link, notification)
          },
          reply,
          linked: () => links.peers(),
        },
      },
      this.candidacy.ownVote(this.isIneligible(now)),
      this.#round + 1,
      now,
    )
    this.#role = { kind: 'looking', election, ...(campaign && { campaign }) }
    this.candidacy.reportWait()
    let decision = election.start(now)
    for (const [peer, heard] of this.#heard.all()) decision ??= election.onNotification(peer, heard, now)
    this.#decided(decision, now)
  }

  /** Undefined if this peer is no candidate. */
  #campaign(search: LeaderSearch, now: number): Campaign | undefined {
    const { self, members, checksums } = this.#deps
    const vote = this.candidacy.ownVote(false)
    const isCandidate = vote.voterSets === undefined ? members.quorum.voters.has(self) : hasCandidate(vote)
    if (!isCandidate || checksums.diverged) return undefined
    const deps = { ...this.#deps, heard: this.#heard, quorum: this.#leaderQuorum() }
    return new Campaign(deps, vote, search, this.isIneligible(now))
  }

  /** After an offline change of a static configuration, a leader also needs a quorum of the former voters. */
  #leaderQuorum(): Quorum {
    const { members, epochs } = this.#deps
    return members.logged === undefined ? jointQuorum(members.quorum, () => epochs.former) : members.quorum
  }

  #onNotification(peer: PeerId, link: LinkId, heard: Notification, now: number): void {
    this.#heard.hear(peer, heard)
    if (heard.voterSets !== undefined && this.candidacy.hearOfList()) this.#lookAgain()
    this.candidacy.isBootstrapping(now)
    if (heard.lists !== undefined) this.#deps.epochs.hear(heard.lists)
    this.candidacy.reportWait()
    const role = this.#role
    if (role.kind === 'looking') {
      this.#decided(role.election?.onNotification(peer, heard, now), now)
      return
    }
    if (heard.role === 'looking' || heard.role === 'repairing') this.#deps.outbox.send(link, this.#notification())
    // A learner repeats its notification while a transfer of this peer arrives (host/links/link.ts).
    else if (!heard.suspects) this.leader?.onTransfer(peer, now)
    if (
      role.kind === 'learning' &&
      peer === role.learner.leader &&
      !role.learner.established &&
      this.#willNotLead(heard)
    ) {
      this.#wasOutvoted = true
      role.learner.leaveAfterSnapshot(`peer ${peer} is not going to lead`)
    }
    if (this.#isOvertakenBy(heard)) {
      const reason = `peer ${heard.leader} leads a later epoch`
      if (role.kind === 'leading') role.leader.stepDown(reason)
      else role.learner.leave(reason)
    } else if (this.#detector?.suspects && heard.role === 'leading' && !heard.suspects && peer !== this.leaderId)
      this.learner?.leave(`its leader is silent, and peer ${peer} leads`)
  }

  /** A quorum has promised a later epoch to another leader, so this peer's epoch can commit nothing more. */
  #isOvertakenBy({ role, leader, epoch }: Notification): boolean {
    return (
      this.#established && role !== 'looking' && role !== 'repairing' && leader !== this.leaderId && epoch > this.epoch
    )
  }

  /** True when the elected peer will not lead: it has another role, another vote or a later round. */
  #willNotLead(heard: Notification): boolean {
    if (heard.role === 'leading') return false
    return heard.role !== 'looking' || heard.leader !== this.learner?.leader || heard.round > this.#round
  }

  #decided(decision: Decision | undefined, now: number, granted?: Set<PeerId>): void {
    if (decision === undefined) return
    const { self, outbox, events, epochs, log, checksums, options, links, members } = this.#deps
    const firstStart = this.candidacy.isFirstStart()
    this.#round = decision.round
    this.#vote = decision.vote
    this.#ineligibleUntil = Number.POSITIVE_INFINITY
    if (decision.vote.leader === self) {
      const staticQuorum = jointQuorum(this.#quorum, () => epochs.former)
      const leader = new Leader(
        {
          self,
          get quorum() {
            return members.logged === undefined ? staticQuorum : members.quorum
          },
          reconfigurable: this.candidacy.reconfigurable,
          outbox,
          events,
          epochs,
          log,
          checksums,
          handoverPause: this.#handoverPause,
          health: this.health,
          sessionAges: this.#deps.sessionAges,
          options,
          firstStart,
          isUnsynced: voter => this.#heard.get(voter)?.unsynced === true,
        },
        now,
      )
      const check = new QuorumCheck(leader, this.#deps, this.#search?.backOff ?? 1, now)
      this.#role = { kind: 'leading', leader, check, ...(granted && { granted }) }
      leader.start()
      this.#admit(leader, now)
    } else {
      const role = this.candidacy.roleUnder(decision.vote.leader)
      const link = links.linkTo(decision.vote.leader)
      if (link === undefined) return this.look('there is no link to the elected leader')
      const learner = new Learner(
        {
          leader: decision.vote.leader,
          role,
          outbox,
          events,
          epochs,
          checksums,
          sessionAges: this.#deps.sessionAges,
          options,
          protocol: links.protocolOf(link),
          repairing: this.candidacy.repairing,
          firstStart: firstStart && this.candidacy.voterStates.firstStart.origins.length > 0,
        },
        log,
        link,
        now,
      )
      const detector = new FailureDetector(this.#detection, learner, now)
      this.#role = { kind: 'learning', learner, detector, wait: new LeaderWait(options, now) }
      learner.start()
      this.#earlyLearners.clear()
    }
    this.announce()
  }

  /** True when this unestablished leader has no quorum among its followers and the voters that still back it. */
  #hasLostItsVoters(leader: Leader, granted: ReadonlySet<PeerId> | undefined): boolean {
    if (leader.established) return false
    const { self } = this.#deps
    const coming = [...this.#heard.all()].filter(([peer, heard]) =>
      granted === undefined
        ? heard.leader === self && !isDamaged(heard) && (heard.role !== 'looking' || heard.round === this.#round)
        : granted.has(peer) && (heard.leader === self || needsLeader(heard)),
    )
    const present = [...leader.learners.values()].filter(each => each.votes && !each.unsynced)
    return !leader.quorum.isQuorum([self, ...present.map(each => each.peer), ...coming.map(([peer]) => peer)])
  }

  #join(leader: Leader, peer: PeerId, link: LinkId, info: LearnerInfo, now: number): void {
    // A learner syncs once per link. It must reconnect to start over.
    if (leader.learners.has(peer)) {
      this.#deps.outbox.disconnect(link, `peer ${peer} sent LEARNERINFO twice on one link; closing the link`)
      leader.onUnlinked(peer)
    } else leader.join(peer, link, info, now)
  }

  #notification(): Notification {
    const { lists } = this.#deps.epochs
    const { logged } = this.#deps.members
    const vote: Vote = this.#vote ?? { leader: this.#deps.self, zxid: ZERO, epoch: 0 }
    // A joining peer follows a leader only if a quorum names it with the same epoch. So the leader and its learners
    // all switch to the new epoch at UPTODATE.
    const isKnown = this.leader?.caughtUp ?? this.learner?.established ?? false
    const epoch = isKnown ? this.epoch : vote.epoch
    const voterSets = logged === undefined ? vote.voterSets : voterSetsOf(logged)
    return {
      kind: 'notification',
      role: this.name,
      leader: vote.leader,
      zxid: vote.zxid,
      epoch,
      round: this.#round,
      ...this.candidacy.own,
      ...(voterSets ? { voterSets } : lists && { lists }),
      ...(this.#suspects && { suspects: true }),
    }
  }
}
