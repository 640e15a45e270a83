/**
 * The stream of a whole subtree: a map from path to data, kept current by one recursive persistent watch.
 *
 * - The watch is registered before the first read, so every later change is reported.
 * - Reads go in rounds: the whole subtree at first and after every gap, otherwise the changed znodes. A round has at
 *   most one emission. Changes during a round are read in the next, so the last emission is the final state.
 * - The entries of one emission may have been read at different zxids: no request reads a whole subtree.
 * - Unlike `WatchedFeed`, it fails on an unreadable znode (NO_AUTH), seeks no consistent cut, and delays no reply.
 */

import { ZooKeeperError } from '../../model/errors.js'
import type { ReadStep } from '../../model/messages/request.js'
import type { Response } from '../../model/messages/response.js'
import type { WatchEvent } from '../../model/messages/watch-event.js'
import { joinPath } from '../../model/tree/path.js'
import { isAfter, later, sameZxid, ZERO, type Zxid } from '../../model/zxid.js'
import { isTransient } from '../channel/retry.js'
import type { FollowedZnode } from '../channel/subtree-feed.js'
import { replyError } from '../session/reply-error.js'
import type { Session } from '../session/session.js'
import { RetryTimer } from '../session/session-timers.js'
import type { Observed } from './observe.js'
import type { StateSink, StateSource } from './shared-state.js'
import { dataAndChildrenOf, dataOf } from './subtree-cuts.js'
import type { WatchObserver } from './watches.js'

export type SubtreeEntries = ReadonlyMap<string, FollowedZnode>

const READS_MAX = 32

/** One pass over the paths to read. It ends when nothing is left to read. */
interface Round {
  readonly todo: ReadStep[]
  readonly entries: Map<string, FollowedZnode>
  /** True if the round reads the whole subtree. A znode that it does not find is gone. */
  readonly whole: boolean
  /** The number of subscriptions when the round began. */
  readonly covered: number
  inFlight: number
  changed: boolean
  zxid: Zxid
}

export class SubtreeStream implements WatchObserver, StateSource<Observed<SubtreeEntries>> {
  readonly #session: Session
  readonly #retry: RetryTimer
  readonly #root: string
  readonly #sink: StateSink<Observed<SubtreeEntries>>
  readonly #dirty = new Set<string>()
  /** True until the whole subtree has been read. Single changes are not read before that. */
  #incomplete = true
  /** False while the peer refuses the watch, so changes are not reported. */
  #watched = true
  #round: Round | undefined
  #last: Observed<SubtreeEntries> | undefined

  constructor(session: Session, root: string, sink: StateSink<Observed<SubtreeEntries>>) {
    this.#session = session
    this.#retry = new RetryTimer(session)
    this.#root = root
    this.#sink = sink
  }

  event(event: WatchEvent): void {
    this.#dirty.add(event.path)
    if (this.#round === undefined && !this.#incomplete) this.#readDirty()
  }

  resumed(): void {
    this.#retry.cancel()
    this.#dirty.clear()
    this.#incomplete = true
    this.#watched = true
    this.#start(dataAndChildrenOf(this.#root), true)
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
    this.#round = undefined
    this.#dirty.clear()
  }

  /** True if there may be a change that no finished round has read. */
  get #behind(): boolean {
    return this.#incomplete || !this.#watched || this.#round !== undefined || this.#dirty.size > 0
  }

  #readDirty(): void {
    const todo = [...this.#dirty].map(dataOf)
    this.#dirty.clear()
    this.#start(todo, false)
  }

  #start(todo: ReadStep[], whole: boolean): void {
    const entries = new Map(whole ? undefined : this.#last?.state)
    const zxid = this.#last?.zxid ?? ZERO
    const round = { todo, entries, whole, covered: this.#sink.subscriptions, inFlight: 0, changed: whole, zxid }
    this.#round = round
    this.#readOn(round)
  }

  #readOn(round: Round): void {
    while (round === this.#round && round.inFlight < READS_MAX) {
      const request = round.todo.pop()
      if (request === undefined) break
      round.inFlight += 1
      this.#session.readState(
        request,
        ({ response, zxid }) => {
          if (round !== this.#round) return
          round.inFlight -= 1
          round.zxid = later(round.zxid, zxid)
          this.#answered(round, request, response)
          this.#readOn(round)
        },
        error => {
          if (round === this.#round) this.#failed(error)
        },
      )
    }
    if (round === this.#round && round.inFlight === 0) this.#finish(round)
  }

  #answered(round: Round, { kind, path }: ReadStep, response: Response): void {
    if (response.kind === 'data') {
      const known = round.entries.get(path)
      if (known !== undefined && !isAfter(response.stat.mzxid, known.stat.mzxid)) return
      round.entries.set(path, { data: response.data, stat: response.stat })
      round.changed = true
    } else if (response.kind === 'children') {
      for (const child of response.children) round.todo.push(...dataAndChildrenOf(joinPath(path, child)))
    } else if (response.kind === 'error' && response.code === 'NO_NODE') {
      if (kind === 'getData' && round.entries.delete(path)) round.changed = true
    } else if (response.kind === 'error') {
      this.#failed(replyError(response, 'subtree$', path))
    } else {
      this.#failed(new ZooKeeperError('PROTOCOL_ERROR', `subtree$ was answered with ${response.kind}`))
    }
  }

  #finish(round: Round): void {
    this.#round = undefined
    this.#retry.succeeded()
    const stale = !this.#session.current
    const changed = round.whole ? !sameEntries(this.#last?.state, round.entries) : round.changed
    const isNewState = changed || this.#last?.stale !== stale
    this.#incomplete &&= !round.whole
    const covered = this.#behind ? round.covered : this.#sink.subscriptions
    this.#last = { state: changed ? round.entries : this.#last!.state, zxid: round.zxid, stale }
    if (isNewState) this.#sink.next(this.#last, covered)
    else this.#sink.confirm(this.#last, covered)
    if (this.#round === undefined && this.#dirty.size > 0) this.#readDirty()
  }

  /** A failed read ends its round. The whole subtree is read again after a back-off or a reconnect. */
  #failed(error: ZooKeeperError): void {
    this.#round = undefined
    this.#incomplete = true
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

/** `before` is undefined if nothing was read yet. */
function sameEntries(before: SubtreeEntries | undefined, now: SubtreeEntries): boolean {
  if (before?.size !== now.size) return false
  for (const [path, { stat }] of now) {
    const known = before.get(path)?.stat
    if (known === undefined || !sameZxid(known.mzxid, stat.mzxid) || !sameZxid(known.czxid, stat.czxid)) return false
  }
  return true
}
