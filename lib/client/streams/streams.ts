/**
 * The observables of a client. Streams of bytes are shared, then decoded for each subscriber, with the client's paths.
 *
 * - Each subscriber gets its own copy of a value.
 * - A value that does not decode ends only the streams with that codec (CODEC_ERROR), or is reported in their states.
 */

import type { Observable } from 'rxjs'
import { ZooKeeperError } from '../../model/errors.ts'
import { withJsonForm } from '../../model/json-form.ts'
import { type DurabilityReport, lossesBetween, recordedLosses } from '../../model/messages/durability.ts'
import type { AddWatchMode } from '../../model/messages/request.ts'
import { type Zxid, zxidToBigint } from '../../model/zxid.ts'
import { refuseUnknown } from '../../platform/ignored-options.ts'
import type { FollowedZnode, FollowOptions, SubtreeFeedReceiver } from '../channel/subtree-feed.ts'
import type { Positions } from '../session/positions.ts'
import type { Session } from '../session/session.ts'
import type { Chroot } from '../values/chroot.ts'
import { badArguments, readNames } from '../values/client-options.ts'
import { type Codec, decodeState, tryDecode } from '../values/codec.ts'
import { deepFreeze } from '../values/frozen.ts'
import { type Stat, toStat } from '../values/stat.ts'
import { awaitable } from './awaitable-stream.ts'
import { type ChangeRecord, type ChangesOptions, type FeedTarget, followChanges } from './changes.ts'
import { type Observed, type Projection, type StreamSink, type ZnodeState, ZnodeStream } from './observe.ts'
import { ReplicaFallback, type ReplicaReader } from './replica-fallback.ts'
import { Resubscriptions } from './resubscriptions.ts'
import { inSubscriberContext, rxjs } from './rxjs.ts'
import { type StateSink, type StateSource, sharedState } from './shared-state.ts'
import { type SubtreeEntries, SubtreeStream } from './subtree.ts'
import { WatchedFeed } from './watched-feed.ts'
import type { Watches, WatchObserver } from './watches.ts'

/** Options of `data$` and `subtree$`. */
export interface StateOptions {
  /**
   * With 'report', a znode whose data do not decode has the error as `invalid`, and the stream goes on.
   * @default the stream ends with CODEC_ERROR, unless its codec reports invalid data, as those of `withSchema` do
   */
  readonly onInvalid?: 'report' | undefined
}
/** What every state has. */
export interface StateOrigin {
  /** The last transaction that the replica had applied when it replied. */
  readonly zxid: bigint
  /**
   * True while the client is cut off from a working ensemble. There may be a newer state.
   * Also true for a state of `subtree$` that is not of one zxid, because writers outpace its reads.
   * Also true while a new ACL hides the path of a running stream.
   */
  readonly stale: boolean
}
/** Part of a state with `onInvalid: 'report'`, or whose codec reports invalid data, as those of `withSchema` do. */
export interface Validity {
  /** Why the current data are invalid. `value` is then undefined. Absent for valid data. */
  readonly invalid?: ZooKeeperError | undefined
}
/** What `data$` emits. `value` is undefined for a missing znode, for one without data, and for invalid data. */
export type DataState<T> = StateOrigin &
  Validity &
  (
    | { readonly exists: true; readonly value: T | undefined; readonly stat: Stat }
    | { readonly exists: false; readonly value: undefined; readonly stat: undefined }
  )
/** What `exists$` emits. */
export type ExistsState = StateOrigin &
  ({ readonly exists: true; readonly stat: Stat } | { readonly exists: false; readonly stat: undefined })
/** What `children$` emits: sorted names, none for a missing znode. */
export type ChildrenState = StateOrigin &
  (
    | { readonly exists: true; readonly children: readonly string[]; readonly stat: Stat }
    | { readonly exists: false; readonly children: readonly string[]; readonly stat: undefined }
  )
/** A znode in a state of `subtree$`. */
export interface SubtreeZnode<T> extends Validity {
  readonly value: T | undefined
  readonly stat: Stat
}
/** What `subtree$` emits: every znode by its path, including the root. Empty if the root is missing. */
export interface SubtreeState<T> extends StateOrigin {
  readonly znodes: ReadonlyMap<string, SubtreeZnode<T>>
}

/**
 * What `events$` emits. `zxid` is the transaction's, undefined if it is not known. `gap`: the client was cut off or
 * a restore has lost writes, so events may be missing. Code that keeps a state of its own must read again.
 */
export interface ZnodeEvent {
  readonly type: 'created' | 'deleted' | 'dataChanged' | 'childrenChanged' | 'gap'
  readonly path: string
  readonly zxid: bigint | undefined
}

const STATE_OPTIONS = { names: ['onInvalid'], related: { call: 'Client.get', names: [...readNames] } }

