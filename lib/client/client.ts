/**
 * The client that applications use. api/ documents its methods by subject.
 *
 * - Calls take effect and are answered in the order in which they were made (C2).
 * - Some calls send several requests: `parents`, `upsert`, `recursive`, `update`, `walk`. Their later requests come
 *   after the calls made meanwhile.
 * - Every call settles, at the latest at its timeout (L2). After `close()` or expiry each call rejects.
 */
import type { Observable } from 'rxjs'
import { hasCode, ZooKeeperError } from '../model/errors.js'
import { type MemberList, shownList } from '../model/members/member-entries.js'
import type { MultiStep } from '../model/messages/request.js'
import { isText } from '../model/messages/request-check.js'
import type { ChildrenResponse, ClientIdentity, DataResponse } from '../model/messages/response.js'
import type { Acl } from '../model/tree/acl.js'
import { fillKnownClass } from '../platform/known-class.js'
import { TracedCall } from '../platform/tracing/call-spans.js'
import { type CallOperation, callChannel } from '../platform/tracing/spans.js'
import { createWithParents, deleteSubtree, upsert, walkSubtree } from './calls/composite-calls.js'
import { freshnessOf, type ReadOptions, readFreshly } from './calls/freshness.js'
import {
  type HistoryOptions,
  type PastData,
  PastReader,
  type RestoreOptions,
  type ZnodeChange,
  type ZnodeDiff,
} from './calls/history.js'
import { observeList, readList } from './calls/member-reads.js'
import type { MultiReadResults, ReadChildren, ReadOp, ReadValue } from './calls/read-batch.js'
import { changeMembers, type ReconfigureOptions, readChange } from './calls/reconfigure.js'
import { type Bytes, type Content, Requests } from './calls/requests.js'
import { type Transaction, type TransactOptions, transact } from './calls/transact.js'
import type { MultiOp, MultiResults } from './calls/transaction.js'
import { Updates } from './calls/updates.js'
import type { Channel } from './channel/channel.js'
import type { ClientRandom } from './channel/retry.js'
import { SharedMirrors } from './channel/shared-mirrors.js'
import { ClientClass } from './client-class.js'
import type { Mirror } from './mirror/mirror.js'
import { type MirrorOptions, openMirror } from './mirror/open-mirror.js'
import { type ClientPorts, offerPorts } from './session/client-internals.js'
import { type CallScope, type ClientState, Session, type SessionInfo } from './session/session.js'
import { traced, tracedSteps } from './session/traced-calls.js'
import { type ChangeRecord, type ChangesOptions, positionOf } from './streams/changes.js'
import { Observations } from './streams/observe.js'
import {
  type ChildrenState,
  type DataState,
  type ExistsState,
  Streams,
  type SubtreeState,
  type ZnodeEvent,
} from './streams/streams.js'
import { Watches } from './streams/watches.js'
import { Chroot } from './values/chroot.js'
import {
  badArguments,
  type CallOptions,
  type ClientOptions,
  callNames,
  checkCallOptions,
  isCodec,
  type ResolvedOptions,
  readNames,
  resolveClientOptions,
} from './values/client-options.js'
import { type Codec, decodeOwnValue, decodeValue, encodeValue } from './values/codec.js'
import { isThenable } from './values/schema.js'
import { type Stat, toStat } from './values/stat.js'
import { ZnodeHandle } from './znode-handle.js'

/** What `get` resolves with. */
export interface Data<T> {
  /** Undefined for a znode without data. */
  readonly value: T | undefined
  readonly stat: Stat
  /** The last transaction that the replica had applied when it replied. */
  readonly zxid: bigint
}
/** What `walk` yields. */
export interface WalkedZnode<T> extends Data<T> {
  readonly path: string
}
export interface CreateOptions extends CallOptions {
  /** Is deleted when this session ends. @default false */
  readonly ephemeral?: boolean | undefined
  /** Adds the parent's next number, ten digits, to the path. @default false */
  readonly sequential?: boolean | undefined
  /** Is deleted some time after its last child. Excludes every other kind. @default false */
  readonly container?: boolean | undefined
  /** Is deleted when it has no children and was not set for this many ms. Excludes `ephemeral`. @default never */
  readonly ttl?: number | undefined
  /** @default every client has all rights */
  readonly acl?: Acl | undefined
  /** Creates missing ancestors, without data and with the same ACL. @default false */
  readonly parents?: boolean | undefined
  /** Succeeds if the znode exists, whatever its data. @default false */
  readonly ifMissing?: boolean | undefined
}
export interface VersionOptions extends CallOptions {
  /** The version that the znode must have. @default any */
  readonly version?: number | undefined
}
export interface SetOptions extends VersionOptions {
  /** Creates a missing znode. Excludes `version`. @default false */
  readonly upsert?: boolean | undefined
}
export interface DeleteOptions extends VersionOptions {
  /** Deletes the descendants first. Not atomic. @default false */
  readonly recursive?: boolean | undefined
  /** Succeeds if the znode is missing. @default false */
  readonly ifExists?: boolean | undefined
}

