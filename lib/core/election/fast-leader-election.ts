/**
 * One election, from looking to a decision. Voters exchange votes in rounds and converge on the best one.
 * - The round never decreases. Votes of a lower round are never adopted, and a higher round clears the tally (E2).
 * - A voter's own vote says what its disk holds (E6).
 * - A voter decides only for a candidate that a quorum backs and that it has heard itself (E3, E4).
 * - Which quorum that is depends on the candidate's member list (voting-rules.ts).
 * - A damaged voter only listens (E7). So does one with a fresh disk, except at the first start of all voters (Z29).
 * ZooKeeper: FastLeaderElection.lookForLeader.
 */

import type { PeerId } from '../../model/ids.js'
import type { FormerLists } from '../../model/messages/log-summary.js'
import type { Notification } from '../../model/messages/messages.js'
import type { ProtocolOptions } from '../protocol-options.js'
import { isQuorumInEach } from '../quorum/list-change.js'
import type { Quorum } from '../quorum/quorum.js'
import { BallotBox } from './ballot-box.js'
import { Patience } from './election-timeout.js'
import type { DiskStanding } from './first-start.js'
import { hasCandidate, isBetter, sameVote, type Vote, voteOf } from './vote.js'
import { VotingRules } from './voting-rules.js'

export interface ElectionPort {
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

/** What this voter says of its disk, and whether all voters are at their first start (roles.ts). */
export interface Standing {
  readonly own: DiskStanding
  isFirstStart(): boolean
  /** The voters are saving the first start (bootstrap.ts). No election is decided meanwhile. */
  isFounding?(now: number): boolean
}

const NO_LISTS = (): undefined => undefined

const EVERYBODY_COUNTS: Standing = { own: {}, isFirstStart: () => false }

export class FastLeaderElection {
  readonly #self: PeerId
  readonly #rules: VotingRules
  readonly #port: ElectionPort
  readonly #options: ProtocolOptions
  readonly #repairing: boolean
  readonly #standing: Standing
  readonly #lists: () => FormerLists | undefined
  readonly #ownVote: Vote
  /** Votes of this round, looking or not. */
  readonly #ballots: BallotBox
  /** Votes of peers that are not looking, of any round. They lead a newcomer to the established leader. */
  readonly #established: BallotBox
  /** Peers whose last notification says that they do not stand, or are fresh. Votes for them are older than that. */
  readonly #withdrawn = new Set<PeerId>()
  readonly #fresh = new Set<PeerId>()
  readonly #patience: Patience
  #round: number
  #vote: Vote
  /** When the wait for a better vote ends; undefined while no quorum backs the present one. */
  #finalizeAt: number | undefined

  constructor(
    setup: {
      self: PeerId
      quorum: Quorum
      port: ElectionPort
      options: ProtocolOptions
      repairing?: boolean
      standing?: Standing
      /** What this peer knows of former member lists. */
      lists?: () => FormerLists | undefined
      /** A member list is committed, so a candidate whose log has none cannot win. */
      listCommitted?: boolean
    },
    ownVote: Vote,
    round: number,
    now: number,
  ) {
    this.#self = setup.self
    this.#rules = new VotingRules(setup.quorum, setup.listCommitted ?? false)
    this.#port = setup.port
    this.#options = setup.options
    this.#repairing = setup.repairing ?? false
    this.#standing = setup.standing ?? EVERYBODY_COUNTS
    this.#lists = setup.lists ?? NO_LISTS
    this.#ownVote = ownVote
    this.#vote = ownVote
    this.#round = round
    this.#ballots = new BallotBox(setup.quorum)
    this.#established = new BallotBox(setup.quorum)
    this.#patience = new Patience(setup.options.notificationMinMs, setup.options.notificationMaxMs, now)
  }

  /** Can change during an election, when the last voter of a first start is heard. */
  get #votes(): boolean {
    return this.#rules.takesPart(this.#self, this.#vote) && !this.#repairing && this.#counts(this.#standing.own)
  }

  get round(): number {
    return this.#round
  }

  /** Begins the election with the first notification. */
  start(now: number): Decision | undefined {
    this.#announce()
    return this.#decide(now)
  }

