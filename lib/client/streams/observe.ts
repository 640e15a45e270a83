/**
 * Streams of one znode's states: the current state, then every newer one, read after each event of a persistent watch.
 *
 * - A stream has at most one read in flight. Events during that read cause one more. So the last state is never lost,
 *   a burst of changes costs at most two reads, and nothing is buffered.
 * - States are monotonic, unless the ensemble has lost writes. An equal state is repeated only if `stale` changed.
 * - If a poll finds that an ACL hides the znode, the last state is stale until the client may read again (W22).
 *   Meanwhile a further subscriber fails with NO_AUTH, as a first one would. The others stay.
 * - A stream ends by unsubscribe, `close()` or a typed error.
 */

import { ZooKeeperError } from '../../model/errors.ts'
import type { LookUpRequest } from '../../model/messages/request.ts'
import type { Response } from '../../model/messages/response.ts'
import type { WatchEvent } from '../../model/messages/watch-event.ts'
import { compareZxid, isAfter, type Zxid } from '../../model/zxid.ts'
import { isTransient } from '../channel/retry.ts'
import type { HeldSession } from '../session/client-internals.ts'
import { replyError } from '../session/reply-error.ts'
import type { Session } from '../session/session.ts'
import { RetryTimer } from '../session/session-timers.ts'
import { AccessPoll, isNoAuth } from './access-poll.ts'
import type { ReplicaRead } from './replica-fallback.ts'
import type { StateSink, StateSource } from './shared-state.ts'
import type { WatchObserver } from './watches.ts'

/** A state as a replica reported it. */
export interface Observed<S> {
  readonly state: S
  /** The last transaction that the replica had applied when it replied. */
  readonly zxid: Zxid
  readonly stale: boolean
}

/** The observable parts of a znode: the read, its reply, the zxid that orders two states, and the irrelevant event. */
const projections = {
  data$: { read: 'getData', reply: 'data', orderedBy: 'mzxid', ignores: 'childrenChanged' },
  exists$: { read: 'exists', reply: 'stat', orderedBy: 'mzxid', ignores: 'childrenChanged' },
  children$: { read: 'getChildren', reply: 'children', orderedBy: 'pzxid', ignores: 'dataChanged' },
} as const

export type Projection = keyof typeof projections
/** The reply to a projection's read, with sorted children. Undefined for a missing znode. */
export type ZnodeState<P extends Projection> = Extract<Response, { kind: (typeof projections)[P]['reply'] }> | undefined

/** The receiver of a stream that is not shared. */
export interface StreamSink<V> {
  next(value: V): void
  error(error: ZooKeeperError): void
  complete(): void
}

/** Repeats one read on demand, with at most one in flight. All demands during a read cause one more read. */
export class ConflatedRead {
  readonly #session: Session
  readonly #retry: RetryTimer
  readonly #request: LookUpRequest
  readonly #answered: (response: Response, zxid: Zxid) => void
  readonly #refused: (error: ZooKeeperError) => void
  #reading = false
  #again = false
  #due = false
  #isOvertaken = false
  #stopped = false

  constructor(
    session: Session,
    request: LookUpRequest,
    answered: (response: Response, zxid: Zxid) => void,
    refused: (error: ZooKeeperError) => void,
  ) {
    this.#session = session
    this.#retry = new RetryTimer(session)
    this.#request = request
    this.#answered = answered
    this.#refused = refused
  }

  /** True if there may be a change that was not read. */
  get due(): boolean {
    return this.#due
  }

