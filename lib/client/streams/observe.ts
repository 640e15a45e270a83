/**
 * Streams of one znode's states: the current state, then every newer one, read after each event of a persistent watch.
 *
 * - A stream has at most one read in flight. Events during that read cause one more. So the last state is never lost,
 *   a burst of changes costs at most two reads, and nothing is buffered.
 * - States are monotonic. An equal state is repeated only if `stale` changed.
 * - A stream ends by unsubscribe, `close()` or a typed error.
 */

import { ZooKeeperError } from '../../model/errors.js'
import type { Request } from '../../model/messages/request.js'
import type { Response } from '../../model/messages/response.js'
import { isAfter, type Zxid } from '../../model/zxid.js'
import { isTransient } from '../channel/retry.js'
import { replyError } from '../session/reply-error.js'
import type { Session } from '../session/session.js'
import { RetryTimer } from '../session/session-timers.js'
import type { StateSink, StateSource } from './shared-state.js'
import type { WatchObserver } from './watches.js'

/** A state as a replica reported it. */
export interface Observed<S> {
  readonly state: S
  /** The last transaction that the replica had applied when it replied. */
  readonly zxid: Zxid
  readonly stale: boolean
}

/** One observable part of a znode. */
export interface Projection<S> {
  readonly name: string
  request(path: string): Request
  /** The state in a reply, or undefined if it has none. NO_NODE is passed here too. */
  read(response: Response): S | undefined
  /** The age of `next` relative to `last`. */
  compare(last: S, next: S): 'older' | 'same' | 'newer'
  concerns(event: 'created' | 'deleted' | 'dataChanged' | 'childrenChanged'): boolean
}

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
  readonly #request: Request
  readonly #answered: (response: Response, zxid: Zxid) => void
  readonly #refused: (error: ZooKeeperError) => void
  #reading = false
  #again = false
  #due = false
  #stopped = false

  constructor(
    session: Session,
    request: Request,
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
    this.#session.sendInternal(
      this.#request,
      ({ response, zxid }) => {
        this.#reading = false
        if (this.#stopped) return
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

  stop(): void {
    this.#stopped = true
    this.#retry.cancel()
  }
}

export class ZnodeStream<S> implements WatchObserver, StateSource<Observed<S>> {
  readonly #session: Session
  readonly #projection: Projection<S>
  readonly #path: string
  readonly #sink: StateSink<Observed<S>>
  readonly #read: ConflatedRead
  #last: Observed<S> | undefined
  /** False while the peer refuses the watch, so changes are not reported. */
  #watched = true

  constructor(session: Session, path: string, projection: Projection<S>, sink: StateSink<Observed<S>>) {
    this.#session = session
    this.#path = path
    this.#projection = projection
    this.#sink = sink
    this.#read = new ConflatedRead(
      session,
      projection.request(path),
      (response, zxid) => this.#answered(response, zxid),
      error => sink.error(error),
    )
  }

  event(event: { readonly type: 'created' | 'deleted' | 'dataChanged' | 'childrenChanged' }): void {
    if (this.#projection.concerns(event.type)) this.#read.read()
  }

  resumed(): void {
    this.#watched = true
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
  current(): Observed<S> | undefined {
    const last = this.#last
    if (last === undefined || this.#read.due) return undefined
    if (!isAfter(this.#session.lastZxidSeen, last.zxid)) return last
    if (!this.#session.current) return this.#watched ? last : undefined
    this.#read.read()
    return undefined
  }

  ended(error: ZooKeeperError | undefined): void {
    this.#read.stop()
    if (error === undefined) this.#sink.complete()
    else this.#sink.error(error)
  }

  stop(): void {
    this.#read.stop()
  }

  #answered(response: Response, zxid: Zxid): void {
    const state = this.#projection.read(response)
    if (state === undefined) {
      this.#read.stop()
      this.#sink.error(
        response.kind === 'error'
          ? replyError(response, this.#projection.name, this.#path)
          : new ZooKeeperError('PROTOCOL_ERROR', `${this.#projection.name} was answered with ${response.kind}`),
      )
      return
    }
    const stale = !this.#session.current
    const last = this.#last
    const order = last === undefined ? 'newer' : this.#projection.compare(last.state, state)
    if (order !== 'older') this.#last = { state, zxid, stale }
    // A reply is at least as new as anything the session saw before it (C3), so it covers all subscribers so far.
    const { subscriptions } = this.#sink
    if (order === 'newer' || (order === 'same' && last?.stale !== stale)) this.#sink.next(this.#last!, subscriptions)
    else this.#sink.confirm(this.#last!, subscriptions)
  }
}
