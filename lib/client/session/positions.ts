/**
 * How far a client is in the log, and its waits for the position of another client (C33).
 *
 * - A position is reached when the client's reads have it, and all its mirrors that are live or catching up.
 * - A client of `connect()` that moves to another server keeps its leader for a second. Each deploy makes it move.
 * - Beside a peer, a wait costs no message: the peer reports its progress. A `sync` follows only after 50 ms.
 * - At most one `sync` is in flight. It ends each wait that began before it, because the zxid may be lost or forged.
 * - A received position never raises `lastZxidSeen`, so a forged one cannot keep the client from attaching.
 * - Waits count ticks, so a stall of this process is one tick, however long it is.
 */
import type { ErrorCode, ZooKeeperError } from '../../model/errors.ts'
import type { Request } from '../../model/messages/request.ts'
import type { ResponseAt } from '../../model/messages/response.ts'
import { isAfter, later, sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import type { Channel, ReplicaProgress } from '../channel/channel.ts'
import type { FeedGate } from './feed-gate.ts'

/** How a wait ends. `no-leader` also stands for a client that has ended. `late`: a second has passed. */
export type Reach = 'reached' | 'no-leader' | 'late'

/** The parts of session.ts that are needed here. */
interface Session {
  readonly channel: Pick<Channel, 'clock' | 'nextProgress'> & { readonly isTakingOver?: boolean | undefined }
  readonly gate: Pick<FeedGate, 'early' | 'markMirrors'>
  readonly lastZxidSeen: Zxid
  readonly attached: boolean
  readonly current: boolean
  readonly end: ZooKeeperError | undefined
  sendInternal(request: Request, answered: (answer: ResponseAt) => void, failed: (error: ZooKeeperError) => void): void
}

interface Waiter {
  readonly zxid: Zxid
  /** The tick from which its time counts. */
  readonly since: number
  /** The number of the first `sync` that ends it. */
  readonly sync: number
  /** Only the position or the end of the client ends it. */
  readonly isUnlimited: boolean
  done: ((reach: Reach) => void) | undefined
  /** Set once reads have the position. Returns whether the mirrors have it too. */
  isMirrored: (() => boolean) | undefined
}

const TICK_MS = 25
const SYNC_TICKS = 50 / TICK_MS
export const LATE_MS = 1000
const LATE_TICKS = LATE_MS / TICK_MS
/** A peer in a thread answers a poll late on a busy machine. So polls go on after a wait, for the next messages. */
const POLLS_AFTER_WAIT = 16
const NEVER = Number.NEGATIVE_INFINITY
const UNKNOWN: ReplicaProgress = { zxid: ZERO, hasLeader: true }

export class Positions {
  readonly #session: Session
  /** The client has no peer beside it. */
  readonly #isRemote: boolean
  /** In the order of their beginning. */
  readonly #waiters = new Set<Waiter>()
  /** A wait that has ended late. It stays among the waiters, and until it leaves, no further wait begins. */
  #overdue: Waiter | undefined
  /** The newest zxid that has reached the application by another way than `lastZxidSeen`. */
  #seen = ZERO
  /** The position before the replica was replaced. It holds until the next replica has answered. */
  #former = ZERO
  /** The last report of the peer, or else the zxid of the last `sync`. */
  #progress = UNKNOWN
  /** The mirrors have the state of a former replica or process. They have this replica's before its first reply. */
  #hasFormerState = false
  #poll: Promise<ReplicaProgress> | undefined
  #pollsLeft = 0
  #syncsSent = 0
  #lastSyncAnswered = 0
  #isSyncing = false
  /** A wait has ended without its position, and no `sync` has followed. */
  #owesSync = false
  /** When a remote client has lost its server. Undefined while it has one, and NEVER if it is not just moving. */
  #movingSince: number | undefined = NEVER
  #ticks = 0
  #cancelTick: (() => void) | undefined

  constructor(session: Session) {
    this.#session = session
    this.#isRemote = session.channel.nextProgress === undefined
  }

  /** Covers all that the client has written or read. Cheap to read. */
  get own(): Zxid {
    const { lastZxidSeen } = this.#session
    return later(this.#seen, sameZxid(lastZxidSeen, ZERO) ? this.#former : lastZxidSeen)
  }

  /** Call it before the application gets an event or a state with this zxid. */
  saw(zxid: Zxid): void {
    this.#seen = later(this.#seen, zxid)
  }

  /** Call it before a mirror of the peer goes live. The peer's report of its leader would come a moment later. */
  sawLeader(): void {
    if (this.#progress.hasLeader) return
    this.#progress = { zxid: this.#progress.zxid, hasLeader: true }
    this.#poll = undefined
    this.#goOn()
  }

  /** How a wait for this position would end at once. Undefined if the caller must wait. */
  check(zxid: Zxid): Reach | undefined {
    if (this.#isApplied(zxid) && this.#areMirrorsCurrent()) return this.#ends(zxid, 'reached')
    if (!this.#hasLeader) return this.#ends(zxid, 'no-leader')
    return this.#overdue && this.#ends(zxid, 'late')
  }

  /**
   * Waits for a position that `check` has not found. Returns a function that cancels the wait.
   * @param done may be called inside a delivery to the session, so it must not run code of the application
   */
  wait(zxid: Zxid, done: (reach: Reach) => void, isUnlimited = false): () => void {
    const since = this.#ticks + (this.#cancelTick === undefined ? 0 : 1)
    const waiter: Waiter = { zxid, since, sync: this.#syncsSent + 1, isUnlimited, done, isMirrored: undefined }
    this.#waiters.add(waiter)
    this.#pollsLeft = POLLS_AFTER_WAIT
    if (this.#isApplied(zxid)) waiter.isMirrored = this.#session.gate.markMirrors()
    else if (this.#isRemote) this.#sync()
    this.#goOn()
    return () => {
      if (waiter !== this.#overdue && this.#waiters.delete(waiter)) this.#goOn()
    }
  }

  /** Call it when the state of the session has changed, and when a mirror has advanced. */
  readonly review = (): void => {
    const { current, channel } = this.#session
    if (current) this.#movingSince = undefined
    // A server that has been late before the end of the connection has probably lost its leader.
    else this.#movingSince ??= this.#overdue === undefined ? channel.clock.now() : NEVER
    if (this.#waiters.size === 0) return
    const [hasLeader, hasEnded] = [this.#hasLeader, this.#session.end !== undefined]
    let marks: (() => boolean) | undefined
    let needsSync = false
    for (const waiter of this.#waiters) {
      const { zxid, since, sync, isUnlimited } = waiter
      if (waiter.isMirrored === undefined && (sync <= this.#lastSyncAnswered || this.#isApplied(zxid)))
        waiter.isMirrored = marks ??= this.#session.gate.markMirrors()
      if (waiter.isMirrored?.()) this.#finish(waiter, 'reached')
      else if (isUnlimited ? hasEnded : !hasLeader) this.#finish(waiter, 'no-leader')
      else needsSync ||= waiter.isMirrored === undefined && (this.#isRemote || this.#ticks - since >= SYNC_TICKS)
    }
    if (needsSync) this.#sync()
    this.#goOn()
  }

  /** A new attachment has not sent the waiting calls yet. Its server may lack a position that their callers rely on. */
  attaching(): void {
    if (this.#isRemote && (this.#owesSync || isAfter(this.#progress.zxid, this.#session.lastZxidSeen))) this.#sync()
  }

  /** Call it before `lastZxidSeen` is reset. The next replica may have lower zxids. */
  replaced(): void {
    this.#former = this.own
    this.#seen = ZERO
    this.#hasFormerState = true
    this.#progress = { zxid: ZERO, hasLeader: false }
    this.#poll = undefined
    this.#goOn()
  }

  get #hasLeader(): boolean {
    const { current, channel, end } = this.#session
    if (end !== undefined) return false
    if (!this.#isRemote) return this.#progress.hasLeader
    return current || this.#movingSince === undefined || channel.clock.now() - this.#movingSince < LATE_MS
  }

  /** Whether later reads have this position. A peer serves its mirrors before it replies or reports. */
  #isApplied(zxid: Zxid): boolean {
    const { lastZxidSeen, channel } = this.#session
    if (!isAfter(zxid, lastZxidSeen)) return true
    this.#hasFormerState ||= channel.isTakingOver === true
    return !isAfter(zxid, this.#progress.zxid) && !(this.#hasFormerState && sameZxid(lastZxidSeen, ZERO))
  }

  #areMirrorsCurrent(): boolean {
    return !this.#isRemote || this.#session.gate.markMirrors()()
  }

  #ends(zxid: Zxid, reach: Reach): Reach {
    if (reach !== 'reached') this.#owesSync = true
    // The replica has confirmed it. So the next service of a chain sees the write too, even if this one reads nothing.
    else if (this.#isApplied(zxid)) this.saw(zxid)
    return reach
  }

  #finish(waiter: Waiter, reach: Reach): void {
    this.#waiters.delete(waiter)
    if (waiter === this.#overdue) this.#overdue = undefined
    this.#ends(waiter.zxid, reach)
    waiter.done?.(reach)
  }

  /** Keeps the timer and the poll running for as long as they are needed. */
  #goOn(): void {
    const { channel } = this.#session
    if (this.#waiters.size > 0) this.#cancelTick ??= channel.clock.schedule(TICK_MS, this.#tick)
    else {
      this.#cancelTick?.()
      this.#cancelTick = undefined
    }
    // Without a leader no wait begins, so the client must learn of the next one by itself.
    const isNeeded = this.#waiters.size > 0 || !this.#progress.hasLeader || this.#pollsLeft > 0
    if (!isNeeded || this.#isRemote || this.#poll !== undefined || this.#session.end !== undefined) return
    const poll = channel.nextProgress!(this.#progress)
    this.#poll = poll
    void poll.then(progress => {
      if (this.#poll !== poll) return
      this.#poll = undefined
      this.#pollsLeft -= 1
      this.#progress = progress
      if (this.#waiters.size > 0) this.review()
      else this.#goOn()
    })
  }

  readonly #tick = (): void => {
    this.#ticks += 1
    this.#cancelTick = this.#session.channel.clock.schedule(TICK_MS, this.#tick)
    this.review()
    const oldest = this.#waiters.values().find(({ isUnlimited }) => !isUnlimited)
    if (oldest === undefined || oldest === this.#overdue || this.#ticks - oldest.since < LATE_TICKS) return
    if (this.#isRemote && !this.#session.current) {
      this.#movingSince = NEVER
      return this.review()
    }
    const { done } = oldest
    this.#overdue = oldest
    oldest.done = undefined
    done!(this.#ends(oldest.zxid, 'late'))
    for (const waiter of this.#waiters) if (waiter !== oldest && !waiter.isUnlimited) this.#finish(waiter, 'late')
  }

  /** After a failure, the next tick or attachment sends another one. */
  #sync(): void {
    const session = this.#session
    // A read-only server refuses it.
    const maySend = this.#isRemote ? session.current : session.attached
    if (this.#isSyncing || !maySend || session.end !== undefined) return
    const number = ++this.#syncsSent
    const request: Request = { kind: 'sync', path: '/' }
    let isOpen = true
    const ended = (answer: ResponseAt | ErrorCode): void => {
      if (!isOpen) return
      isOpen = this.#isSyncing = false
      if (typeof answer === 'string' || answer.response.kind === 'error') {
        this.#owesSync = true
        return
      }
      this.#lastSyncAnswered = number
      if (this.#isRemote) this.#progress = { zxid: answer.zxid, hasLeader: true }
      this.review()
    }
    this.#isSyncing = true
    this.#owesSync = false
    // The gate would hold the reply, and all behind it, also for a mirror that is still loading.
    session.gate.early.set(request, ended)
    session.sendInternal(request, ended, ({ code }) => ended(code))
  }
}
