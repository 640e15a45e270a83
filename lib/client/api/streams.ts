/** The observables and mirrors of a `Client`. */
import type { Observable } from 'rxjs'
import type { Mirror, MirrorOptions } from '../mirror/mirror.ts'
import type { ChangeRecord, ChangesOptions } from '../streams/changes.ts'
import type {
  ChildrenState,
  DataState,
  ExistsState,
  StateOptions,
  SubtreeState,
  ZnodeEvent,
} from '../streams/streams.ts'

/**
 * The observables of a `Client`.
 *
 * Without a quorum, a subscriber of a state stream that has no state after a second gets the replica's, with
 * `stale: true`. It waits on if the replica is behind what the client has seen, if only an identity from `addAuth` may
 * read the znode, and with `connect`, which has no replica.
 *
 * Before the first session of a client that does not wait for it:
 * - State streams emit the replica's state once, with `stale: true`. The views of recipes show it without a mark.
 *   `changes$` begins with that state or resumes from the log, and `events$` emits a `gap` when the session begins.
 * - A new, wiped or damaged directory has no state, nor has ':memory:' or `connect`. Streams then emit nothing, and
 *   mirrors are `loading`. No stream or mirror goes back in time when it goes live.
 * - `chroot` and `identities` apply. A stream that may not read its znode ends with NO_AUTH only once there is a
 *   session, because identities from `addAuth` need one.
 *
 * Over ZooKeeper's protocol, a watch event carries no value:
 * - A mirror reads each changed znode. The client's own write below it is answered when the mirror has it.
 * - If writers outpace eight rounds of reads, a mirror shows znodes of neighbouring zxids, and is `stale` meanwhile.
 *   `changes$` emits such a state too. Its tokens do not recognise another ensemble that has a later zxid.
 * - Both notice a new ACL at the next reconnect, and do not find what lies below an unreadable znode.
 *   A mirror also checks the ACL of its own path every 10 s.
 * - On Apache ZooKeeper, `children$` may miss unreadable children while its path has a recursive stream too.
 */
export interface ClientStreams<T> {
  /**
   * A znode's value now and after every change. A missing znode is a state too.
   * The last state of a burst is always emitted, earlier ones if the subscriber keeps up. Survives reconnects and
   * leader changes. Completes on `close()`. Errors with SESSION_EXPIRED, NO_AUTH, CODEC_ERROR.
   *
   * - The first state is never older than what the client has seen: its own acknowledged writes, and everything it has
   *   read. If the client has seen nothing newer, it comes at once, within `subscribe`.
   * - `firstValueFrom` rejects with CLOSED when the client closes, even with a `defaultValue`. `lastValueFrom`
   *   resolves.
   * - With `onInvalid: 'report'`, data that do not decode give a state with `invalid`, in place of CODEC_ERROR.
   * - If a new ACL hides the znode, a running stream is `stale` until the client may read it again. A client without
   *   all rights checks each stream's path for that every 10 s, with at most ten reads a second in all.
   * - `retry()` subscribes again after CODEC_ERROR or NO_AUTH. After a hundred failures in a row it waits between
   *   attempts, from 20 ms up to 2 s.
   *
   * @param options a number is ignored, so that the method can be the callback of `map`, which passes an index.
   * @example zk.data$('/config').subscribe(({ exists, value, zxid, stale }) => …)
   */
  data$(path: string, options?: StateOptions | number): Observable<DataState<T>>

  /**
   * Whether a znode exists, and its Stat, now and after every change of it. Otherwise like `data$`.
   *
   * @example zk.exists$('/lock').subscribe(({ exists }) => …)
   */
  exists$(path: string): Observable<ExistsState>

  /**
   * The sorted names of a znode's children, now and after each child is created or deleted. Otherwise like `data$`.
   *
   * @example zk.children$('/members').subscribe(({ children }) => …)
   */
  children$(path: string): Observable<ChildrenState>

  /**
   * All znodes of a subtree by path, now and after every change, the whole map each time.
   * A state has all of a transaction or none of it. If writers outpace eight rounds of reads, the stream emits znodes
   * of neighbouring zxids, with `stale: true`. An entry is replaced when its value changes. Until then its Stat does
   * not reflect changes of children or ACL. Otherwise like `data$`, also with `onInvalid`.
   *
   * @example zk.subtree$('/config').subscribe(({ znodes }) => console.log(znodes.get('/config/dark')?.value))
   */
  subtree$(path: string, options?: StateOptions | number): Observable<SubtreeState<T>>

  /**
   * A live copy of a subtree, for synchronous reads. Resolves when it is loaded. It runs until it or the client is
   * closed. Rejects with CONNECTION_LOSS if the subtree is not loaded within `timeout`.
   *
   * - Values are frozen, and shared by all mirrors of the process. Only a `Uint8Array` cannot be frozen: do not change
   *   one.
   * - After `close()` it keeps its last values and is `stale`. With `onExpiry: 'renew'` it outlives its sessions.
   *   Otherwise its reads throw after an expiry, and `health()` has the warning `settings-ended` until it is closed.
   * - It has the znodes that the client may read, also by an earlier or later `addAuth`.
   * - While an ACL hides `path` itself, the log has a warning. The mirror follows what it may still read. It keeps the
   *   last values of the rest, and is then `stale`.
   * - If it has never read a znode because of an ACL, it is `loading`, and reads throw NO_AUTH. Under `start()` the
   *   call waits, and with `wait: true` it times out with NO_AUTH.
   *
   * @example
   * const config = await zk.mirror('/config', { codec: json })
   * const { retries } = config.get('gateway')
   */
  mirror<U = T>(path: string, options?: MirrorOptions<U>): Promise<Mirror<U>>

  /**
   * Each watch event of a znode, from the subscription on. With `recursive`, each event of its subtree except
   * `childrenChanged`. A `gap` event reports that events may be missing: after a reconnect, and if the subscription
   * began while the client was not connected.
   *
   * @example zk.events$('/jobs', { recursive: true }).subscribe(({ type, path, zxid }) => …)
   */
  events$(path: string, options?: { readonly recursive?: boolean | undefined }): Observable<ZnodeEvent>

  /**
   * Every committed change of a subtree: first a snapshot of all znodes, then each transaction, in order, without gaps
   * or duplicates. The changes of a `multi` come together. Survives reconnects and leader changes.
   * Each record has a `token`. Pass the last one as `since` to resume after it, also after a restart. If this peer's
   * log does not reach back that far, the first record is `resynchronised`, with the whole subtree.
   * `recursive: false` follows the znode alone. Data that do not decode are reported as `invalid`.
   * Throws BAD_ARGUMENTS, and INVALID_TOKEN for a token that is damaged or belongs to another path. Errors with
   * INVALID_TOKEN if the token comes from another ensemble, and with SESSION_EXPIRED. Completes on `close()`.
   * A client of `connect` gets no transactions: each new state is a record `resynchronised`. An unchanged znode is the
   * same object as in the record before.
   *
   * - After `resynchronised`, delete from your copy every path that is missing from `znodes`.
   * - A client with `identities` hears only of znodes that it may read. Await `addAuth` before you subscribe.
   * - With the codec `raw`, values of up to 512 bytes may share an `ArrayBuffer` of 4 KiB, as Buffers do. `slice()` a
   *   value that you transfer or keep long.
   *
   * @example
   * zk.changes$('/config', { since: await lastToken() }).pipe(concatMap(record => apply(record))).subscribe()
   */
  changes$(path: string, options?: ChangesOptions): Observable<ChangeRecord<T>>
}
