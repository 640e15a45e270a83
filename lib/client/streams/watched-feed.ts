/**
 * Emulates the feed of a subtree with a watch and reads, for a channel that has no feed.
 *
 * - A watch carries no values, so transactions are conflated. Each state is reported as a `resynchronised` snapshot.
 *   A receiver with `presentOnly` gets the difference instead, as one transaction.
 * - A state is the subtree at one zxid, or the feed is stale.
 * - Znodes that the client may not read are left out.
 * - With `presentOnly`, a hidden root cannot be listed. The feed then follows the znodes that it knows or hears of, and
 *   those that it may not read keep their data. Before its first state it pauses.
 */

import { type ErrorCode, ZooKeeperError } from '../../model/errors.ts'
import { type DurabilityReport, lossesBetween, recordedLosses } from '../../model/messages/durability.ts'
import { DURABLE_PATHS } from '../../model/messages/peer-paths.ts'
import type { Request } from '../../model/messages/request.ts'
import { errorResponse, type Response } from '../../model/messages/response.ts'
import { isWithin } from '../../model/tree/path.ts'
import { formatZxid, isAfter, sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import type { ChannelEvent } from '../channel/channel.ts'
import { isTransient } from '../channel/retry.ts'
import type { CommittedChange, FollowedZnode, FollowOptions, SubtreeFeedReceiver } from '../channel/subtree-feed.ts'
import type { GatedFeed } from '../session/feed-gate.ts'
import type { Session } from '../session/session.ts'
import { isFinal } from '../session/session-end.ts'
import { RetryTimer } from '../session/session-timers.ts'
import { AccessPoll } from './access-poll.ts'
import { type Cut, SubtreeCuts } from './subtree-cuts.ts'
import type { Watches, WatchObserver } from './watches.ts'

type Read = ReadonlyMap<string, FollowedZnode | undefined>

const NOTHING_DELIVERED = -1
const ignore = (): void => undefined

export class WatchedFeed implements WatchObserver, GatedFeed {
  readonly #session: Session
  readonly #retry: RetryTimer
  readonly #poll: AccessPoll
  readonly #root: string
  readonly #options: FollowOptions
  readonly #receiver: SubtreeFeedReceiver
  readonly #unwatch: () => void
  readonly #stopListening: () => void
  /** The state that the receiver has. Undefined before the first snapshot. */
  #znodes: Map<string, FollowedZnode> | undefined
  /** Undefined while there is no watch. Each new instance begins by reading the whole subtree. */
  #cuts: SubtreeCuts | undefined
  /** How many events of `#cuts` the receiver's state reflects. */
  #delivered = NOTHING_DELIVERED
  /** A state that reflects fewer events of `#cuts` is stale. */
  #liveFrom = 0
  #isStale = false
  /** The receiver's state may lack what replies reflect, until the whole subtree has been read again. */
  #isCatchingUp = false
  /** Of the state that the receiver has. */
  #epoch: number | undefined
  /** A restore may have lost writes since that state. */
  #hasLoss = false
  #isHidden = false

  constructor(session: Session, watches: Watches, root: string, options: FollowOptions, receiver: SubtreeFeedReceiver) {
    this.#session = session
    this.#retry = new RetryTimer(session)
    this.#poll = new AccessPoll(session, 'mirror', () => {
      if (this.#isHidden) this.#znodes = undefined
      this.resumed()
    })
    this.#root = root
    this.#options = options
    this.#receiver = receiver
    this.#epoch = options.since?.epoch
    session.gate.feeds.add(this)
    this.#stopListening = session.onLogin(() => this.#cuts !== undefined && this.resumed())
    this.#unwatch = watches.observe(root, options.recursive === false ? 'persistent' : 'persistentRecursive', this)
  }

  stop(): void {
    this.#session.gate.feeds.delete(this)
    this.#isCatchingUp = false
    this.#pause()
    this.#stopListening()
    this.#unwatch()
  }

  get precedesGrants(): boolean {
    return this.#options.precedesGrants === true
  }

  covers(path: string): boolean {
    return this.#options.recursive === false ? path === this.#root : isWithin(path, this.#root)
  }

  noticed(event: ChannelEvent): void {
    if (event.type !== 'childrenChanged') this.#cuts?.noticed(event)
  }

  mark(): () => boolean {
    const cuts = this.#cuts
    if (cuts === undefined) return () => true
    const { events } = cuts
    return () => this.#cuts !== cuts || this.#delivered >= events
  }

  markMirror(): (() => boolean) | undefined {
    const cuts = this.#cuts
    if (this.#options.presentOnly !== true || !(this.#isCatchingUp || this.#isBehind)) return undefined
    const events = cuts?.events ?? 0
    if (this.#isCatchingUp || (this.#znodes !== undefined && !this.#isStale))
      return () => !this.#isCatchingUp && (this.#cuts !== cuts || !cuts || this.#delivered >= events)
    this.#liveFrom = events
    return undefined
  }

  /** A no-op: the gate has already passed the event to `noticed`. */
  event(): void {}

  resumed(): void {
    this.#isCatchingUp = this.#znodes !== undefined
    this.#pause()
    const cuts: SubtreeCuts = new SubtreeCuts({
      read: (request, answered) => this.#read(cuts, request, answered),
      found: (cut, znodes, isExact) => this.#found(cut, znodes, isExact),
    })
    this.#cuts = cuts
    this.#delivered = NOTHING_DELIVERED
    this.#liveFrom = 0
    const { since = ZERO, recursive = true } = this.#options
    if (isAfter(since, this.#session.lastZxidSeen)) this.#read(cuts, { kind: 'sync', path: '/' }, ignore)
    if (this.#epoch !== undefined && this.#options.presentOnly !== true) this.#readLosses(cuts, this.#epoch)
    // The next read finds out whether the root is still hidden.
    if (this.#znodes === undefined) this.#isHidden = false
    if (this.#isHidden) this.#pollHidden()
    cuts.begin(this.#root, recursive)
  }

  suspended(lost: boolean): void {
    if (lost) {
      this.#isCatchingUp ||= this.#znodes !== undefined && this.#isBehind
      this.#pause()
    }
    this.#stale(true)
  }

  ended(error: ZooKeeperError | undefined): void {
    this.stop()
    this.#receiver.ended(error)
  }

  get #isBehind(): boolean {
    return this.#cuts !== undefined && this.#delivered < this.#cuts.events
  }

  #pause(): void {
    this.#cuts = undefined
    this.#retry.cancel()
    this.#poll.stop()
    this.#session.gate.open()
  }

  #pollHidden(): void {
    this.#poll.stop()
    this.#poll.expect(this.#root, errorResponse('NO_AUTH'))
  }

  #hidden(zxid: Zxid): void {
    if (this.#znodes === undefined) this.#pause()
    else if (this.#isHidden) return
    this.#isHidden = true
    this.#pollHidden()
    this.#receiver.snapshot(zxid, new Map(), 'resynchronised', undefined, true)
  }

  /** Answers a refused read with what the feed knows. */
  #withLastData(request: Request, response: Response): Response {
    if (request.kind === 'multiRead' && response.kind === 'multiRead') {
      const results = response.results.map((result, at) => this.#withLastData(request.steps[at]!, result))
      return { ...response, results: results as typeof response.results }
    }
    if (response.kind !== 'error' || response.code !== 'NO_AUTH') return response
    if (request.kind === 'getChildren' && request.path === this.#root)
      for (const path of this.#znodes!.keys()) this.#cuts!.noticed({ type: 'dataChanged', path, zxid: undefined })
    const last = request.kind === 'getData' ? this.#znodes!.get(request.path) : undefined
    return last === undefined ? response : { kind: 'data', ...last }
  }

  /** The gate holds back the reply to an ordinary call until this feed has delivered, so the feed asks by itself. */
  #readLosses(cuts: SubtreeCuts, epoch: number): void {
    this.#read(cuts, { kind: 'getData', path: DURABLE_PATHS + formatZxid(ZERO), watch: false }, response => {
      if (response.kind !== 'data' || response.data === null) return
      const report: DurabilityReport = JSON.parse(new TextDecoder().decode(response.data))
      this.#hasLoss ||= lossesBetween(recordedLosses(report), epoch).length > 0
    })
  }

  #read(cuts: SubtreeCuts, request: Request, answered: (response: Response, zxid: Zxid) => void): void {
    if (this.#cuts !== cuts || !this.#session.attached) return
    this.#session.gate.early.set(request, answer => {
      if (this.#cuts !== cuts) return
      const isOptional = request.kind === 'multiRead'
      if (typeof answer === 'string')
        return isOptional ? answered(errorResponse('BAD_ARGUMENTS'), ZERO) : this.#failed(answer)
      const { response, zxid } = answer
      this.#session.positions.saw(zxid)
      if (this.#options.presentOnly && isRefused(this.#root, request, response)) this.#hidden(zxid)
      if (this.#cuts !== cuts) return
      if (this.#options.presentOnly && request.kind === 'getData' && request.path === this.#root)
        this.#poll.expectRoot(this.#root, response)
      const isFailure = response.kind === 'error' && response.code !== 'NO_NODE' && response.code !== 'NO_AUTH'
      if (isFailure && !isOptional) this.#failed(response.code)
      else answered(this.#isHidden ? this.#withLastData(request, response) : response, zxid)
    })
    this.#session.sendInternal(request, ignore, ignore)
  }

  /** After a final code the session ends the feed, or resumes it with the next session. */
  #failed(code: ErrorCode): void {
    if (!isTransient(code) && !isFinal(code) && code !== 'NOT_READ_ONLY')
      return this.ended(new ZooKeeperError(code, `reading the subtree ${this.#root}`))
    // A server may go on refusing. Only the next session is sure to help.
    if (!isFinal(code)) this.#isCatchingUp = false
    this.#pause()
    this.#retry.schedule(() => {
      if (this.#session.attached) this.resumed()
    })
    this.#stale(true)
  }

  #found({ zxid, events }: Cut, read: Read, isExact: boolean): void {
    const { since, presentOnly } = this.#options
    // The token is ahead of the ensemble. changes.ts refuses it.
    if (since !== undefined && isAfter(since, zxid)) return this.#pause()
    const isFirst = this.#znodes === undefined
    this.#znodes ??= new Map()
    const changes = apply(this.#znodes, read, this.#delivered === NOTHING_DELIVERED)
    this.#delivered = events
    this.#isCatchingUp = false
    this.#retry.succeeded()
    const isStale = !isExact || !this.#session.current || events < this.#liveFrom
    if (isStale) this.#stale(true)
    if (this.#cuts === undefined) return
    const begins = this.#hasLoss || (isFirst && since === undefined)
    this.#hasLoss = false
    this.#epoch = zxid.epoch
    if (begins || isFirst || (changes.length > 0 && presentOnly !== true))
      this.#receiver.snapshot(zxid, this.#znodes, begins ? 'begin' : 'resynchronised')
    else if (changes.length > 0) this.#receiver.transactions([{ zxid, time: 0, session: undefined, changes }])
    if (this.#cuts !== undefined) this.#stale(isStale)
    this.#session.gate.open()
  }

  #stale(isStale: boolean): void {
    if (this.#isStale === isStale) return
    this.#isStale = isStale
    this.#receiver.stale(isStale)
  }
}

function isRefused(path: string, request: Request, response: Response): boolean {
  if (request.kind === 'multiRead' && response.kind === 'multiRead')
    return response.results.some((result, at) => isRefused(path, request.steps[at]!, result))
  return response.kind === 'error' && response.code === 'NO_AUTH' && 'path' in request && request.path === path
}

/** Updates `znodes` and returns the changes. @param isWhole a znode that is missing from `read` was deleted. */
function apply(znodes: Map<string, FollowedZnode>, read: Read, isWhole: boolean): CommittedChange[] {
  const changes: CommittedChange[] = []
  for (const path of isWhole ? new Set([...znodes.keys(), ...read.keys()]) : read.keys()) {
    const [before, now] = [znodes.get(path), read.get(path)]
    if (before === now || (before && now && sameZxid(before.stat.mzxid, now.stat.mzxid))) continue
    const kind = now === undefined ? 'deleted' : before === undefined ? 'created' : 'changed'
    changes.push({ kind, path, data: now?.data, previous: before?.data, stat: now?.stat })
    if (now === undefined) znodes.delete(path)
    else znodes.set(path, now)
  }
  return changes
}
