/**
 * What this peer may do in an election: whether it stands, whether its vote counts, and what it waits for.
 * - A damaged peer takes part without counting (election/damaged-voter.ts).
 * - So does one with a fresh disk, except at a first start (election/first-start.ts).
 * - There is no first start once a member list is in the log (quorum/member-lists.ts).
 */

import type { OperationNumber, PeerId } from '../model/ids.js'
import type { MemberRole } from '../model/members/ensemble-config.js'
import { FOUNDERS_SINCE, LOGGED_LISTS_SINCE } from '../model/messages/peer-protocol.js'
import { MAX_EPOCH, sameZxid, ZERO } from '../model/zxid.js'
import { Founding } from './election/bootstrap.js'
import type { Standing } from './election/fast-leader-election.js'
import { type DiskStanding, describeWait, isFirstStart, standingOf } from './election/first-start.js'
import type { HeardNotifications, VoterStandings } from './election/heard-notifications.js'
import type { Vote } from './election/vote.js'
import type { LinkTable } from './link-table.js'
import type { FirstStartWait, ListChangeWait } from './peer-status.js'
import type { ProtocolOptions } from './protocol-options.js'
import { describeListChange, waitsForFormer } from './quorum/list-change.js'
import { electoratesOf, type MemberLists } from './quorum/member-lists.js'
import type { Quorum } from './quorum/quorum.js'
import type { EpochKeeper } from './zab/epochs.js'
import type { StateMarks } from './zab/state-marks.js'
import type { ZabPort } from './zab/zab-dependencies.js'
import type { History } from './zab/zab-log.js'

export interface CandidacySetup {
  readonly self: PeerId
  readonly members: MemberLists
  readonly options: ProtocolOptions
  readonly links: LinkTable
  readonly port: ZabPort
  readonly epochs: EpochKeeper
  readonly history: History
  readonly marks: StateMarks
  /** This peer's history was damaged. It does not count until it has a leader's history. */
  readonly damaged: boolean
}

export class Candidacy implements Standing {
  readonly #setup: CandidacySetup
  readonly #heard: HeardNotifications
  readonly #isLooking: () => boolean
  readonly #founding: Founding
  #damaged: boolean
  /** Some peer has a member list in its log. It may make this peer a voter. */
  #heardOfList = false
  /** The last reason for waiting that was reported. */
  #toldWait: string | undefined

  constructor(setup: CandidacySetup, heard: HeardNotifications, isLooking: () => boolean) {
    this.#setup = setup
    this.#heard = heard
    this.#isLooking = isLooking
    this.#founding = new Founding(setup.epochs)
    this.#damaged = setup.damaged
  }

