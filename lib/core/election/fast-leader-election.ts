/**
 * One leader election. Voters exchange votes in rounds and converge on the candidate with the most up-to-date log.
 * - The round never decreases. Votes of a lower round are never adopted, and a higher round clears the tally (E2).
 * - A voter's initial vote describes its durable state (E6).
 * - A voter decides only for a candidate that it has heard from directly, and that a quorum backs (E3, E4). Once the
 *   election has stalled, the word of a leader is enough: in a partial partition this peer may hear no other voter.
 * - The candidate's configuration defines that quorum (vote.ts).
 * - A damaged voter only listens (E7). So does a voter that has never synced with a leader, except at bootstrap (Z29).
 * ZooKeeper: FastLeaderElection.lookForLeader.
 */

import type { PeerId } from '../../model/ids.ts'
import type { FormerVoterSets } from '../../model/messages/log-summary.ts'
import type { Notification } from '../../model/messages/messages.ts'
import type { ProtocolOptions } from '../protocol-options.ts'
import { isQuorumInEach } from '../quorum/list-change.ts'
import type { Quorum } from '../quorum/quorum.ts'
import type { DiskState } from './first-start.ts'
import { LeaderSearch } from './leader-search.ts'
import { BallotBox, hasCandidate, isBetter, sameVote, type Vote, VotingRules, voteOf } from './vote.ts'

interface ElectionPeers {
  /** To every linked member. */
  announce(notification: Notification): void
  reply(to: PeerId, notification: Notification): void
  /** Members with a live link. */
  linked(): Iterable<PeerId>
}

export interface Decision {
  readonly vote: Vote
  readonly round: number
}

/** This voter's disk state, and whether the ensemble is bootstrapping. Implemented by candidacy.ts. */
export interface VoterState {
  readonly own: DiskState
  isFirstStart(): boolean
  /** The voters are persisting the bootstrap marker (first-start.ts). The election is not decided meanwhile. */
  isBootstrapping?(now: number): boolean
  /** The ensemble starts from the data of an origin, and this voter lacks some of them. */
  isBehindOrigin?(): boolean
}

interface ElectionDependencies {
  readonly self: PeerId
  readonly quorum: Quorum
  readonly peers: ElectionPeers
  readonly options: ProtocolOptions
  readonly repairing?: boolean
  /** While it is repairing, it announces its own log to the other copies (copied-voter.ts). */
  readonly isCopy?: boolean
  readonly voterState?: VoterState
  /** The former voter sets that this peer knows (quorum/list-change.ts). */
  readonly lists?: () => FormerVoterSets | undefined
  /** A configuration is committed, so a candidate whose log has none cannot win. */
  readonly listCommitted?: boolean
  readonly search?: LeaderSearch
  /** Whether this peer can win by a campaign whenever it could by this election. */
  readonly hasCampaign?: () => boolean
}

const ALWAYS_COUNTS: VoterState = { own: {}, isFirstStart: () => false }

export class FastLeaderElection {
  readonly #deps: ElectionDependencies
  readonly #self: PeerId
  readonly #rules: VotingRules
  readonly #voterState: VoterState
  readonly #ownVote: Vote
  /** Votes of this round, looking or not. */
  readonly #ballots: BallotBox
  /** Votes of leading and following peers, of any round. A joining peer finds the established leader through them. */
  readonly #established: BallotBox
  /** Peers that last announced that they are not candidates, or have never synced. Votes for them are stale. */
  readonly #withdrawn = new Set<PeerId>()
  readonly #unsynced = new Set<PeerId>()
  readonly #resend: ResendTimer
  readonly #isRetry: boolean
  /** Undefined once the election has stalled. */
  #stallsAt: number | undefined
  #round: number
  #vote: Vote
  /** When the wait for a better vote ends. Undefined while no quorum backs the current vote. */
  #finalizeAt: number | undefined

