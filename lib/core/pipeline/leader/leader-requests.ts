/**
 * The leader's side of all requests, from its own clients and from learners. It prepares and proposes writes, answers
 * syncs, moves and expires sessions, and deletes unused containers and expired TTL znodes.
 * There is one instance per leadership, created once the leader is established and has applied its whole log.
 */
import type { RefusalCode } from '../../../model/errors.js'
import type { PeerId, SessionId } from '../../../model/ids.js'
import type { ForwardedRequest, Refused, Revalidate, Revalidated, Synced } from '../../../model/messages/messages.js'
import { LOGGED_LISTS_SINCE } from '../../../model/messages/peer-protocol.js'
import type { Proposal } from '../../../model/messages/proposal.js'
import type { SessionRecord } from '../../../model/tree/session-record.js'
import { sameZxid, ZERO, type Zxid } from '../../../model/zxid.js'
import type { Now } from '../../input.js'
import type { LeaderMembers } from '../../operations/operation.js'
import type { ProtocolOptions } from '../../protocol-options.js'
import type { Replica } from '../../replica.js'
import { DeniedSessions } from '../../session/denied-sessions.js'
import { samePassword } from '../../session/same-password.js'
import type { Access } from '../../tree/access.js'
import type { LifetimeAges } from '../../tree/lifetime-ages.js'
import type { Submission } from '../submission.js'
import { Housekeeping } from './housekeeping.js'
import { type ForwardedWrite, PrepareStation, type Proposer } from './prepare.js'
import { Reaper } from './reaper.js'
import { SyncBarrier } from './sync-barrier.js'
import type { TracedRequests } from './traced-requests.js'

/** Delivered to the peer's own client side, or sent to a learner. */
export interface LeaderAnswers {
  answer(to: PeerId, message: Refused | Synced | Revalidated): void
}

/** What request processing needs from the Zab leader. */
export interface LeaderHandle extends Proposer {
  /**
   * `proof` is the ping that proves, once a quorum has answered it, that this peer leads after `now`. `confirmedPing`
   * is the last ping that a quorum has answered.
   */
  proof(now: number): number
  readonly confirmedPing: number
  readonly lastProposed: Zxid
  readonly committed: Zxid
}

export class LeaderRequests implements Submission {
  readonly #self: PeerId
  readonly #leader: LeaderHandle
  readonly #members: LeaderMembers
  readonly #answers: LeaderAnswers
  readonly #station: PrepareStation
  readonly #spans: TracedRequests
  readonly #barrier = new SyncBarrier()
  /** Revalidations of sessions whose closeSession is proposed. Answered at its commit, or resent to the next leader. */
  #ending: { readonly from: PeerId; readonly session: SessionId }[] = []
  /**
   * Revalidations that wait for a heartbeat to prove that this peer still leads. A deposed leader could otherwise
   * resume a session that its successor has closed (C16), or deny one that its successor has created (S2).
   */
  #asked: { readonly from: PeerId; readonly question: Revalidate; readonly proof: number }[] = []
  readonly #denied = new DeniedSessions()
  readonly #housekeeping: Housekeeping
  readonly #reaper: Reaper
  #draining = false

  constructor(
    setup: {
      self: PeerId
      leader: LeaderHandle
      members: LeaderMembers
      replica: Replica
      options: ProtocolOptions
      access: Access
      answers: LeaderAnswers
      spans: TracedRequests
      storageLow: () => boolean
      lowestProtocol: () => number
      ages: LifetimeAges
    },
    now: Now,
  ) {
    this.#self = setup.self
    this.#leader = setup.leader
    this.#answers = setup.answers
    this.#spans = setup.spans
    this.#station = new PrepareStation({ ...setup, proposer: setup.leader }, now)
    this.#housekeeping = new Housekeeping(setup.options.tickMs, setup.replica.sessions.all(), now.monotonic)
    this.#reaper = new Reaper(setup.replica.tree, setup.ages, setup.options, now.monotonic)
    this.#members = setup.members
    // An ensemble with data waits for its operator, because no earlier release can read a log with a configuration.
    const isNew = sameZxid(setup.leader.lastProposed, ZERO) && setup.lowestProtocol() >= LOGGED_LISTS_SINCE
    if (isNew && setup.options.reconfigEnabled) this.#station.logList(setup.members, now)
    this.endChange(now)
  }

  /** Leaves the joint configuration once it is committed. A leader that is no longer a voter then stops proposing. */
  endChange(now: Now): void {
    const members = this.#members
    if (members.list.former !== undefined && !members.isChanging) this.#station.logList(members, now)
    if (!members.isVoter) this.drain()
  }

  understands(): boolean {
    return true
  }

