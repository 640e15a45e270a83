/**
 * The change feed of a subtree: one snapshot, then every committed transaction that changes it.
 *
 * - Records are in order, without gaps or duplicates. If a gap is unavoidable, `resynchronised` marks it.
 * - Each record has a token from which a later feed can resume, also in another process.
 * - Data that do not decode are reported with their change, and do not end the feed.
 */

import type { ZooKeeperError } from '../../model/errors.ts'
import { type SessionId, sessionIdToBigint } from '../../model/ids.ts'
import { withJsonForm } from '../../model/json-form.ts'
import { isAfter, type Zxid, zxidToBigint } from '../../model/zxid.ts'
import type { Channel } from '../channel/channel.ts'
import type { CommittedChange, CommittedTransaction, FollowedZnode } from '../channel/subtree-feed.ts'
import type { Session } from '../session/session.ts'
import type { Chroot } from '../values/chroot.ts'
import { badArguments } from '../values/client-options.ts'
import { bindCodec, type Codec, raw, tryDecode } from '../values/codec.ts'
import { type Stat, toStat } from '../values/stat.ts'
import type { StreamSink } from './observe.ts'
import { invalidToken, type Position, ResumeTokens } from './resume-token.ts'

/** Options of `changes$`. */
export interface ChangesOptions {
  /** The `token` of the last record that was processed. @default begins with a snapshot */
  readonly since?: string | undefined
  /** False for the znode alone, without those below it. @default true */
  readonly recursive?: boolean | undefined
}
/** What every record of `changes$` has. */
export interface FeedRecord {
  /** The transaction, or the last one that the snapshot contains. */
  readonly zxid: bigint
  /** Pass it as `since` to resume after this record. It is plain text, for a file or a database column. */
  readonly token: string
}
/** A znode in a snapshot. `invalid` says why its data do not decode. */
export interface FeedZnode<T> {
  readonly value: T | undefined
  readonly stat: Stat
  readonly invalid?: ZooKeeperError
}
/** The whole subtree at one moment. The first record without `since`. */
export interface SnapshotRecord<T> extends FeedRecord {
  readonly type: 'snapshot'
  readonly znodes: ReadonlyMap<string, FeedZnode<T>>
}
/** What one transaction has changed in the subtree. The steps of a `multi` come together, in their order. */
export interface TransactionRecord<T> extends FeedRecord {
  readonly type: 'transaction'
  /** The leader's wall clock in milliseconds. */
  readonly time: number
  /** The session that sent the request, or that ended. 0n if the leader deleted an expired container or TTL znode. */
  readonly session: bigint
  readonly changes: readonly FeedChange<T>[]
}
/**
 * Transactions are missing before this record: the log does not reach back, a snapshot has replaced the replica, or a
 * restore may have lost writes.
 * A client of `connect` gets every change in this form, because a watch does not report transactions.
 * `znodes` is the whole current subtree. Delete from your copy every path that is missing from `znodes`.
 */
export interface ResynchronisedRecord<T> extends FeedRecord {
  readonly type: 'resynchronised'
  readonly znodes: ReadonlyMap<string, FeedZnode<T>>
  /**
   * The paths in `znodes` that were created or set after the last record, sorted. All paths after a restore that may
   * have lost writes, and if `start()` has opened a new peer, because values may have gone back.
   */
  readonly changed: readonly string[]
}
/** The change of one znode in a transaction of `changes$`. */
export interface FeedChange<T> {
  readonly kind: 'created' | 'changed' | 'deleted'
  readonly path: string
  /** Undefined for a deleted znode, one without data, and data that do not decode. */
  readonly value: T | undefined
  /** The previous value. Absent for `created`, and if the log does not reach back to it. */
  readonly previous?: T | undefined
  /** Why the data do not decode. */
  readonly invalid?: ZooKeeperError
}
/** What `changes$` emits. */
export type ChangeRecord<T> = SnapshotRecord<T> | TransactionRecord<T> | ResynchronisedRecord<T>

export interface FeedTarget<T> {
  /** The server path. */
  readonly path: string
  readonly codec: Codec<T>
  readonly chroot: Chroot
}

/** Throws BAD_ARGUMENTS and INVALID_TOKEN. */
export function positionOf({ since, recursive = true }: ChangesOptions, path: string): Position | undefined {
  if (since === undefined) return undefined
  if (typeof since !== 'string') throw badArguments('changes$: since must be the token of a record', path)
  return new ResumeTokens(path, recursive).read(since)
}