type Act<R> = (scope: CallScope) => Promise<R>

const AUTH_BYTES_MAX = 64 * 1024
const versionNames = new Set([...callNames, 'version'])
const createNames = new Set([
  ...callNames,
  'ephemeral',
  'sequential',
  'container',
  'ttl',
  'acl',
  'parents',
  'ifMissing',
])
const setNames = new Set([...versionNames, 'upsert'])
const deleteNames = new Set([...versionNames, 'recursive', 'ifExists'])
const transactNames = new Set([...callNames, 'attemptsMax'])
const eventNames = new Set(['recursive'])
const historyNames = new Set([...callNames, 'limit'])
const restoreNames = new Set([...callNames, 'recursive'])
const mirrorNames = new Set([...callNames, 'codec', 'wait'])
const changesNames = new Set(['since', 'recursive'])
const stepNames: ReadonlyMap<string, ReadonlySet<string>> = new Map([
  ['create', new Set(['ephemeral', 'sequential', 'container', 'ttl', 'acl'])],
  ['set', new Set(['version'])],
  ['delete', new Set(['version'])],
  ['check', new Set(['version'])],
])

/** The state that all views of one session share. */
interface Shared {
  readonly session: Session
  readonly streams: Streams
  readonly updates: Updates
  readonly ports: ClientPorts
  readonly mirrors: SharedMirrors
}

/**
 * A session on an ensemble.
 *
 * Every call takes `{ signal, timeout }` (ms). Besides its own codes it may reject with CONNECTION_LOSS (no answer),
 * ABORTED, SESSION_EXPIRED, CLOSED, OVERLOADED, BAD_ARGUMENTS, NO_AUTH. `error.outcome` says whether a write took
 * effect.
 *
 * @example
 * await using zk = await peer.client({ codec: json })
 * await zk.create('/config', { dark: true }, { ifMissing: true })
 * zk.data$('/config').subscribe(({ value, stale }) => console.log(value, stale))
 */
export class Client<T = Uint8Array> extends ClientClass implements AsyncDisposable {
  readonly #shared: Shared
  readonly #codec: Codec<T>
  readonly #chroot: Chroot
  readonly #requests: Requests

  /** Internal: clients come from `peer.client(…)` and `connect(…)`. */
  constructor(shared: Shared, codec: Codec<T>, chroot: Chroot) {
    super()
    this.#shared = shared
    this.#codec = codec
    this.#chroot = chroot
    this.#requests = new Requests(shared.session, chroot)
    offerPorts(this, shared.ports)
  }

  /**
   * Creates a znode and resolves with its final path.
   * Rejects with NODE_EXISTS, NO_NODE (no parent), NO_CHILDREN_FOR_EPHEMERALS, INVALID_ACL, DATA_TOO_LARGE,
   * CODEC_ERROR. With `ttl`, also with UNIMPLEMENTED if TTL znodes are disabled.
   *
   * @example
   * await zk.create('/a/b', { size: 1 }, { parents: true })
   * const path = await zk.create('/queue/n-', job, { sequential: true, ephemeral: true })   // '/queue/n-0000000000'
   * await zk.create('/rooms/red', undefined, { container: true })
   * await zk.create('/seen/me', 'here', { ttl: 3_600_000 })
   */
  create(path: string, value?: T, options: CreateOptions = {}): Promise<string> {
    return this.#call('create', path, options, createNames, scope => {
      const data = this.#encoded(path, value)
      const content = options.ifMissing === true ? ({ with: 'NODE_EXISTS', result: path } as const) : undefined
      if (options.parents !== true)
        return this.#requests.create(path, data, options, scope, created => created.path, content)
      return contentWith(content, createWithParents(this.#requests, path, data, ownOptions(options), scope))
    })
  }