  submit(request: ForwardedRequest, now: Now): void {
    this.take(this.#self, request, now)
  }

  /**
   * This peer is closing. New requests are left to the next leader, so that everything proposed can be committed and
   * handed over.
   */
  drain(): void {
    this.#draining = true
  }

  take(from: PeerId, request: ForwardedRequest, now: Now): void {
    if (this.#draining) return
    const { session, cxid } = request
    const span = this.#spans.begin(from, request)
    if (this.#denied.refuses(from, request)) return this.#refuse(from, request, span, 'SESSION_MOVED')
    this.#housekeeping.touch(session, now.monotonic)
    if (request.request.kind !== 'sync') {
      const before = this.#leader.lastProposed
      const code = this.#station.take(from, request as ForwardedWrite, now)
      if (code !== undefined) return this.#refuse(from, request, span, code)
      if (span !== undefined && !sameZxid(before, this.#leader.lastProposed))
        this.#spans.proposed(span, this.#leader.lastProposed)
      // The timeout starts now, not when the txn is applied here: this peer's own disk may be slow or stuck (S3).
      if (request.request.kind === 'createSession')
        this.#housekeeping.opened(session, request.request.timeoutMs, now.monotonic)
    } else if (!this.#station.ownedBy(from, session)) {
      this.#refuse(from, request, span, 'SESSION_MOVED')
    } else {
      this.#barrier.add({
        from,
        session,
        cxid,
        zxid: this.#leader.lastProposed,
        proof: this.#leader.proof(now.monotonic),
        span,
      })
      this.advanced()
    }
  }

  #refuse(
    to: PeerId,
    { session, cxid }: Pick<Refused, 'session' | 'cxid'>,
    span: number | undefined,
    code: RefusalCode,
  ): void {
    this.#spans.end(span, { outcome: 'not-applied', code })
    this.#answers.answer(to, { kind: 'refused', session, cxid, code })
  }

  /** The leadership has ended. */
  end(): void {
    this.#spans.abandon()
  }

  revalidate(request: Revalidate, now: Now): void {
    this.revalidateFor(this.#self, request, now)
  }

  revalidateFor(from: PeerId, question: Revalidate, now: Now): void {
    if (this.#recordOf(question) !== undefined) this.#housekeeping.touch(question.session, now.monotonic)
    this.#asked.push({ from, question, proof: this.#leader.proof(now.monotonic) })
    this.advanced()
  }

  get pendingSyncs(): number {
    return this.#barrier.size
  }

  get deadlines() {
    return this.#housekeeping.deadlines
  }

  touch(session: SessionId, now: Now): void {
    this.#housekeeping.touch(session, now.monotonic)
  }

  /** Called in every step, so at least once per heartbeat, as the expiry queue requires. */
  expire(now: Now): void {
    if (this.#draining) return
    for (const session of this.#housekeeping.expired(now.monotonic)) this.#station.close(session, now)
    for (const request of this.#reaper.due(now.monotonic)) this.#station.reap(request, now)
  }

  get nextAt(): number {
    return this.#draining ? Number.POSITIVE_INFINITY : Math.min(this.#housekeeping.nextAt, this.#reaper.nextAt)
  }

  /** After a commit or a confirmed heartbeat, answers the syncs and revalidations that waited for it. */
  advanced(): void {
    const { confirmedPing } = this.#leader
    const proved = this.#asked.filter(each => each.proof <= confirmedPing)
    if (proved.length > 0) this.#asked = this.#asked.filter(each => each.proof > confirmedPing)
    for (const { from, question } of proved) this.#answerQuestion(from, question)
    for (const { from, session, cxid, zxid, span } of this.#barrier.take(
      this.#leader.committed,
      this.#leader.confirmedPing,
    )) {
      this.#spans.end(span, { outcome: 'ok', zxid })
      this.#answers.answer(from, { kind: 'synced', session, cxid, zxid })
    }
  }

  applied(proposal: Proposal, closed: SessionId | undefined): void {
    this.#station.committed(proposal.zxid)
    this.#spans.applied(proposal)
    const { txn } = proposal
    if (txn.kind === 'createSession') this.#station.opened(txn.session)
    if (closed !== undefined) {
      this.#housekeeping.closed(closed)
      this.#station.closed(closed)
      for (const { from, session } of this.#ending) {
        if (session === closed)
          this.#answers.answer(from, { kind: 'revalidated', session, valid: false, proposed: proposal.zxid })
      }
      this.#ending = this.#ending.filter(each => each.session !== closed)
    }
  }

  /** A wrong password is answered like an unknown session and does not affect the session's owner (S7). */
  #answerQuestion(from: PeerId, question: Revalidate): void {
    const { session } = question
    if (this.#station.isEnding(session)) {
      this.#ending.push({ from, session })
      return
    }
    const valid = this.#recordOf(question) !== undefined
    if (valid) this.#moved(session, from)
    else if (this.#station.session(session) === undefined) this.#denied.add(question)
    this.#answers.answer(from, { kind: 'revalidated', session, valid, proposed: this.#leader.lastProposed })
  }

  /**
   * The session moves to the peer `to`. The syncs of its former attachment are refused: the new attachment may reuse
   * their cxids, and would mistake their answers for its own (C8).
   */
  #moved(session: SessionId, to: PeerId): void {
    this.#station.moved(session, to)
    for (const sync of this.#barrier.remove(session)) this.#refuse(sync.from, sync, sync.span, 'SESSION_MOVED')
  }

  #recordOf({ session, password }: Revalidate): SessionRecord | undefined {
    const record = this.#station.session(session)
    return record !== undefined && samePassword(record.password, password) ? record : undefined
  }
}
