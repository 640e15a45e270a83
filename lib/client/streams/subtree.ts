/**
 * The stream of a whole subtree: a map from path to data, kept current by one recursive persistent watch.
 *
 * - The watch is registered before the first read, so every later change is reported.
 * - Reads go in rounds: the whole subtree at first and after every gap, otherwise the changed znodes. A round has at
 *   most one emission. Changes during a round are read in the next, so the last emission is the final state.
 * - The entries of one emission may have been read at different zxids: it does not wait for a consistent cut.
 * - Unlike `WatchedFeed`, it fails on an unreadable znode (NO_AUTH), and delays no reply.
 */

import { ZooKeeperError } from '../../model/errors.js'
import type { ReadStep } from '../../model/messages/request.js'
import type { Response } from '../../model/messages/response.js'
import type { WatchEvent } from '../../model/messages/watch-event.js'
import { later, sameZxid, ZERO, type Zxid } from '../../model/zxid.js'
import { isTransient } from '../channel/retry.js'
import type { FollowedZnode } from '../channel/subtree-feed.js'
import { replyError } from '../session/reply-error.js'
import type { Session } from '../session/session.js'
import { RetryTimer } from '../session/session-timers.js'
import type { Observed } from './observe.js'
import type { StateSink, StateSource } from './shared-state.js'
import { SubtreeCuts } from './subtree-cuts.js'
import type { WatchObserver } from './watches.js'

export type SubtreeEntries = ReadonlyMap<string, FollowedZnode>

const READS_MAX = 32

export class SubtreeStream implements WatchObserver, StateSource<Observed<SubtreeEntries>> {
  readonly #session: Session
  readonly #retry: RetryTimer
  readonly #root: string
  readonly #sink: StateSink<Observed<SubtreeEntries>>
  /** Undefined after a failed read. Each new instance begins by reading the whole subtree. */
  #reader: SubtreeCuts | undefined
  /** False while the peer refuses the watch, so changes are not reported. */
  #watched = true
  /** The number of subscriptions when the last round began. */
  #covered = 0
  #last: Observed<SubtreeEntries> | undefined

  constructor(session: Session, root: string, sink: StateSink<Observed<SubtreeEntries>>) {
    this.#session = session
    this.#retry = new RetryTimer(session)
    this.#root = root
    this.#sink = sink
  }

  event(event: WatchEvent): void {
    if (this.#reader?.isIdle) this.#covered = this.#sink.subscriptions
    this.#reader?.noticed(event)
  }

  resumed(): void {
    this.#retry.cancel()
    this.#watched = true
    this.#covered = this.#sink.subscriptions
    let rounds = 0
    const reader: SubtreeCuts = new SubtreeCuts({
      everyRound: true,
      inFlightMax: READS_MAX,
      read: (request, answered) => this.#read(reader, request as ReadStep, answered),
      found: ({ zxid }, znodes) => this.#found(zxid, znodes, rounds++ === 0),
    })
    this.#reader = reader
    reader.begin(this.#root, true)
  }

  suspended(lost: boolean): void {
    if (lost && this.#session.attached) this.#watched = false
    if (this.#last === undefined || this.#last.stale) return
    this.#last = { ...this.#last, stale: true }
    this.#sink.mark(this.#last)
  }

  /**
   * The last state, without another read: a whole subtree is too much to read for one subscriber.
   * It is current, because an event arrives before every reply that reflects its change (W1).
   */
  current(): Observed<SubtreeEntries> | undefined {
    if (this.#last === undefined || this.#behind) return undefined
    this.#last = { ...this.#last, zxid: later(this.#last.zxid, this.#session.lastZxidSeen) }
    return this.#last
  }

  ended(error: ZooKeeperError | undefined): void {
    this.stop()
    if (error === undefined) this.#sink.complete()
    else this.#sink.error(error)
  }

  stop(): void {
    this.#retry.cancel()
    this.#reader = undefined
  }

  /** True if there may be a change that no finished round has read. */
  get #behind(): boolean {
    return !this.#watched || !this.#reader?.isIdle
  }

  #read(reader: SubtreeCuts, request: ReadStep, answered: (response: Response, zxid: Zxid) => void): void {
    if (reader !== this.#reader) return
    const failed = (error: ZooKeeperError): void => {
      if (reader === this.#reader) this.#failed(error)
    }
    this.#session.readState(
      request,
      ({ response, zxid }) => {
        if (response.kind === 'error' && response.code !== 'NO_NODE')
          failed(replyError(response, 'subtree$', request.path))
        else if (response.kind !== 'error' && response.kind !== 'data' && response.kind !== 'children')
          failed(new ZooKeeperError('PROTOCOL_ERROR', `subtree$ was answered with ${response.kind}`))
        else if (reader === this.#reader) answered(response, zxid)
      },
      failed,
    )
  }

  /** @param isWhole a znode that is missing from `read` was deleted. */
  #found(zxid: Zxid, read: ReadonlyMap<string, FollowedZnode | undefined>, isWhole: boolean): void {
    this.#retry.succeeded()
    const last = this.#last
    const entries = new Map(isWhole ? undefined : last?.state)
    let changed = false
    for (const [path, znode] of read) {
      const isSame = sameZnode(last?.state.get(path), znode)
      changed ||= !isSame
      if (znode === undefined) entries.delete(path)
      else if (isWhole || !isSame) entries.set(path, znode)
    }
    const state = last === undefined || changed || entries.size !== last.state.size ? entries : last.state
    const stale = !this.#session.current
    const covered = this.#behind ? this.#covered : this.#sink.subscriptions
    this.#last = { state, zxid: later(last?.zxid ?? ZERO, zxid), stale }
    if (state !== last?.state || stale !== last.stale) this.#sink.next(this.#last, covered)
    else this.#sink.confirm(this.#last, covered)
    // The next round may begin at once.
    this.#covered = this.#sink.subscriptions
  }

  /** A failed read ends its round. The whole subtree is read again after a back-off or a reconnect. */
  #failed(error: ZooKeeperError): void {
    this.#reader = undefined
    if (!this.#session.attached) return
    if (!isTransient(error.code)) {
      this.#sink.error(error)
      return
    }
    this.#retry.schedule(() => {
      if (this.#session.attached) this.resumed()
    })
  }
}

function sameZnode(a: FollowedZnode | undefined, b: FollowedZnode | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  return sameZxid(a.stat.mzxid, b.stat.mzxid) && sameZxid(a.stat.czxid, b.stat.czxid)
}