  constructor(deps: ElectionDependencies, ownVote: Vote, round: number, now: number) {
    this.#deps = deps
    this.#self = deps.self
    this.#rules = new VotingRules(deps.quorum, deps.listCommitted ?? false)
    this.#voterState = deps.voterState ?? ALWAYS_COUNTS
    const { hasFailed, stallsAt } = deps.search ?? new LeaderSearch(deps.options, now)
    this.#isRetry = hasFailed
    this.#stallsAt = now < stallsAt ? stallsAt : undefined
    this.#ownVote = ownVote
    this.#vote = ownVote
    this.#round = round
    this.#ballots = new BallotBox(deps.quorum)
    this.#established = new BallotBox(deps.quorum)
    this.#resend = new ResendTimer(deps.options.notificationMinMs, deps.options.notificationMaxMs, now)
  }

  /** Whether this peer's vote counts. Can change during an election, when the last voter joins a bootstrap. */
  get #votes(): boolean {
    return this.#rules.takesPart(this.#self, this.#vote) && !this.#deps.repairing && this.#counts(this.#voterState.own)
  }

  get round(): number {
    return this.#round
  }

  start(now: number): Decision | undefined {
    this.#announce()
    return this.#decide(now)
  }

  notification(): Notification {
    const role = this.#deps.repairing ? 'repairing' : 'looking'
    const vote = this.#deps.isCopy ? this.#ownVote : this.#vote
    const lists = vote.voterSets ? undefined : this.#deps.lists?.()
    const { own } = this.#voterState
    const announced = { kind: 'notification', role, ...vote, round: this.#round, ...own } as const
    return lists === undefined ? announced : { ...announced, lists }
  }

  onNotification(from: PeerId, heard: Notification, now: number): Decision | undefined {
    if (heard.role === 'repairing' || !hasCandidate(heard)) this.#withdrawn.add(from)
    else this.#withdrawn.delete(from)
    if (heard.unsynced) this.#unsynced.add(from)
    else this.#unsynced.delete(from)
    if (!this.#rules.takesPart(from, heard) || heard.role === 'repairing') {
      this.#ballots.remove(from)
      this.#established.remove(from)
      // An observer or a damaged voter seeks the leader. A voter replies, but does not count the vote (E5, E7).
      if (this.#votes && (heard.role === 'looking' || heard.role === 'repairing')) {
        this.#deps.peers.reply(from, this.notification())
      }
      return undefined
    }
    if (!this.#rules.takesPart(heard.leader, heard)) return undefined
    return heard.role === 'looking' ? this.#onLooking(from, heard, now) : this.#onSettled(from, heard, now)
  }

  /** Sends the current vote over the new link. */
  onLinked(peer: PeerId, now: number): Decision | undefined {
    this.#deps.peers.reply(peer, this.notification())
    return this.#decide(now)
  }

  /** The election stops waiting for this peer. Its vote in this round remains valid. */
  onUnlinked(peer: PeerId, now: number): Decision | undefined {
    this.#established.remove(peer)
    return this.#decide(now)
  }

  /** This voter's disk state has changed. */
  onVoterStateChanged(now: number): Decision | undefined {
    this.#announce()
    return this.#decide(now)
  }

  tick(now: number): Decision | undefined {
    if (this.#stallsAt !== undefined && now >= this.#stallsAt) this.#stallsAt = undefined
    if (this.#resend.ended(now)) {
      if (this.#candidateIsAbsent()) this.#nextRound()
      this.#announce()
    }
    return this.#decide(now)
  }

  /** True when a quorum backs a candidate that cannot lead in this round: it is unreachable, damaged or unsynced. */
  #candidateIsAbsent(): boolean {
    const { leader } = this.#vote
    if (leader === this.#self || (this.#candidateHeard() && !this.#isStranded())) return false
    if ([...this.#deps.peers.linked()].includes(leader) && !this.#hasWithdrawn(leader)) return false
    return [this.#vote, this.#ownVote].some(vote => this.#rules.quorumFor(vote).isQuorum(this.#backers()))
  }

  /** The candidate's voter sets have no quorum of backers. Those of another candidate may have one. */
  #isStranded(): boolean {
    return this.#vote.voterSets !== undefined && !this.#rules.quorumFor(this.#vote).isQuorum(this.#backers())
  }

  #nextRound(): void {
    this.#round += 1
    this.#vote = this.#ownVote
    this.#ballots.clear()
    this.#finalizeAt = undefined
  }

  get nextAt(): number {
    return Math.min(this.#resend.endsAt, ...[this.#finalizeAt, this.#stallsAt].filter(at => at !== undefined))
  }

  #onLooking(from: PeerId, heard: Notification, now: number): Decision | undefined {
    this.#established.remove(from)
    if (heard.round < this.#round) {
      // Only voters reply to a stale round. Two non-voters would reply to each other's replies forever.
      if (this.#votes) this.#deps.peers.reply(from, this.notification())
      return undefined
    }
    // Never adopt another peer's vote for this peer: it may describe a disk that this peer has lost since.
    const mayAdopt = heard.leader !== this.#self && this.#rules.canWin(heard)
    if (heard.round > this.#round) {
      this.#round = heard.round
      this.#ballots.clear()
      // The others count an origin's vote once they have heard every voter, which may be before the origin has.
      const onlyListens = !this.#votes && !this.#voterState.own.origin
      this.#vote = mayAdopt && (isBetter(heard, this.#ownVote) || onlyListens) ? voteOf(heard) : this.#ownVote
      this.#finalizeAt = undefined
      this.#announce()
    } else if (mayAdopt && isBetter(heard, this.#vote)) {
      this.#vote = voteOf(heard)
      this.#finalizeAt = undefined
      this.#announce()
    }
    this.#ballots.put(from, heard)
    return this.#decide(now)
  }

  #onSettled(from: PeerId, heard: Notification, now: number): Decision | undefined {
    if (heard.round === this.#round) this.#ballots.put(from, heard)
    this.#established.put(from, heard)
    const backers = this.#established.agreeing(
      each => each.leader === heard.leader && each.epoch === heard.epoch && this.#counts(each),
    )
    // With this peer the leader may have a quorum again, although its other followers are silent or out of reach.
    if (!this.#deps.repairing && !this.#voterState.own.unsynced && heard.epoch >= this.#ownVote.epoch)
      backers.push(this.#self)
    const announced = this.#established.get(heard.leader)
    const leads = heard.leader !== this.#self && announced !== undefined && this.#leads(announced)
    return leads && this.#rules.quorumFor(announced).isQuorum(backers) ? this.#follow(heard) : this.#decide(now)
  }

  /** A leader that suspects itself hears no quorum (core/liveness/quorum-check.ts). */
  #leads(announced: Notification): boolean {
    return announced.role === 'leading' && !announced.suspects && this.#rules.canWin(announced)
  }

  /** Leader and epoch identify an established ensemble. Its round may be older, and ours never decreases (E2). */
  #follow(heard: Notification): Decision {
    this.#round = Math.max(this.#round, heard.round)
    this.#vote = voteOf(heard)
    return { vote: this.#vote, round: this.#round }
  }

  /** The best linked peer that leads. One of an earlier epoch than this peer's has been replaced. */
  #bestLeader(): Notification | undefined {
    // The first leader needs this voter's promise, which counts only while all voters are linked.
    const lowest = this.#votes ? this.#ownVote.epoch : Math.max(1, this.#ownVote.epoch)
    const leaders = this.#established.agreeing(each => this.#leads(each) && each.epoch >= lowest)
    return leaders.map(peer => this.#established.get(peer)!).sort((a, b) => (isBetter(a, b) ? -1 : 1))[0]
  }

  /**
   * A voter never backs a candidate that is worse than itself. This peer may have adopted such a vote while it only
   * listened, before the last voter joined the bootstrap. Keeping that vote would deadlock the election.
   */
  #preferOwnVote(): void {
    if (!this.#votes || !isBetter(this.#ownVote, this.#vote)) return
    this.#vote = this.#ownVote
    this.#finalizeAt = undefined
    this.#announce()
  }

  /**
   * Decides when a quorum backs the candidate. It waits `finalizeWaitMs` for a better vote, unless every voter with a
   * live link already backs this one.
   */
  #decide(now: number): Decision | undefined {
    this.#preferOwnVote()
    if (this.#voterState.isBootstrapping?.(now)) return undefined
    const leader = this.#stallsAt === undefined ? this.#bestLeader() : undefined
    if (leader !== undefined) return this.#follow(leader)
    const backers = this.#backers()
    const quorum = this.#rules.quorumFor(this.#vote)
    const heard = this.#ballots.agreeing(() => true).map(peer => this.#ballots.get(peer)?.lists)
    const former = this.#rules.formerFor(this.#vote, [this.#deps.lists?.(), ...heard])
    if (
      !quorum.isQuorum(backers) ||
      !isQuorumInEach(former, backers) ||
      !this.#candidateHeard() ||
      this.#distrustsVotes()
    ) {
      this.#finalizeAt = undefined
      return undefined
    }
    this.#finalizeAt ??= now + this.#deps.options.finalizeWaitMs
    if (now < this.#finalizeAt && !this.#allLinkedAgree(quorum, backers)) return undefined
    return { vote: this.#vote, round: this.#round }
  }

  /**
   * After a failed role, a stalled election does not decide. Another candidate may not hear the quorum that this peer
   * hears, so it has to lead first. This peer's own voters may have moved on, or may not hear it.
   */
  #distrustsVotes(): boolean {
    if (!this.#isRetry || this.#stallsAt !== undefined) return false
    const { leader } = this.#vote
    return leader === this.#self
      ? this.#deps.hasCampaign?.() === true
      : this.#established.get(leader)?.role !== 'leading'
  }

  #backers(): PeerId[] {
    const backers = this.#ballots.agreeing(each => sameVote(each, this.#vote) && this.#counts(each))
    if (this.#votes) backers.push(this.#self)
    return backers
  }

  /** The candidate is this peer, or has announced in this round that it votes for itself or leads (E3). */
  #candidateHeard(): boolean {
    const { leader } = this.#vote
    if (leader === this.#self) return this.#votes && !this.#voterState.isBehindOrigin?.()
    return this.#ballots.get(leader)?.leader === leader && !this.#hasWithdrawn(leader)
  }

  /** The peer is no candidate any more. It may have lost its disk since it got the votes. */
  #hasWithdrawn(peer: PeerId): boolean {
    return this.#withdrawn.has(peer) || (this.#unsynced.has(peer) && !this.#voterState.isFirstStart())
  }

  #allLinkedAgree({ voters }: Quorum, backers: readonly PeerId[]): boolean {
    for (const peer of this.#deps.peers.linked()) if (voters.has(peer) && !backers.includes(peer)) return false
    return true
  }

  #counts({ unsynced }: DiskState): boolean {
    return !unsynced || this.#voterState.isFirstStart()
  }

  #announce(): void {
    this.#deps.peers.announce(this.notification())
  }
}

/**
 * Exponential back-off for resending the notification. A live link loses no messages, so a resend helps only with a
 * peer that was not ready for the first one.
 * ZooKeeper: fastleader.minNotificationInterval, maxNotificationInterval.
 */
class ResendTimer {
  readonly #maxMs: number
  #waitMs: number
  #at: number

  constructor(minMs: number, maxMs: number, now: number) {
    this.#maxMs = maxMs
    this.#waitMs = minMs
    this.#at = now + minMs
  }

  get endsAt(): number {
    return this.#at
  }

  /** True when it is time to resend. Doubles the next wait, up to the maximum. */
  ended(now: number): boolean {
    if (now < this.#at) return false
    this.#waitMs = Math.min(this.#waitMs * 2, this.#maxMs)
    this.#at = now + this.#waitMs
    return true
  }
}