  /**
   * A znode's value, Stat and zxid, from the connected replica. Rejects with NO_NODE, CODEC_ERROR.
   * Like every read it takes `{ atLeast: zxid }`, which waits until the replica has applied that transaction, and
   * `{ fresh: true }`, which sees every write of any client that completed before the call.
   *
   * @example const { value, stat } = await zk.get('/config')
   * @example const { value } = await zk.get('/config', { fresh: true })
   */
  get(path: string, options: ReadOptions = {}): Promise<Data<T>> {
    return this.#read('get', path, options, scope =>
      this.#requests.get(path, scope, bytes => this.#decoded(path, bytes)),
    )
  }

  /**
   * The Stat of a znode, or undefined if it does not exist.
   *
   * @example if ((await zk.exists('/config')) === undefined) …
   */
  exists(path: string, options: ReadOptions = {}): Promise<Stat | undefined> {
    return this.#read('exists', path, options, scope => this.#requests.exists(path, scope))
  }

  /**
   * Sets a znode's value and resolves with its new Stat.
   * Rejects with NO_NODE, BAD_VERSION, DATA_TOO_LARGE, CODEC_ERROR.
   *
   * @example await zk.set('/config', { dark: false }, { version: stat.version })
   * @example await zk.set('/config', { dark: false }, { upsert: true })
   */
  set(path: string, value: T | undefined, options: SetOptions = {}): Promise<Stat> {
    return this.#call('set', path, options, setNames, scope => {
      const data = this.#encoded(path, value)
      if (options.upsert !== true) return this.#requests.set(path, data, options.version, scope)
      if (options.version !== undefined) throw badArguments('set: upsert and version exclude each other', path)
      return upsert(this.#requests, path, data, scope)
    })
  }

  /**
   * Reads a value, calls `change`, and writes the result if the version is still the same. Otherwise it tries again,
   * until its timeout. Resolves with the written value.
   * `change` may run several times and may be asynchronous. If it throws, the call rejects with that error.
   * The clients of one peer serialize their updates of a znode, so any number may be called at once.
   * Rejects with NO_NODE, DATA_TOO_LARGE, CODEC_ERROR.
   *
   * @example await zk.update('/counter', count => (count ?? 0) + 1)
   */
  update(
    path: string,
    change: (value: T | undefined, stat: Stat) => T | undefined | Promise<T | undefined>,
    options: CallOptions = {},
  ): Promise<{ readonly value: T | undefined; readonly stat: Stat }> {
    return this.#call('update', path, options, callNames, async scope => {
      if (typeof change !== 'function') throw badArguments('update: what makes the new value must be a function', path)
      let value: T | undefined
      const encoded = (made: T | undefined): Uint8Array | null => {
        value = made
        return this.#encoded(path, made)
      }
      const stat = await this.#shared.updates.update(
        this.#requests,
        path,
        current => {
          const made = change(decodeValue(this.#codec, current.data, path), current.stat)
          return isThenable(made) ? made.then(encoded) : encoded(made)
        },
        scope,
      )
      return { value, stat }
    })
  }

  /**
   * Deletes a znode. Rejects with NO_NODE, BAD_VERSION, NOT_EMPTY.
   *
   * @example await zk.delete('/jobs', { recursive: true, ifExists: true })
   */
  delete(path: string, options: DeleteOptions = {}): Promise<void> {
    return this.#call('delete', path, options, deleteNames, scope => {
      this.#requests.deleteStep(path)
      const { version } = options
      const content = options.ifExists === true ? ({ with: 'NO_NODE', result: undefined } as const) : undefined
      if (options.recursive !== true) return this.#requests.delete(path, version, scope, content)
      return contentWith(content, deleteSubtree(this.#requests, path, version, scope))
    })
  }

  /**
   * The names of a znode's children, sorted. Rejects with NO_NODE.
   *
   * @example for (const name of await zk.getChildren('/jobs')) await zk.get(`/jobs/${name}`)
   */
  getChildren(path: string, options: ReadOptions = {}): Promise<string[]> {
    return this.#read('getChildren', path, options, scope => this.#requests.children(path, scope))
  }

  /**
   * The paths of this session's ephemeral znodes at and below `path`, sorted.
   *
   * @example for (const path of await zk.getEphemerals('/members')) await zk.delete(path)
   */
  getEphemerals(path = '/', options: CallOptions = {}): Promise<string[]> {
    return this.#call('getEphemerals', path, options, callNames, scope => this.#requests.ephemerals(path, scope))
  }

  /**
   * The number of descendants of a znode. Rejects with NO_NODE.
   *
   * @example if ((await zk.countDescendants('/jobs')) > 1000) …
   */
  countDescendants(path: string, options: ReadOptions = {}): Promise<number> {
    return this.#read('countDescendants', path, options, scope => this.#requests.countDescendants(path, scope))
  }

  /**
   * The identities of this client, by scheme and name. A client in the peer's process is `super`.
   *
   * @example const [{ scheme, user }] = await zk.whoAmI()
   */
  whoAmI(options: CallOptions = {}): Promise<ClientIdentity[]> {
    return this.#call('whoAmI', undefined, options, callNames, scope => this.#requests.whoAmI(scope))
  }

  /**
   * Several reads of one state: no write comes between them. Resolves with one result for each step. The result of a
   * failed step is a ZooKeeperError; the other steps are not affected.
   *
   * @example
   * const [config, jobs] = await zk.multiRead([op.get('/config'), op.getChildren('/jobs')])
   * if (!(config instanceof ZooKeeperError)) console.log(config.value)
   */
  multiRead<const Ops extends readonly ReadOp[]>(
    ops: Ops,
    options: ReadOptions = {},
  ): Promise<MultiReadResults<T, Ops>> {
    return this.#read('multiRead', undefined, options, scope => {
      if (!Array.isArray(ops)) throw badArguments('multiRead: takes a list of steps')
      for (const step of Array.from(ops as readonly ReadOp[])) {
        if (step?.kind !== 'get' && step?.kind !== 'getChildren')
          throw badArguments('multiRead: a step must come from op.get or op.getChildren')
      }
      return this.#requests.multiRead(ops, scope, (path, found) => this.#readResult(path, found)) as Promise<
        MultiReadResults<T, Ops>
      >
    })
  }

  /**
   * Every znode of a subtree: the root first, parents before children, siblings by name. It is not a snapshot: each
   * znode is read when it is reached, and one that is deleted meanwhile is skipped. `timeout` applies to each znode.
   * Throws NO_NODE, CODEC_ERROR.
   *
   * @example for await (const { path, value } of zk.walk('/config')) console.log(path, value)
   */
  walk(path: string, options: CallOptions = {}): AsyncGenerator<WalkedZnode<T>, void, undefined> {
    const span = this.#span('walk', path)
    return span === undefined ? this.#walk(path, options) : tracedSteps(span, this.#walk(path, options, span))
  }

  async *#walk(path: string, options: CallOptions, span?: TracedCall): AsyncGenerator<WalkedZnode<T>, void, undefined> {
    checkCallOptions(options, callNames)
    this.#requests.path(path)
    const { session } = this.#shared.session.scope(undefined, undefined)
    const scope = (): CallScope => ({ ...this.#shared.session.scope(options.signal, options.timeout, span), session })
    for await (const { path: found, bytes } of walkSubtree(this.#requests, path, scope))
      yield { path: found, ...this.#decoded(found, bytes) }
  }

  /**
   * A znode's ACL and Stat. Rejects with NO_NODE.
   *
   * @example const { acl, stat } = await zk.getAcl('/config')
   */
  getAcl(path: string, options: ReadOptions = {}): Promise<{ acl: Acl; stat: Stat }> {
    return this.#read('getAcl', path, options, scope => this.#requests.getAcl(path, scope))
  }

  /**
   * Replaces a znode's ACL and resolves with its Stat. `version` is compared with `aversion`.
   * Rejects with NO_NODE, BAD_VERSION, INVALID_ACL.
   *
   * @example await zk.setAcl('/config', [{ perms: Permission.READ, scheme: 'world', id: 'anyone' }])
   */
  setAcl(path: string, acl: Acl, options: VersionOptions = {}): Promise<Stat> {
    return this.#call('setAcl', path, options, versionNames, scope =>
      this.#requests.setAcl(path, acl, options.version, scope),
    )
  }

  /**
   * Authenticates with the credentials `auth` and adds that identity. It applies to all later calls, also after a
   * reconnect, and ACL entries of the scheme `auth` expand to it.
   * Rejects with AUTH_FAILED, which ends the client, and with IDENTITY_LIMIT past 64 identities, which does not.
   *
   * @example
   * await zk.addAuth('digest', 'alice:secret')
   * await zk.create('/alice', undefined, { acl: CREATOR_ALL_ACL })
   */
  addAuth(scheme: string, auth: string | Uint8Array, options: CallOptions = {}): Promise<void> {
    return this.#call('addAuth', undefined, options, callNames, scope => {
      if (!isText(scheme)) throw badArguments('addAuth: scheme must be a string')
      if (!isText(auth) && !(auth instanceof Uint8Array)) throw badArguments('addAuth: auth must be a string or bytes')
      if (auth.length > AUTH_BYTES_MAX) throw badArguments(`addAuth: auth is longer than ${AUTH_BYTES_MAX} bytes`)
      const bytes = typeof auth === 'string' ? new TextEncoder().encode(auth) : auth.slice()
      return this.#shared.session.authenticate({ kind: 'auth', scheme, auth: bytes }, scope)
    })
  }

  /**
   * Applies all steps atomically, in one transaction. Resolves with one result for each step.
   * Rejects with the code and path of the failed step, and its position in `error.index`.
   *
   * @example
   * const [created, stat] = await zk.multi([op.create('/a', 1), op.set('/b', 2, { version: 3 }), op.check('/c')])
   */
  multi<const Ops extends readonly MultiOp<T>[]>(ops: Ops, options: CallOptions = {}): Promise<MultiResults<Ops>> {
    return this.#call('multi', undefined, options, callNames, scope => {
      if (!Array.isArray(ops)) throw badArguments('multi: takes a list of steps')
      // Unlike `map`, `Array.from` does not skip holes.
      const steps = Array.from(ops as readonly MultiOp<T>[], step => this.#step(step))
      const paths = ops.map(step => step.path)
      return this.#requests.multi(steps, paths, scope) as Promise<MultiResults<Ops>>
    })
  }

  /**
   * Runs a function as one optimistic transaction. The function reads and writes through its view, and all writes are
   * committed atomically at the end. If anything that it read has changed by then, nothing is written and the function
   * runs again. Resolves with the function's result, and rejects with what it throws.
   * Rejects with BAD_VERSION after `attemptsMax` runs (100), and with the codes of `multi`.
   *
   * @example
   * await zk.transact(async view => {
   *   const stock = (await view.get('/stock')) ?? 0
   *   if (stock === 0) throw new Error('sold out')
   *   view.set('/stock', stock - 1)
   *   view.create(`/orders/${id}`, order)
   * })
   */
  transact<R>(decide: Transaction<T, R>, options: TransactOptions = {}): Promise<R> {
    return this.#call('transact', undefined, options, transactNames, scope =>
      transact(this.#shared.updates, this.#requests, this.#codec, decide, options, scope),
    )
  }

  /**
   * Waits until the connected replica has applied everything that was committed before the call. The next read of this
   * client sees every completed write of any client. Resolves with the last zxid of the replica.
   *
   * @example await zk.sync(); const { value } = await zk.get('/config')
   */
  sync(path = '/', options: CallOptions = {}): Promise<bigint> {
    return this.#call('sync', path, options, callNames, scope => this.#requests.sync(path, scope))
  }

  /**
   * A znode's value now and after every change. A missing znode is a state too.
   * The last state of a burst is always emitted, earlier ones if the subscriber keeps up. Survives reconnects and
   * leader changes. Completes on `close()`. Errors with SESSION_EXPIRED, NO_AUTH, CODEC_ERROR.
   *
   * @example zk.data$('/config').subscribe(({ exists, value, zxid, stale }) => …)
   */
  data$(path: string): Observable<DataState<T>> {
    return this.#shared.streams.data(this.#requests.path(path), this.#codec, path)
  }

  /**
   * Whether a znode exists, and its Stat, now and after every change of it. Otherwise like `data$`.
   *
   * @example zk.exists$('/lock').subscribe(({ exists }) => …)
   */
  exists$(path: string): Observable<ExistsState> {
    return this.#shared.streams.exists(this.#requests.path(path))
  }

  /**
   * The sorted names of a znode's children, now and after each child is created or deleted. Otherwise like `data$`.
   *
   * @example zk.children$('/members').subscribe(({ children }) => …)
   */
  children$(path: string): Observable<ChildrenState> {
    return this.#shared.streams.children(this.#requests.path(path))
  }

  /**
   * All znodes of a subtree by path, now and after every change, the whole map each time.
   * The entries may have been read at slightly different zxids. An entry is replaced when its value changes. Until
   * then its Stat does not reflect changes of children or ACL. Otherwise like `data$`.
   *
   * @example zk.subtree$('/config').subscribe(({ znodes }) => console.log(znodes.get('/config/dark')?.value))
   */
  subtree$(path: string): Observable<SubtreeState<T>> {
    return this.#shared.streams.subtree(this.#requests.path(path), this.#codec, this.#chroot)
  }

  /**
   * A live copy of a subtree, for synchronous reads. Resolves when it is loaded. It runs until it or the client is
   * closed. Rejects with CONNECTION_LOSS if the subtree is not loaded within `timeout`.
   *
   * @example
   * const config = await zk.mirror('/config', { codec: json })
   * const { retries } = config.get('gateway')
   */
  mirror<U = T>(path: string, options: MirrorOptions<U> = {}): Promise<Mirror<U>> {
    return this.#call('mirror', path, options, mirrorNames, scope => {
      const at = { path, server: this.#requests.path(path), chroot: this.#chroot }
      return openMirror(this.#shared, at, options.codec ?? (this.#codec as unknown as Codec<U>), options.wait, scope)
    })
  }

  /**
   * Each watch event of a znode, from the subscription on. With `recursive`, each event of its subtree except
   * `childrenChanged`. After a reconnect, a `gap` event reports that events may be missing.
   *
   * @example zk.events$('/jobs', { recursive: true }).subscribe(({ type, path, zxid }) => …)
   */
  events$(path: string, options: { readonly recursive?: boolean | undefined } = {}): Observable<ZnodeEvent> {
    checkCallOptions(options, eventNames)
    return this.#shared.streams.events(this.#requests.path(path), options.recursive ?? false, this.#chroot)
  }

  /**
   * Every committed change of a subtree: first a snapshot of all znodes, then each transaction, in order, without gaps
   * or duplicates. The changes of a `multi` come together. Survives reconnects and leader changes.
   * Each record has a `token`. Pass the last one as `since` to resume after it, also after a restart. If this peer's
   * log does not reach back that far, the first record is `resynchronised`, with the whole subtree.
   * `recursive: false` follows the znode alone. Data that do not decode are reported as `invalid`.
   * Throws BAD_ARGUMENTS, and INVALID_TOKEN for a token that is damaged or belongs to another path. Errors with
   * INVALID_TOKEN if the token comes from another ensemble, and with SESSION_EXPIRED. Completes on `close()`.
   * A client of `connect` gets no transactions: each new state is a record `resynchronised`.
   *
   * @example
   * zk.changes$('/config', { since: await lastToken() }).pipe(concatMap(record => apply(record))).subscribe()
   */
  changes$(path: string, options: ChangesOptions = {}): Observable<ChangeRecord<T>> {
    checkCallOptions(options, changesNames)
    const place = { path: this.#requests.path(path), codec: this.#codec, chroot: this.#chroot }
    positionOf(options, place.path)
    return this.#shared.streams.changes(place, { ...options })
  }

  /**
   * Changes the members of the ensemble, as `peer.reconfigure` does. It needs the permission to write
   * `/zookeeper/config`. Rejects with RECONFIG_DISABLED, RECONFIG_IN_PROGRESS, BAD_VERSION, NEW_CONFIG_NO_QUORUM,
   * UNIMPLEMENTED.
   *
   * @example const { members } = await zk.reconfigure({ join: { 4: 'tcp://10.0.0.4:2888' }, leave: [1] })
   */
  reconfigure(options: ReconfigureOptions): Promise<MemberList> {
    const { session } = this.#shared
    const span = this.#span('reconfigure', undefined)
    const call = async (): Promise<MemberList> =>
      shownList(await changeMembers(session, readChange(options), session.scope(options.signal, options.timeout, span)))
    return span === undefined ? call() : traced(span, call)
  }

  /**
   * The members of the ensemble, and the version of that list. A standalone server has none.
   *
   * @example const { members, version } = await zk.memberList()
   */
  memberList(options: ReadOptions = {}): Promise<MemberList> {
    return this.#read('memberList', undefined, options, async scope =>
      shownList(await readList(this.#shared.session, scope)),
    )
  }

  /**
   * The member list now and after changes.
   *
   * @example zk.memberList$().subscribe(({ members }) => console.log(Object.keys(members)))
   */
  memberList$(): Observable<MemberList> {
    return observeList(this.#shared.session, this.#shared.streams)
  }

  /**
   * The changes of a znode, the latest first: time, session, and the state before and after. The history is limited by
   * this peer's `historyKept`, and by the last snapshot that the peer has received.
   * Rejects with UNIMPLEMENTED if the peer keeps no history or the client comes from `connect`, and with NO_AUTH.
   *
   * @example for (const { time, after } of await zk.history('/config')) console.log(new Date(time), after?.value)
   */
  history(path: string, options: HistoryOptions = {}): Promise<ZnodeChange<T>[]> {
    return this.#call('history', path, options, historyNames, scope =>
      this.#past(path, scope, past => past.changes(path, options)),
    )
  }

  /**
   * The value and Stat that a znode had right after a transaction. Undefined if it did not exist.
   * Rejects with UNIMPLEMENTED, NO_AUTH, and with HISTORY_PURGED if the history begins later. The message of
   * HISTORY_PURGED names the earliest zxid.
   *
   * @example const before = await zk.getAt('/config', stat.mzxid - 1n)
   */
  getAt(path: string, zxid: bigint, options: CallOptions = {}): Promise<PastData<T> | undefined> {
    return this.#call('getAt', path, options, callNames, scope => this.#past(path, scope, past => past.at(path, zxid)))
  }

  /**
   * Every znode of a subtree that differs between two transactions, sorted by path. Omits znodes that this client may
   * not read. Rejects as `getAt` does.
   *
   * @example for (const { kind, path } of await zk.diff(yesterday, today, '/config')) console.log(kind, path)
   */
  diff(from: bigint, to: bigint, path: string, options: CallOptions = {}): Promise<ZnodeDiff<T>[]> {
    return this.#call('diff', path, options, callNames, scope =>
      this.#past(path, scope, past => past.diff(from, to, path)),
    )
  }

  /**
   * Restores a znode to its state right after a transaction: sets, creates or deletes it. With `recursive`, restores
   * the whole subtree in one `multi`. Resolves with the changed paths.
   * Missing ancestors are restored too. Ephemeral znodes and the ACLs of existing znodes are not changed.
   * Rejects with BAD_VERSION if another client sets a znode meanwhile; then nothing has changed. Also with the codes of
   * `getAt` and `multi`.
   *
   * @example await zk.restoreAt('/config', yesterday, { recursive: true })
   */
  restoreAt(path: string, zxid: bigint, options: RestoreOptions = {}): Promise<string[]> {
    return this.#call('restoreAt', path, options, restoreNames, scope =>
      this.#past(path, scope, past => past.restore(path, zxid, options.recursive === true, scope)),
    )
  }

  /**
   * One znode as an object, with a codec and a type of its own.
   *
   * @example const counter = zk.at('/counter', json as Codec<number>); await counter.update(n => (n ?? 0) + 1)
   */
  at<U = T>(path: string, codec?: Codec<U>): ZnodeHandle<U> {
    this.#requests.path(path)
    if (codec !== undefined && !isCodec(codec))
      throw badArguments('at: a codec must have a name, encode and decode', path)
    const client = new Client<U>(this.#shared, codec ?? (this.#codec as unknown as Codec<U>), this.#chroot)
    return new ZnodeHandle<U>(client, path)
  }

  /**
   * The same session with another codec. Closing either client closes both.
   *
   * @example const bytes = zk.withCodec(raw); const { value } = await bytes.get('/config')
   */
  withCodec<U>(codec: Codec<U>): Client<U> {
    if (!isCodec(codec)) throw badArguments('withCodec: a codec must have a name, encode and decode')
    return new Client<U>(this.#shared, codec, this.#chroot)
  }

  /**
   * The same session with `prefix` as its `/`. `prefix` is not created. Closing either client closes both.
   *
   * @example const app = zk.chroot('/apps/one'); await app.get('/config')   // reads /apps/one/config
   */
  chroot(prefix: string): Client<T> {
    this.#requests.path(prefix)
    return new Client(this.#shared, this.#codec, this.#chroot.within(prefix))
  }

  /**
   * The state of the session now and whenever it changes; completes after `closed`.
   *
   * @example zk.state$.subscribe(console.log)
   */
  get state$(): Observable<ClientState> {
    return this.#shared.session.state$
  }

  /**
   * The current session, and each new one. With `onExpiry: 'renew'`, recreate ephemeral znodes here. Completes when
   * the client has ended.
   *
   * @example zk.session$.subscribe(() => zk.create('/members/me', address, { ephemeral: true }).catch(log))
   */
  get session$(): Observable<SessionInfo> {
    return this.#shared.session.held.session$
  }

  /**
   * The session's id (as in `stat.ephemeralOwner`) and negotiated timeout in ms. Between two sessions, the values of
   * the previous one.
   *
   * @example zk.session.id
   */
  get session(): SessionInfo {
    return this.#shared.session.info
  }

  /**
   * Closes the session after the earlier calls, which deletes its ephemeral znodes. Observables complete. Idempotent,
   * and never rejects. If the ensemble is unreachable, the session expires there.
   *
   * @example await zk.close()
   */
  close(): Promise<void> {
    return this.#shared.session.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Begins a call. An invalid argument rejects the promise and is never thrown. */
  #call<R>(
    operation: CallOperation,
    path: string | undefined,
    options: CallOptions,
    names: ReadonlySet<string>,
    act: Act<R>,
  ): Promise<R> {
    const span = this.#span(operation, path)
    return span === undefined ? this.#run(options, names, act) : this.#runTraced(options, names, act, span)
  }

  /** Undefined unless the tracing channel has a subscriber. */
  #span(operation: CallOperation, path: string | undefined): TracedCall | undefined {
    return callChannel.hasSubscribers ? new TracedCall(operation, path, this.session.id) : undefined
  }

  /** A method of its own, so that `#call` allocates nothing for the closure. */
  #runTraced<R>(options: CallOptions, names: ReadonlySet<string>, act: Act<R>, span: TracedCall): Promise<R> {
    return traced(span, () => this.#run(options, names, act, span))
  }

  #run<R>(options: CallOptions, names: ReadonlySet<string>, act: Act<R>, span?: TracedCall): Promise<R> {
    try {
      checkCallOptions(options, names)
      return act(this.#shared.session.scope(options.signal, options.timeout, span))
    } catch (error) {
      return Promise.reject(error)
    }
  }

  #read<R>(operation: CallOperation, path: string | undefined, options: ReadOptions, act: Act<R>): Promise<R> {
    return this.#call(operation, path, options, readNames, scope => {
      const { atLeast, fresh } = options
      if (atLeast === undefined && fresh !== true) return act(scope)
      return readFreshly(this.#shared.session, freshnessOf(options), scope, act)
    })
  }

  #past<R>(path: string, scope: CallScope, ask: (past: PastReader<T>) => Promise<R>): Promise<R> {
    const { session } = this.#shared
    const past = new PastReader(session.history, this.#requests, this.#codec, this.#chroot)
    return session.within(ask(past), path, scope)
  }

  #decoded(path: string, { data, stat, zxid }: Bytes): Data<T> {
    const decode = this.#shared.session.channel.givesDataAway ? decodeOwnValue : decodeValue
    return { value: decode(this.#codec, data, path), stat, zxid }
  }

  #readResult(path: string, found: DataResponse | ChildrenResponse): ReadValue<T> | ReadChildren | ZooKeeperError {
    const stat = toStat(found.stat)
    if (found.kind === 'children') return { children: [...found.children].sort(), stat }
    try {
      return { value: decodeValue(this.#codec, found.data, path), stat }
    } catch (error) {
      if (error instanceof ZooKeeperError) return error
      throw error
    }
  }

  #encoded(path: string, value: T | undefined): Uint8Array | null {
    if (typeof path !== 'string') throw badArguments('a path must be a string')
    return encodeValue(this.#codec, value, path)
  }

  #step(step: MultiOp<T>): MultiStep {
    const names = stepNames.get(step?.kind)
    if (names === undefined) throw badArguments('multi: a step must come from op.create, op.set, op.delete or op.check')
    checkCallOptions(step.options, names)
    switch (step.kind) {
      case 'create':
        return this.#requests.createStep(step.path, this.#encoded(step.path, step.value), step.options)
      case 'set':
        return this.#requests.setStep(step.path, this.#encoded(step.path, step.value), step.options.version)
      case 'delete':
        return this.#requests.deleteStep(step.path, step.options.version)
      case 'check':
        return this.#requests.checkStep(step.path, step.options.version)
    }
  }
}