  read(): void {
    this.#due = true
    if (this.#stopped || !this.#session.attached) return
    if (this.#reading) {
      this.#again = true
      return
    }
    this.#retry.cancel()
    this.#reading = true
    this.#again = false
    this.#isOvertaken = false
    this.#session.sendInternal(
      this.#request,
      ({ response, zxid }) => {
        this.#reading = false
        if (this.#stopped) return
        if (this.#isOvertaken) return this.read()
        if (response.kind === 'error' && isTransient(response.code)) return this.#retry.schedule(() => this.read())
        this.#retry.succeeded()
        this.#due = this.#again
        this.#answered(response, zxid)
        if (this.#again) this.read()
      },
      error => {
        this.#reading = false
        if (this.#stopped || !this.#session.attached) return
        if (isTransient(error.code)) this.#retry.schedule(() => this.read())
        else this.#refused(error)
      },
    )
  }

  /** A state has come another way. The reply to a read in flight may be older, so that read is repeated. */
  overtaken(): void {
    this.#isOvertaken = true
  }

  stop(): void {
    this.#stopped = true
    this.#retry.cancel()
  }
}

export class ZnodeStream<P extends Projection> implements WatchObserver, StateSource<Observed<ZnodeState<P>>> {
  readonly #session: Session
  readonly #projection: P
  readonly #request: LookUpRequest
  readonly #sink: StateSink<Observed<ZnodeState<P>>>
  readonly #read: ConflatedRead
  readonly #poll: AccessPoll
  /** The poll or a further subscriber has caused the last read, so a refusal does not end the stream. */
  #isCheckingAccess = false
  #last: Observed<ZnodeState<P>> | undefined
  /** The session that has read `#last`. */
  #readBy: HeldSession | undefined
  /** False while the peer refuses the watch, so changes are not reported. */
  #watched = true

  constructor(session: Session, path: string, projection: P, sink: StateSink<Observed<ZnodeState<P>>>) {
    this.#session = session
    this.#request = { kind: projections[projection].read, path, watch: false }
    this.#projection = projection
    this.#sink = sink
    this.#read = new ConflatedRead(
      session,
      this.#request,
      (response, zxid) => this.#answered(response, zxid),
      error => sink.error(error),
    )
    this.#poll = new AccessPoll(session, 'stream', () => this.#checkAccess())
  }

  event(event: WatchEvent): void {
    if (event.type === projections[this.#projection].ignores) return
    this.#isCheckingAccess = false
    this.#read.read()
  }

  resumed(): void {
    this.#watched = true
    this.#isCheckingAccess = false
    this.#read.read()
  }

  suspended(lost: boolean): void {
    if (lost && this.#session.attached) this.#watched = false
    if (this.#last === undefined || this.#last.stale) return
    this.#last = { ...this.#last, stale: true }
    this.#sink.mark(this.#last)
  }

  /**
   * The last state, if it is still current.
   * While connected: if the session has seen a later transaction, the znode is read again. A watch does not report
   * changes that the session may not read (W7).
   * While cut off: the last state is current if no event followed it (W1).
   */
  current(): Observed<ZnodeState<P>> | undefined {
    const last = this.#last
    if (last === undefined || this.#read.due) return undefined
    if (!isAfter(this.#session.lastZxidSeen, last.zxid)) return last
    if (!this.#session.current) return this.#watched ? last : undefined
    this.#checkAccess()
    return undefined
  }

  readReplica(read: ReplicaRead, found: (state: Observed<ZnodeState<P>>) => void): void {
    read(this.#request, (response, zxid) => {
      this.#read.overtaken()
      this.#answered(response, zxid, found)
    })
  }

  ended(error: ZooKeeperError | undefined): void {
    this.stop()
    if (error === undefined) this.#sink.complete()
    else this.#sink.error(error)
  }

  stop(): void {
    this.#read.stop()
    this.#poll.stop()
  }

  #checkAccess(): void {
    this.#isCheckingAccess = true
    this.#read.read()
  }

  #answered(response: Response, zxid: Zxid, found?: (state: Observed<ZnodeState<P>>) => void): void {
    this.#poll.expect(this.#request.path, response)
    if (this.#isCheckingAccess && response.kind === 'error' && isNoAuth(response)) {
      this.suspended(false)
      return this.#sink.refuseWaiting(replyError(response, this.#projection, this.#request.path))
    }
    const isMissing = response.kind === 'error' && response.code === 'NO_NODE'
    if (!isMissing && response.kind !== projections[this.#projection].reply) {
      this.stop()
      this.#sink.error(
        response.kind === 'error'
          ? replyError(response, this.#projection, this.#request.path)
          : new ZooKeeperError('PROTOCOL_ERROR', `${this.#projection} was answered with ${response.kind}`),
      )
      return
    }
    const sorted = response.kind === 'children' ? { ...response, children: [...response.children].sort() } : response
    const state = (isMissing ? undefined : sorted) as ZnodeState<P>
    const stale = !this.#session.current
    const last = this.#last
    const compared = last === undefined ? 1 : compare(this.#projection, state, last.state)
    // A restore may lie before a new session or a new epoch. Then the older state is the current one.
    const isSameHistory = this.#readBy === this.#session.held.present && zxid.epoch === last?.zxid.epoch
    const order = isSameHistory ? compared : Math.abs(compared)
    this.#readBy = this.#session.held.present
    if (order >= 0) this.#last = { state, zxid, stale }
    found?.(this.#last!)
    // A reply is at least as new as anything the session saw before it (C3), so it covers all subscribers so far.
    const { subscriptions } = this.#sink
    if (order > 0 || (order === 0 && last?.stale !== stale)) this.#sink.next(this.#last!, subscriptions)
    else this.#sink.confirm(this.#last!, subscriptions)
  }
}

/** Positive if `next` is newer than `last`. A creation or a deletion always counts as newer. */
function compare(projection: Projection, next: ZnodeState<Projection>, last: ZnodeState<Projection>): number {
  if (next === undefined || last === undefined) return next === last ? 0 : 1
  const { orderedBy } = projections[projection]
  return compareZxid(next.stat[orderedBy], last.stat[orderedBy])
}