/** Begins a feed. Returns a function that ends it. */
export function followChanges<T>(
  session: Session,
  followSubtree: NonNullable<Channel['followSubtree']>,
  { path, codec, chroot }: FeedTarget<T>,
  options: ChangesOptions,
  sink: StreamSink<ChangeRecord<T>>,
): () => void {
  const { recursive = true } = options
  const since = positionOf(options, path)
  const tokens = new ResumeTokens(path, recursive)
  const values = new FeedValues(codec, chroot, session.channel.followSubtree === undefined)
  let last = since?.zxid
  const stop = followSubtree(
    path,
    { since: last, sinceTime: since?.time || undefined, recursive },
    {
      snapshot(zxid, znodes, why, time = 0) {
        const former = last
        last = zxid
        const record = { zxid: zxidToBigint(zxid), token: tokens.make({ zxid, time }), znodes: values.znodes(znodes) }
        if (why === 'begin' && former === undefined) return sink.next(withJsonForm({ type: 'snapshot', ...record }))
        const isNew = ({ stat }: FollowedZnode) =>
          why === 'begin' || former === undefined || isAfter(stat.mzxid, former)
        const changed = [...znodes].filter(([, znode]) => isNew(znode)).map(([each]) => chroot.toClient(each))
        sink.next(withJsonForm({ type: 'resynchronised', ...record, changed: changed.sort() }))
      },
      transactions(list) {
        for (const transaction of list) {
          last = transaction.zxid
          sink.next(values.record(transaction, tokens.make(transaction)))
        }
      },
      stale: () => undefined,
      ended: error => (error === undefined ? sink.complete() : sink.error(error)),
    },
  )
  const ends = session.state$.subscribe(state => {
    if (state !== 'closed' && state !== 'expired') return
    const end = session.end
    const hasExpiredInClose = state === 'closed' && end?.code === 'SESSION_EXPIRED'
    if (end === undefined || end.code === 'CLOSED' || hasExpiredInClose) sink.complete()
    else sink.error(end)
  })
  const cancel = since && refuseFuture(session, since.zxid, () => sink.error(invalidToken(FUTURE, path)))
  return () => {
    cancel?.()
    ends.unsubscribe()
    stop()
  }
}

const FUTURE = 'it is ahead of the ensemble. It comes from another ensemble, or this one was restored from a backup'

/** Refuses a token that is ahead of the ensemble. A replica may only be lagging, so it compares after a `sync`. */
function refuseFuture(session: Session, since: Zxid, refused: () => void): () => void {
  let isOver = false
  let cancel = (): void => undefined
  const check = (attempt: number): void => {
    if (isOver || !isAfter(since, session.lastZxidSeen)) return
    const answered = (zxid: Zxid): void => {
      if (!isOver && isAfter(since, zxid)) refused()
    }
    const scope = session.scope(undefined, undefined)
    session
      .request({ kind: 'sync', path: '/' }, undefined, scope, ({ zxid }) => zxid)
      .then(answered, () => {
        if (!isOver && session.end === undefined) cancel = session.retryLater(attempt, () => check(attempt + 1))
      })
  }
  check(0)
  return () => {
    isOver = true
    cancel()
  }
}

class FeedValues<T> {
  readonly #codec: Codec<T>
  readonly #chroot: Chroot
  /** For a feed whose snapshots share their unchanged znodes. Each of those is decoded once. */
  readonly #decoded: WeakMap<FollowedZnode, FeedZnode<T>> | undefined
  /** Caches the converted session id, because consecutive transactions often share it. */
  #author: { readonly id: SessionId | undefined; readonly shown: bigint } = { id: undefined, shown: 0n }

  constructor(codec: Codec<T>, chroot: Chroot, repeatsZnodes: boolean) {
    this.#decoded = repeatsZnodes ? new WeakMap() : undefined
    this.#codec = (codec as Codec<unknown>) === raw ? (pooledRaw() as Codec<T>) : bindCodec(codec)
    this.#chroot = chroot
  }

  znodes(znodes: ReadonlyMap<string, FollowedZnode>): ReadonlyMap<string, FeedZnode<T>> {
    const shown = new Map<string, FeedZnode<T>>()
    for (const [serverPath, znode] of znodes) {
      const path = this.#chroot.toClient(serverPath)
      let decoded = this.#decoded?.get(znode)
      if (decoded === undefined) {
        decoded = { ...tryDecode(this.#codec, znode.data, path), stat: toStat(znode.stat) }
        this.#decoded?.set(znode, decoded)
      }
      shown.set(path, decoded)
    }
    return shown
  }

  record({ zxid, time, session, changes }: CommittedTransaction, token: string): TransactionRecord<T> {
    if (session !== this.#author.id)
      this.#author = { id: session, shown: session === undefined ? 0n : sessionIdToBigint(session) }
    return withJsonForm({
      type: 'transaction',
      zxid: zxidToBigint(zxid),
      time,
      session: this.#author.shown,
      changes: changes.map(change => this.#change(change)),
      token,
    })
  }

  #change({ kind, path: serverPath, data, previous }: CommittedChange): FeedChange<T> {
    const path = this.#chroot.toClient(serverPath)
    const { value, invalid } = tryDecode(this.#codec, data ?? null, path)
    const before = previous === undefined ? undefined : tryDecode(this.#codec, previous, path)
    const isKnown = before !== undefined && before.invalid === undefined
    const change = isKnown ? { kind, path, value, previous: before.value } : { kind, path, value }
    return invalid === undefined ? change : { ...change, invalid }
  }
}

/** V8 allocates shorter arrays on its heap, which is as fast as the pool. */
const POOLED_MIN = 65
const POOLED_MAX = 512
const POOL_BYTES = 4096

/**
 * The codec `raw` for many short values. Each is a copy, but consecutive ones share an ArrayBuffer, as Buffers do.
 * Allocating one ArrayBuffer per value would take over a third of the time that a feed needs to replay the log.
 */
export function pooledRaw(): Codec<Uint8Array> {
  let pool = new ArrayBuffer(0)
  let used = POOL_BYTES
  const decode = (bytes: Uint8Array): Uint8Array => {
    const { length } = bytes
    if (length < POOLED_MIN || length > POOLED_MAX) return raw.decode(bytes)
    if (used + length > POOL_BYTES) {
      pool = new ArrayBuffer(POOL_BYTES)
      used = 0
    }
    const copy = new Uint8Array(pool, used, length)
    copy.set(bytes)
    used += length
    return copy
  }
  return { ...raw, decode }
}