  get #quorum(): Quorum {
    return this.#setup.members.quorum
  }

  /** The history of this peer is damaged and not yet repaired. */
  get repairing(): boolean {
    return this.#damaged
  }
  /** What the voters say of their disks, this peer included. */
  get voterStandings(): VoterStandings {
    return this.#heard.standings(this.own, this.#damaged)
  }

  onEpochsSaved(op: OperationNumber): void {
    if (!this.#damaged || op !== this.#setup.epochs.repairEnds) return
    this.#damaged = false
    this.#setup.port.report('info', 'repaired: this peer holds the history of the ensemble again')
  }

  /** Another peer has a member list in its log. True if that changes this peer's own vote. */
  hearOfList(): boolean {
    const isNews = !this.#heardOfList
    this.#heardOfList = true
    return isNews && this.#setup.members.isFixed && !this.#quorum.voters.has(this.#setup.self)
  }

  ownVote(standsAside: boolean): Vote {
    const { self, history, epochs, marks, members } = this.#setup
    const isVoter = this.#quorum.voters.has(self)
    const byOptions = members.isFixed && (isVoter || !this.#heardOfList)
    const votes = (isVoter || !byOptions) && !this.#damaged
    // A peer with a wrong state could serve no clients, so it leaves leading to others, although its log would do
    // (Z31). So does a peer whose log was too slow.
    const ownVote: Vote =
      votes && !marks.diverged && !standsAside
        ? { leader: self, zxid: history.last, epoch: epochs.current }
        : { leader: self, zxid: ZERO, epoch: 0 }
    if (byOptions) return ownVote
    const stands = votes && !epochs.fresh && members.mayLead(self)
    return { ...ownVote, electorates: stands ? electoratesOf(members.inForce) : [] }
  }

  /** A peer that may get a vote acknowledges proposals like a voter. */
  roleUnder(leader: PeerId): MemberRole {
    const { self, links } = this.#setup
    const mayGetVote = this.reconfigurable && links.protocolWith(leader) >= LOGGED_LISTS_SINCE
    return this.#damaged || !(this.#quorum.voters.has(self) || mayGetVote) ? 'observer' : 'participant'
  }

  /** What a first start waits for, as far as this peer knows. Undefined when this peer has a history itself (Z29). */
  get firstStartWait(): FirstStartWait | undefined {
    const { self, members } = this.#setup
    return this.#isFresh && members.isFixed && this.#quorum.voters.has(self)
      ? this.voterStandings.firstStart
      : undefined
  }

  /** What a changed member list waits for, as far as this peer knows. */
  get listChangeWait(): ListChangeWait | undefined {
    const { self, epochs, links, members } = this.#setup
    if (!this.#isLooking() || !members.isFixed || epochs.former.length === 0) return undefined
    return waitsForFormer(epochs.former, this.#quorum.voters, new Set([self, ...links.peers()]))
  }

  get #isFresh(): boolean {
    return this.#setup.epochs.fresh && (this.#quorum.voters.has(this.#setup.self) || this.reconfigurable)
  }

  get reconfigurable(): boolean {
    return this.#setup.options.reconfigEnabled || this.#heardOfList || !this.#setup.members.isFixed
  }

  isFirstStart(): boolean {
    return this.#setup.members.isFixed && isFirstStart(this.voterStandings.firstStart)
  }

  /** A single voter needs no mark: no other voter has to count it. */
  isFounding(now: number): boolean {
    const { voters } = this.#quorum
    const { self, links, members } = this.#setup
    if (!this.#isLooking() || !members.isFixed || voters.size === 1 || !voters.has(self)) return false
    const said = [...this.#heard.all()].map(([, notification]) => notification)
    const epoch = Math.max(0, ...said.map(each => each.epoch))
    // No epoch can follow the last one, so a peer that has promised it must not take others there.
    const promised = Math.max(epoch, ...said.map(each => each.promised ?? 0).filter(each => each < MAX_EPOCH))
    const { firstStart, fresh } = this.voterStandings
    // An earlier release never saves the mark.
    const late = fresh.filter(id => id === self || links.protocolWith(id) >= FOUNDERS_SINCE)
    return this.#founding.lasts({ firstStart, fresh: late }, { epoch, promised }, now)
  }

  get own(): DiskStanding {
    const { self, epochs, history } = this.#setup
    const votes = this.#quorum.voters.has(self)
    const own = standingOf(this.#isFresh, votes && sameZxid(history.last, ZERO), votes && epochs.origin)
    return own.blank && epochs.accepted > epochs.current ? { ...own, promised: epochs.accepted } : own
  }

  /** Reports why this peer's vote has no effect: once, and again when the reason changes. */
  tellWait(): void {
    const wait = this.#isLooking() ? this.firstStartWait : undefined
    const change = this.listChangeWait
    const first = wait === undefined || isFirstStart(wait) ? undefined : describeWait(this.#setup.self, wait)
    const said = change === undefined ? first : describeListChange(this.#quorum.voters, change)
    if (said !== undefined && said !== this.#toldWait) this.#setup.port.report('info', said)
    this.#toldWait = said
  }
}