/** The streams of one session. Paths are server paths. The caller passes its chroot. */
export class Streams {
  readonly #session: Session
  readonly #watches: Watches
  readonly #report: () => Promise<DurabilityReport>
  readonly #resubscriptions: Resubscriptions
  /** The running state streams, by name and path. */
  readonly #running = new Map<string, Observable<unknown>>()

  constructor(session: Session, watches: Watches, report: () => Promise<DurabilityReport>) {
    this.#report = report
    this.#session = session
    this.#watches = watches
    this.#resubscriptions = new Resubscriptions(session)
  }

  data<T>(path: string, codec: Codec<T>, clientPath: string, options?: unknown): Observable<DataState<T>> {
    const decode = this.#decoder('data$', codec, options)
    const states = this.#observe(path, 'data$').pipe(
      rxjs().map(({ state, zxid, stale }): DataState<T> => {
        if (state === undefined) return { exists: false, value: undefined, stat: undefined, ...origin(zxid, stale) }
        return {
          exists: true,
          ...decode(state.data, clientPath),
          stat: toStat(state.stat),
          ...origin(zxid, stale),
        }
      }),
    )
    return this.#exposed(`data$ ${path}`, states.pipe(rxjs().map(withJsonForm)))
  }

  exists(path: string): Observable<ExistsState> {
    const states = this.#observe(path, 'exists$').pipe(
      rxjs().map(({ state, zxid, stale }): ExistsState => {
        if (state === undefined) return { exists: false, stat: undefined, ...origin(zxid, stale) }
        return { exists: true, stat: toStat(state.stat), ...origin(zxid, stale) }
      }),
    )
    return this.#exposed(`exists$ ${path}`, states.pipe(rxjs().map(withJsonForm)))
  }

  children(path: string): Observable<ChildrenState> {
    const states = this.#observe(path, 'children$').pipe(
      rxjs().map(({ state, zxid, stale }): ChildrenState => {
        if (state === undefined) return { exists: false, children: [], stat: undefined, ...origin(zxid, stale) }
        return { exists: true, children: [...state.children], stat: toStat(state.stat), ...origin(zxid, stale) }
      }),
    )
    return this.#exposed(`children$ ${path}`, states.pipe(rxjs().map(withJsonForm)))
  }

  /** Starts the channel's own feed, or else a watch-based one. Returns a function that stops it. */
  follow(path: string, options: FollowOptions, receiver: SubtreeFeedReceiver): () => void {
    const { channel, credentials, positions } = this.#session
    if (channel.followSubtree !== undefined)
      return channel.followSubtree(path, { ...options, credentials }, seenBy(positions, receiver))
    const feed = new WatchedFeed(this.#session, this.#watches, path, options, receiver)
    return () => feed.stop()
  }

  subtree<T>(path: string, codec: Codec<T>, chroot: Chroot, options?: unknown): Observable<SubtreeState<T>> {
    const decode = this.#decoder('subtree$', codec, options)
    const shared = this.#shared<Observed<SubtreeEntries>>(
      'subtree$',
      path,
      'persistentRecursive',
      sink => new SubtreeStream(this.#session, path, sink),
    )
    const states = rxjs().defer(() => {
      // An unchanged entry is decoded once per subscriber, not once per emission.
      const decoded = new WeakMap<FollowedZnode, SubtreeZnode<T>>()
      return shared.pipe(
        rxjs().map(({ state, zxid, stale }): SubtreeState<T> => {
          const znodes = new Map<string, SubtreeZnode<T>>()
          for (const [serverPath, entry] of state) {
            const clientPath = chroot.toClient(serverPath)
            let znode = decoded.get(entry)
            if (znode === undefined) {
              // Later states share it.
              znode = Object.freeze({ ...decode(entry.data, clientPath), stat: toStat(entry.stat) })
              deepFreeze(znode.value)
              decoded.set(entry, znode)
            }
            znodes.set(clientPath, znode)
          }
          return { znodes, ...origin(zxid, stale) }
        }),
      )
    })
    return this.#exposed(`subtree$ ${path}`, states.pipe(rxjs().map(withJsonForm)))
  }

  events(path: string, recursive: boolean, chroot: Chroot): Observable<ZnodeEvent> {
    const mode = recursive ? 'persistentRecursive' : 'persistent'
    const events = this.#started<ZnodeEvent>(sink => {
      let hasGap = false
      /** The epoch in which the peer has lost its quorum. It may recover from its own copy, and keep the watch. */
      let suspendedIn: number | undefined
      const gap = (): void => sink.next({ type: 'gap', path: chroot.toClient(path), zxid: undefined })
      const unwatch = this.#watches.observe(path, mode, {
        event: ({ type, path, zxid }) =>
          sink.next(withJsonForm({ type, path: chroot.toClient(path), zxid: zxid && zxidToBigint(zxid) })),
        resumed: () => {
          if (hasGap) gap()
          else if (suspendedIn !== undefined && this.#session.current) this.#ifLossSince(suspendedIn, gap)
          hasGap = false
          suspendedIn = this.#session.current ? undefined : this.#session.lastZxidSeen.epoch
        },
        suspended: lost => {
          hasGap ||= lost
          suspendedIn ??= this.#session.lastZxidSeen.epoch
        },
        ended: error => (error === undefined ? sink.complete() : sink.error(error)),
      })
      // The peer gets the watch only when it serves this session again.
      hasGap = !this.#session.current
      return unwatch
    })
    return this.#exposed(`events$ ${mode} ${path}`, events)
  }

  changes<T>(target: FeedTarget<T>, options: ChangesOptions): Observable<ChangeRecord<T>> {
    const records = this.#started<ChangeRecord<T>>(sink =>
      followChanges(this.#session, this.follow.bind(this), target, options, sink),
    )
    return this.#exposed(`changes$ ${target.path}`, records)
  }

  #decoder<T>(name: string, codec: Codec<T>, options: unknown) {
    const onInvalid: unknown = (options as StateOptions | undefined)?.onInvalid
    refuseUnknown(name, options, STATE_OPTIONS)
    if (onInvalid !== undefined && onInvalid !== 'report')
      throw badArguments(`${name}: onInvalid must be 'report', or be left out`)
    return (data: Uint8Array | null, path: string) => {
      if (onInvalid === 'report') return tryDecode(codec, data, path)
      try {
        return decodeState(codec, data, path)
      } catch (error) {
        if (!(error instanceof ZooKeeperError)) throw error
        const { code, reason, cause, issues } = error
        const cure = `With { onInvalid: 'report' }, ${name} reports such a znode as \`invalid\` and goes on`
        throw new ZooKeeperError(code, `${reason}. ${cure}`, { path, cause, issues })
      }
    }
  }

  #ifLossSince(epoch: number, found: () => void): void {
    this.#report().then(
      report => lossesBetween(recordedLosses(report), epoch).length > 0 && found(),
      // The session has ended. That ends the stream, or gives it a gap.
      () => undefined,
    )
  }

  #observe<P extends Projection>(path: string, projection: P): Observable<Observed<ZnodeState<P>>> {
    return this.#shared(projection, path, 'persistent', sink => new ZnodeStream(this.#session, path, projection, sink))
  }

  /** One stream and one watch for all subscribers to this name and path. It runs while it has subscribers. */
  #shared<V extends Observed<unknown>>(
    name: string,
    path: string,
    mode: AddWatchMode,
    create: (sink: StateSink<V>) => StateSource<V> & ReplicaReader<V> & WatchObserver,
  ): Observable<V> {
    const key = `${name} ${path}`
    const start = (sink: StateSink<V>): StateSource<V> => {
      const stream = create(sink)
      const fallback = new ReplicaFallback(this.#session, stream, () => sink.hasWaiting)
      const watching = [fallback, stream].map(observer => this.#watches.observe(path, mode, observer))
      fallback.start()
      return {
        current: () => stream.current() ?? fallback.current(),
        stop: () => {
          stream.stop()
          fallback.ended()
          for (const unwatch of watching) unwatch()
        },
      }
    }
    return this.#unlessEnded(() => {
      const running = this.#running.getOrInsertComputed(key, () => sharedState(start, () => this.#running.delete(key)))
      return running as Observable<V>
    })
  }

  /** A separate stream for each subscriber. */
  #started<V>(start: (sink: StreamSink<V>) => () => void): Observable<V> {
    const { Observable } = rxjs()
    return this.#unlessEnded(() => new Observable<V>(subscriber => start(subscriber)))
  }

  /** A subscription after the session's end fails. Decoding follows this step, so it has the subscriber's context. */
  #unlessEnded<V>(stream: () => Observable<V>): Observable<V> {
    return rxjs().defer(() => {
      const { end } = this.#session
      return end === undefined ? inSubscriberContext(stream()) : rxjs().throwError(() => end)
    })
  }

  /** Rate-limits resubscriptions, and gives `firstValueFrom` the error that ended the session. */
  #exposed<V>(name: string, source: Observable<V>): Observable<V> {
    return awaitable(this.#resubscriptions.paced(name, source), () => this.#session.end)
  }
}

/** A feed of the channel passes the session by, so it raises the client's position by itself. */
function seenBy(positions: Positions, receiver: SubtreeFeedReceiver): SubtreeFeedReceiver {
  return {
    snapshot(zxid, ...rest) {
      positions.saw(zxid)
      receiver.snapshot(zxid, ...rest)
    },
    transactions(list) {
      positions.saw(list.at(-1)!.zxid)
      receiver.transactions(list)
    },
    stale(stale) {
      if (!stale) positions.sawLeader()
      receiver.stale(stale)
    },
    ended: error => receiver.ended(error),
  }
}

function origin(zxid: Zxid, stale: boolean): StateOrigin {
  return { zxid: zxidToBigint(zxid), stale }
}
