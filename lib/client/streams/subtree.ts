/**
 * The stream of a whole subtree: a map from path to data, kept current by one recursive persistent watch.
 *
 * - The watch is registered before the first read, so every later change is reported.
 * - It reads the whole subtree at first and after every gap, and otherwise the changed znodes.
 * - A state is the subtree at one zxid (W20), as `SubtreeCuts` finds it. Any other state is marked stale.
 * - Unlike `WatchedFeed`, it fails on an unreadable znode (NO_AUTH), and delays no reply.
 * - After a poll has found a new ACL of the root, unreadable znodes keep their data, and the states are stale (W22).
 */

import { ZooKeeperError } from '../../model/errors.ts'
import type { MultiReadRequest, ReadStep } from '../../model/messages/request.ts'
import { errorResponse, type Response } from '../../model/messages/response.ts'
import type { WatchEvent } from '../../model/messages/watch-event.ts'
import { later, sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import { isTransient } from '../channel/retry.ts'
import type { FollowedZnode } from '../channel/subtree-feed.ts'
import { replyError } from '../session/reply-error.ts'
import type { Session } from '../session/session.ts'
import { RetryTimer } from '../session/session-timers.ts'
import { AccessPoll } from './access-poll.ts'
import type { Observed } from './observe.ts'
import type { ReplicaRead } from './replica-fallback.ts'
import type { StateSink, StateSource } from './shared-state.ts'
import { IN_FLIGHT_MAX, SubtreeCuts } from './subtree-cuts.ts'
import type { WatchObserver } from './watches.ts'

/** The stream's own map, which the next state changes. A subscriber must copy it before it returns. */
export type SubtreeEntries = ReadonlyMap<string, FollowedZnode>
type Read = ReadonlyMap<string, FollowedZnode | undefined>

/** The reads in flight for a whole subtree. After a reconnect, all streams make them at once. */
const WHOLE_READS_MAX = 32
/** A peer in this process does not limit the size of a `multiRead`, but serves no other request meanwhile. */
const LOCAL_TOGETHER_MAX = 10_000

export class SubtreeStream implements WatchObserver, StateSource<Observed<SubtreeEntries>> {
  readonly #session: Session
  readonly #retry: RetryTimer
  readonly #root: string
  readonly #sink: StateSink<Observed<SubtreeEntries>>
  readonly #poll: AccessPoll
  /** Whether a poll has started `#reader`, and whether that has then met an unreadable znode. */
  #access: 'required' | 'checking' | 'hidden' = 'required'
  /** Undefined after a failed read, and without the watch. Each new instance begins by reading the whole subtree. */
  #reader: SubtreeCuts | undefined
  /** How many events of `#reader` the last state reflects. Undefined before its first state. */
  #reflected: number | undefined
  /** The subscriptions up to this number began before the next cut. */
  #covered = 0
  #entries = new Map<string, FollowedZnode>()
  #last: Observed<SubtreeEntries> | undefined

  constructor(session: Session, root: string, sink: StateSink<Observed<SubtreeEntries>>) {
    this.#session = session
    this.#retry = new RetryTimer(session)
    this.#root = root
    this.#sink = sink
    this.#poll = new AccessPoll(session, 'stream', () => this.#readWhole('checking'))
  }

  event(event: WatchEvent): void {
    if (!this.#behind) this.#covered = this.#sink.subscriptions
    this.#reader?.noticed(event)
  }

  resumed(): void {
    this.#readWhole('required')
  }

  #readWhole(access: 'required' | 'checking'): void {
    this.stop()
    this.#access = access
    this.#covered = this.#sink.subscriptions
    const { outstandingMax = Number.POSITIVE_INFINITY, followSubtree } = this.#session.channel
    const reader: SubtreeCuts = new SubtreeCuts({
      // A read that the peer refuses costs a read of the whole subtree.
      inFlightMax: Math.min(IN_FLIGHT_MAX, Math.max(WHOLE_READS_MAX, Math.floor(outstandingMax / 8))),
      togetherMax: followSubtree && LOCAL_TOGETHER_MAX,
      read: (request, answered) => this.#read(reader, request, answered),
      found: ({ zxid, events }, znodes, isExact) => {
        const isWhole = this.#reflected === undefined
        this.#reflected = events
        this.#retry.succeeded()
        const isNew = this.#update(
          zxid,
          znodes,
          isWhole,
          !isExact || !this.#session.current || this.#access === 'hidden',
        )
        this.#emit(isNew, this.#behind ? this.#covered : this.#sink.subscriptions)
        this.#covered = this.#sink.subscriptions
      },
    })
    this.#reader = reader
    this.#reflected = undefined
    reader.begin(this.#root, true, WHOLE_READS_MAX)
  }

  suspended(lost: boolean): void {
    // Without the events, reads do not show whether they belong together.
    if (lost && this.#session.attached) this.stop()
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

  readReplica(read: ReplicaRead, found: (state: Observed<SubtreeEntries>) => void): void {
    const reader = new SubtreeCuts({
      // Without events there is no multiRead.
      read: (request, answered) => read(request as ReadStep, answered),
      found: ({ zxid }, znodes) => {
        // The session's reads in flight may be older. It reads the whole subtree again when it resumes.
        this.#reader = undefined
        const isNew = this.#update(zxid, znodes, true, true)
        found(this.#last!)
        this.#emit(isNew, this.#sink.subscriptions)
      },
    })
    reader.begin(this.#root, true)
  }

  ended(error: ZooKeeperError | undefined): void {
    this.stop()
    if (error === undefined) this.#sink.complete()
    else this.#sink.error(error)
  }

  stop(): void {
    this.#retry.cancel()
    this.#poll.stop()
    this.#reader = undefined
  }

  /** True if there may be a change that the last state lacks. */
  get #behind(): boolean {
    return this.#reader === undefined || this.#reflected !== this.#reader.events
  }

  #read(reader: SubtreeCuts, request: ReadStep | MultiReadRequest, answered: Parameters<ReplicaRead>[1]): void {
    if (reader !== this.#reader) return
    this.#session.sendInternal(
      request,
      ({ response, zxid }) => {
        if (reader !== this.#reader) return
        if (request.kind === 'getData' && request.path === this.#root) this.#poll.expectRoot(this.#root, response)
        const error = errorIn(request, response)
        if (error === undefined) answered(response, zxid)
        else if (error.code === 'NO_AUTH' && this.#access !== 'required') answered(this.#keepHidden(request), zxid)
        else this.#failed(error)
      },
      error => {
        if (reader !== this.#reader) return
        if (request.kind === 'multiRead' && this.#session.attached) answered(errorResponse('BAD_ARGUMENTS'), ZERO)
        else this.#failed(error)
      },
    )
  }

  /** Answers a refused read with the last data, and polls the first such znode. */
  #keepHidden(request: ReadStep | MultiReadRequest): Response {
    const refusal = errorResponse('NO_AUTH')
    if (request.kind === 'multiRead') return refusal
    if (this.#access === 'checking') {
      this.#access = 'hidden'
      this.#poll.expect(request.path, refusal)
      // The children of a hidden znode cannot be listed.
      for (const path of this.#entries.keys()) this.#reader!.noticed({ type: 'dataChanged', path, zxid: undefined })
    }
    const last = this.#entries.get(request.path)
    return last === undefined ? refusal : { kind: 'data', ...last }
  }

  /**
   * Makes the next state. Returns whether it differs from the last.
   * @param isWhole a znode that is missing from `read` was deleted.
   */
  #update(zxid: Zxid, read: Read, isWhole: boolean, stale: boolean): boolean {
    const [last, before] = [this.#last, this.#entries]
    const entries = isWhole ? new Map<string, FollowedZnode>() : before
    let changed = false
    for (const [path, znode] of read) {
      const isSame = sameZnode(before.get(path), znode)
      changed ||= !isSame
      if (znode === undefined) entries.delete(path)
      else if (isWhole || !isSame) entries.set(path, znode)
    }
    changed ||= entries.size !== before.size
    if (changed) this.#entries = entries
    this.#last = { state: this.#entries, zxid: later(last?.zxid ?? ZERO, zxid), stale }
    return changed || stale !== last?.stale
  }

  #emit(isNew: boolean, covered: number): void {
    if (isNew) this.#sink.next(this.#last!, covered)
    else this.#sink.confirm(this.#last!, covered)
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
      if (this.#session.attached) this.#readWhole(this.#access === 'required' ? 'required' : 'checking')
    })
  }
}

/** Undefined for a reply that the stream can use. It can do without a whole `multiRead`, but not without a znode. */
function errorIn(request: ReadStep | MultiReadRequest, response: Response): ZooKeeperError | undefined {
  if (request.kind === 'multiRead') {
    const results = response.kind === 'multiRead' ? response.results : []
    return results.map((result, at) => errorIn(request.steps[at]!, result)).find(error => error !== undefined)
  }
  if (response.kind === 'data' || response.kind === 'children') return undefined
  if (response.kind !== 'error')
    return new ZooKeeperError('PROTOCOL_ERROR', `subtree$ was answered with ${response.kind}`)
  return response.code === 'NO_NODE' ? undefined : replyError(response, 'subtree$', request.path)
}

function sameZnode(a: FollowedZnode | undefined, b: FollowedZnode | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  return sameZxid(a.stat.mzxid, b.stat.mzxid) && sameZxid(a.stat.czxid, b.stat.czxid)
}