  /** What this peer says of itself at this moment. */
  notification(): Notification {
    const role = this.#repairing ? 'repairing' : 'looking'
    const lists = this.#vote.electorates ? undefined : this.#lists()
    const said = { kind: 'notification', role, ...this.#vote, round: this.#round, ...this.#standing.own } as const
    return lists === undefined ? said : { ...said, lists }
  }

  onNotification(from: PeerId, heard: Notification, now: number): Decision | undefined {
    if (heard.role === 'repairing' || !hasCandidate(heard)) this.#withdrawn.add(from)
    else this.#withdrawn.delete(from)
    if (heard.fresh) this.#fresh.add(from)
    else this.#fresh.delete(from)
    if (!this.#rules.takesPart(from, heard) || heard.role === 'repairing') {
      this.#ballots.remove(from)
      this.#established.remove(from)
      // An observer or a voter under repair asks for a leader. A voter answers, but does not count its vote (E5, E7).
      if (this.#votes && (heard.role === 'looking' || heard.role === 'repairing')) {
        this.#port.reply(from, this.notification())
      }
      return undefined
    }
    if (!this.#rules.takesPart(heard.leader, heard)) return undefined
    return heard.role === 'looking' ? this.#onLooking(from, heard, now) : this.#onSettled(from, heard, now)
  }

  /** A new link: the other side has not heard this vote. */
  onLinked(peer: PeerId, now: number): Decision | undefined {
    this.#port.reply(peer, this.notification())
    return this.#decide(now)
  }

  /** There is one voter fewer to wait for. Its vote in this round stands. */
  onUnlinked(peer: PeerId, now: number): Decision | undefined {
    this.#established.remove(peer)
    return this.#decide(now)
  }

  /** This voter's standing has changed. */
  onStanding(now: number): Decision | undefined {
    this.#announce()
    return this.#decide(now)
  }

  tick(now: number): Decision | undefined {
    if (this.#patience.ended(now)) {
      if (this.#isAbsent()) this.#beginAnew()
      this.#announce()
    }
    return this.#decide(now)
  }

  /**
   * True when a quorum backs a candidate that will not lead in this round. This peer has no link to it, or it is under
   * repair, or it has no history yet.
   */
  #isAbsent(): boolean {
    const { leader } = this.#vote
    if (leader === this.#self || (this.#candidateHeard() && !this.#isStranded())) return false
    const hasNothing = this.#fresh.has(leader) && !this.#standing.isFirstStart()
    if ([...this.#port.linked()].includes(leader) && !this.#withdrawn.has(leader) && !hasNothing) return false
    return [this.#vote, this.#ownVote].some(vote => this.#rules.quorumFor(vote).isQuorum(this.#backers()))
  }

  /** The candidate has gone, and its voters are not there. The voters of another candidate may be. */
  #isStranded(): boolean {
    return this.#vote.electorates !== undefined && !this.#rules.quorumFor(this.#vote).isQuorum(this.#backers())
  }

  #beginAnew(): void {
    this.#round += 1
    this.#vote = this.#ownVote
    this.#ballots.clear()
    this.#finalizeAt = undefined
  }

  get nextAt(): number {
    return Math.min(this.#patience.endsAt, this.#finalizeAt ?? Number.POSITIVE_INFINITY)
  }

  #onLooking(from: PeerId, heard: Notification, now: number): Decision | undefined {
    this.#established.remove(from)
    if (heard.round < this.#round) {
      // Only a voter answers, because only its round matters. A peer without a vote would get an answer to its answer,
      // without end.
      if (this.#votes) this.#port.reply(from, this.notification())
      return undefined
    }
    // This peer knows best what it has. Another peer's vote for it may be older than the loss of its disk.
    const mayAdopt = heard.leader !== this.#self && this.#rules.canWin(heard)
    if (heard.round > this.#round) {
      this.#round = heard.round
      this.#ballots.clear()
      this.#vote = mayAdopt && (isBetter(heard, this.#ownVote) || !this.#votes) ? voteOf(heard) : this.#ownVote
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
    const said = this.#established.get(heard.leader)
    const leads = heard.leader !== this.#self && said?.role === 'leading' && this.#rules.canWin(said)
    if (leads && this.#rules.quorumFor(said).isQuorum(backers)) {
      // Their round may be older, but the round of this peer never decreases (E2). To join, leader and epoch count, not
      // the round.
      this.#round = Math.max(this.#round, heard.round)
      this.#vote = voteOf(heard)
      return { vote: this.#vote, round: this.#round }
    }
    return this.#decide(now)
  }

  /**
   * A voter never backs a candidate that is worse than itself. But this peer may have adopted such a vote while it only
   * listened, until the last voter of a first start was heard. With that vote the voters would wait for each other.
   */
  #stand(): void {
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
    this.#stand()
    if (this.#standing.isFounding?.(now)) return undefined
    const backers = this.#backers()
    const quorum = this.#rules.quorumFor(this.#vote)
    const heard = this.#ballots.agreeing(() => true).map(peer => this.#ballots.get(peer)?.lists)
    const former = this.#rules.formerFor(this.#vote, [this.#lists(), ...heard])
    if (!quorum.isQuorum(backers) || !isQuorumInEach(former, backers) || !this.#candidateHeard()) {
      this.#finalizeAt = undefined
      return undefined
    }
    this.#finalizeAt ??= now + this.#options.finalizeWaitMs
    if (now < this.#finalizeAt && !this.#everybodyAgrees(quorum, backers)) return undefined
    return { vote: this.#vote, round: this.#round }
  }

  #backers(): PeerId[] {
    const backers = this.#ballots.agreeing(each => sameVote(each, this.#vote) && this.#counts(each))
    if (this.#votes) backers.push(this.#self)
    return backers
  }

  /** The candidate is this peer, or has said in this round that it votes for itself or leads (E3). */
  #candidateHeard(): boolean {
    const { leader } = this.#vote
    if (leader === this.#self) return this.#votes
    return this.#ballots.get(leader)?.leader === leader && !this.#withdrawn.has(leader)
  }

  #everybodyAgrees({ voters }: Quorum, backers: readonly PeerId[]): boolean {
    for (const peer of this.#port.linked()) if (voters.has(peer) && !backers.includes(peer)) return false
    return true
  }

  #counts({ fresh }: DiskStanding): boolean {
    return !fresh || this.#standing.isFirstStart()
  }

  #announce(): void {
    this.#port.announce(this.notification())
  }
}