fillKnownClass(ClientClass, Client)

/**
 * Opens a client over a channel. Internal: `peer.client` and `connect` call it. Rejects with BAD_OPTIONS, and with
 * CONNECTION_LOSS if there is no session within `timeout`.
 *
 * @example const client = await openClient(channel, { codec: json }, random)
 */
export async function openClient<T = Uint8Array>(
  channel: Channel,
  options: ClientOptions<T>,
  random: ClientRandom,
): Promise<Client<T>> {
  return openResolved(channel, resolveClientOptions(options), random)
}

/** Like `openClient`, with options that are already validated. Internal. */
export async function openResolved<T>(
  channel: Channel,
  resolved: ResolvedOptions<T>,
  random: ClientRandom,
  openTimeoutMs = resolved.timeoutMs,
): Promise<Client<T>> {
  const session = new Session(channel, { ...resolved, openTimeoutMs }, random)
  const watches = new Watches(session)
  await session.open(watches, session.scope(resolved.signal, openTimeoutMs))
  const streams = new Streams(session, watches, new Observations(session, watches))
  const updates = new Updates(session, channel, random)
  const mirrors = channel.mirrors ?? new SharedMirrors()
  const ports: ClientPorts = {
    clock: channel.clock,
    random,
    warn: (message, fields) => channel.warn?.(message, fields),
    get session() {
      return session.held.present
    },
    nextSession: scope => session.held.next(scope),
  }
  return new Client({ session, streams, updates, ports, mirrors }, resolved.codec, new Chroot(resolved.chroot))
}

/** Copies the options, because later steps of the call read them and the application may change them meanwhile. */
function ownOptions({ ephemeral, sequential, container, ttl, acl }: CreateOptions): CreateOptions {
  return { ephemeral, sequential, container, ttl, acl: Array.isArray(acl) ? acl.map(entry => ({ ...entry })) : acl }
}

/** Turns one expected error code into a result. */
function contentWith<R>(content: Content<R> | undefined, call: Promise<R>): Promise<R> {
  if (content === undefined) return call
  return call.catch((error: unknown) => {
    if (hasCode(error, content.with)) return content.result
    throw error
  })
}
