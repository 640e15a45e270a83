/**
 * Znode history: `history`, `getAt`, `diff` and `restoreAt`. The connected peer answers from the history it retains.
 * - These reads are not ordered with the session's other calls. `restoreAt` is an ordinary write.
 * - Data that fail to decode are reported as `invalid` and do not fail the call.
 */
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { sessionIdToBigint } from '../../model/ids.ts'
import { withJsonForm } from '../../model/json-form.ts'
import type { MultiStep } from '../../model/messages/request.ts'
import { parentOf } from '../../model/tree/path.ts'
import { KEPT_IN_QUEUES, queueConflicts } from '../../model/tree/queue-restores.ts'
import { CONTAINER_SENTINEL, isSentinel, sessionOf, ttlOf } from '../../model/tree/znode.ts'
import { formatZxid, isAfter, type Zxid, zxidFromBigint, zxidToBigint } from '../../model/zxid.ts'
import {
  type ChannelHistory,
  HISTORY_LIMIT_MAX,
  type PastChange,
  type PastZnode,
  type ZnodeDifference,
} from '../channel/znode-history.ts'
import { except } from '../session/reply-error.ts'
import type { CallScope } from '../session/session-types.ts'
import { expiredError, withoutExpired } from '../shared/expired-restores.ts'
import { badArguments, type CallOptions } from '../values/client-options.ts'
import { type Codec, tryDecode } from '../values/codec.ts'
import type { Stat } from '../values/stat.ts'
import type { Requests } from './requests.ts'
import type { CreateStepOptions } from './transaction.ts'

/** The Stat of a past state. The history does not record the fields about children. */
export type PastStat = Omit<Stat, 'pzxid' | 'cversion' | 'numChildren'>

/** A past state of a znode. */
export interface PastData<T> {
  /** Undefined for a znode without data, and for data that do not decode. */
  readonly value: T | undefined
  readonly stat: PastStat
  /** Why the data do not decode. */
  readonly invalid?: ZooKeeperError
}

/** How a znode differs between two zxids. */
export interface ZnodeDiff<T> {
  /** `aclChanged`: only the ACL changed, not the data. */
  readonly kind: 'created' | 'changed' | 'aclChanged' | 'deleted'
  readonly path: string
  /** Undefined if the znode did not exist. */
  readonly before: PastData<T> | undefined
  readonly after: PastData<T> | undefined
}

/** What one transaction did to a znode. */
export interface ZnodeChange<T> extends ZnodeDiff<T> {
  readonly zxid: bigint
  /** The leader's wall clock in milliseconds. */
  readonly time: number
  /** The session that sent the request, or that ended. 0n if the leader deleted an expired container or TTL znode. */
  readonly session: bigint
  /** The `author` of that client, such as `orders/web-1` or `alice@laptop`. Absent if it stated none. */
  readonly author?: string
}

/** Options of `history`. */
export interface HistoryOptions extends CallOptions {
  /** The most changes to return, from 1 to 10,000. @default 100 */
  readonly limit?: number | undefined
  /** Also returns the changes of the descendants that this client may read. @default false */
  readonly recursive?: boolean | undefined
}

/** Options of `restoreAt`. */
export interface RestoreOptions extends CallOptions {
  /** Also restores the descendants. @default false */
  readonly recursive?: boolean | undefined
}

/** For `vivarium undo`: `restoreAt` takes back only that transaction, or the recursive delete that it ended. */
export const UNDO = Symbol('undo')

/** For the admin page: `restoreAt` only creates, and rejects with BAD_VERSION if the znode exists. */
export const IF_MISSING = Symbol('if missing')

interface Undo {
  /** Overwrites a later change. */
  readonly force: boolean
  readonly dryRun: boolean
  /** Gets a line for each item of a queue that is left out. */
  readonly note?: (line: string) => void
}

export interface UndoOptions extends RestoreOptions {
  readonly [UNDO]?: Undo
  readonly [IF_MISSING]?: boolean
}

const LIMIT = 100
const ZXID_MAX = 2n ** 64n - 1n

export class ZnodeHistoryReader<T> {
  readonly #history: ChannelHistory
  readonly #requests: Requests
  readonly #codec: Codec<T>

  /** Throws UNIMPLEMENTED if the replica keeps no history. */
  constructor(history: ChannelHistory | undefined, requests: Requests, codec: Codec<T>) {
    const why = 'this peer keeps no history of znodes. Set VIVARIUM_HISTORY_PATHS, or its option historyKept'
    if (history === undefined) throw new ZooKeeperError('UNIMPLEMENTED', why)
    this.#history = history
    this.#requests = requests
    this.#codec = codec
  }

  async changes(path: string, { limit = LIMIT, recursive = false }: HistoryOptions): Promise<ZnodeChange<T>[]> {
    if (!Number.isInteger(limit) || limit < 1 || limit > HISTORY_LIMIT_MAX)
      throw badArguments(`history: limit must be a whole number from 1 to ${HISTORY_LIMIT_MAX}`, path)
    const found = await this.#history.changes(this.#requests.path(path), limit, recursive)
    return found.map(({ zxid, time, session, author, ...states }) =>
      withJsonForm({
        ...this.#diff(states),
        zxid: zxidToBigint(zxid),
        time,
        session: session === undefined ? 0n : sessionIdToBigint(session),
        ...(author && { author }),
      }),
    )
  }

  async at(path: string, zxid: bigint): Promise<PastData<T> | undefined> {
    const found = await this.#history.at(this.#requests.path(path), checkedZxid('getAt', zxid))
    return found && this.#data(path, found)
  }

  async diff(from: bigint, to: bigint, path: string): Promise<ZnodeDiff<T>[]> {
    const [first, last] = [checkedZxid('diff', from), checkedZxid('diff', to)]
    if (from > to) throw badArguments('diff: the first zxid must not be later than the second', path)
    const found = await this.#history.differences(this.#requests.path(path), first, last)
    return found.map(each => this.#diff(each))
  }

  /** Resolves with a function that restores in one multi. Each step is conditional on the version that was compared. */
  async planRestore(
    path: string,
    zxid: bigint,
    { recursive = false, [IF_MISSING]: mustBeMissing }: UndoOptions,
    scope: CallScope,
  ): Promise<() => Promise<string[]>> {
    const server = this.#requests.path(path)
    const then = checkedZxid('restoreAt', zxid)
    const differences = await this.#history.differences(server, then, undefined)
    const isGone = differences.some(each => each.path === server && this.#restoring(each)?.kind === 'create')
    if (mustBeMissing && !isGone) throw new ZooKeeperError('BAD_VERSION', `${path} has been created again`, { path })
    const ancestors = isGone ? await this.#missingAncestors(path, then, scope) : []
    const found = [...ancestors, ...differences.filter(each => recursive || each.path === server)]
    const kept = await withoutExpired(found, this.#requests, scope)
    const changesPath = (all: ZnodeDifference[]) => all.some(each => each.path === server && this.#restoring(each))
    if (changesPath(found) && !changesPath(kept)) throw expiredError(path)
    const steps = this.#stepsFor(await this.#besidePresentItems(kept, scope))
    if (steps.length === 0) return () => this.#requests.stored(path, scope).then(() => [])
    return () => this.#restore(steps, then, recursive, scope)
  }

  /**
   * As `planRestore`, for the znodes that one txn has changed. Rejects with BAD_VERSION if one of them is no longer as
   * that txn left it. Values are compared, so several changes can be undone from the last to the first.
   */
  async planUndo(
    path: string,
    zxid: bigint,
    { force, dryRun, note }: Undo,
    scope: CallScope,
  ): Promise<() => Promise<string[]>> {
    const { chroot, whole } = this.#requests
    const [server, then, at] = [this.#requests.path(path), checkedZxid('undo', zxid - 1n), checkedZxid('undo', zxid)]
    const changed = (await this.#history.differences(server, then, at)).filter(each => !isEphemeral(each))
    if (changed.length === 0) throw badArguments(`${formatZxid(at)} has changed no persistent znode of ${path}`, path)
    if (changed.length === 1 && !changed[0]!.after)
      changed.push(...(await deletedBelow(this.#history, changed[0]!.path, at)))
    const later = new Map((await this.#history.differences(server, at, undefined)).map(each => [each.path, each.after]))
    // A change of an ACL is a txn of its own.
    const isOfAcl = this.#diff(changed[0]!).kind === 'aclChanged'
    const wanted = new Map<string, ZnodeDifference>()
    for (const { path: each, before, after } of changed) {
      const [now, shown] = [later.has(each) ? later.get(each) : after, chroot.toClient(each)]
      const back = { path: each, before, after: now }
      if (isAlike(now, before, isOfAcl)) continue
      if (isEphemeral(back) || (!force && !isAlike(now, after, isOfAcl)))
        throw new ZooKeeperError('BAD_VERSION', `${shown} has changed again since ${formatZxid(at)}`, { path: shown })
      if (isOfAcl && now !== undefined)
        return async () =>
          dryRun ? [shown] : whole.setAcl(each, wholeAcl(before!), now.aversion, scope).then(() => [shown])
      if (now === undefined && !wanted.has(parentOf(each)))
        for (const ancestor of await this.#missingAncestors(shown, then, scope)) wanted.set(ancestor.path, ancestor)
      wanted.set(each, back)
    }
    const live = await withoutExpired([...wanted.values()], this.#requests, scope)
    if (wanted.size > 0 && live.length === 0) throw expiredError(chroot.toClient([...wanted.keys()][0]!))
    const kept = await this.#besidePresentItems(live, scope, note)
    // A znode that is deleted and created again meanwhile may have the same version.
    const checks = kept.flatMap(({ path, after }) =>
      after ? whole.unchangedStep(path, 'data', zxidToBigint(after.mzxid)) : [],
    )
    const steps = [...checks, ...this.#stepsFor(kept)]
    return async () => {
      if (!dryRun && steps.length > 0)
        await this.#requests.multi(
          steps,
          steps.map(step => chroot.toClient(step.path)),
          scope,
        )
      else if (!dryRun) await this.#requests.stored(path, scope)
      return kept.map(each => chroot.toClient(each.path))
    }
  }

  /** Leaves out the second item of a key in a queue, and the second delay of an item. NODE_EXISTS if that is all. */
  async #besidePresentItems(
    all: readonly ZnodeDifference[],
    scope: CallScope,
    note?: Undo['note'],
  ): Promise<ZnodeDifference[]> {
    const { chroot, whole } = this.#requests
    const pathsWithout = (state: 'before' | 'after') =>
      all.flatMap(each => (each[state] === undefined && !isEphemeral(each) ? each.path : []))
    const changes = { creates: pathsWithout('after'), deletes: pathsWithout('before') }
    const childrenOf = async (path: string) => (await except('NO_NODE', whole.children(path, scope, false))) ?? []
    const conflicts = await queueConflicts(changes, childrenOf)
    const kept = all.filter(({ path }) => !conflicts.keeps(path))
    const paths = conflicts.paths.map(path => chroot.toClient(path))
    const isAll = paths.length > 0 && this.#stepsFor(kept).length === 0
    for (const path of paths.slice(Number(isAll))) note?.(`${path} is ${KEPT_IN_QUEUES}`)
    if (isAll) throw new ZooKeeperError('NODE_EXISTS', `${paths[0]} is ${KEPT_IN_QUEUES}`, { path: paths[0] })
    return kept
  }

  #stepsFor(differences: readonly ZnodeDifference[]): MultiStep[] {
    const steps: MultiStep[] = []
    for (const each of differences) {
      const step = this.#restoring(each)
      if (step === undefined) continue
      // Parents are created before their children, and deleted after them.
      if (step.kind === 'delete') steps.unshift(step)
      else steps.push(step)
    }
    return steps
  }

  async #restore(steps: readonly MultiStep[], then: Zxid, recursive: boolean, scope: CallScope): Promise<string[]> {
    const paths = steps.map(step => this.#requests.chroot.toClient(step.path))
    try {
      await this.#requests.multi(steps, paths, scope)
    } catch (error) {
      throw hasCode(error, 'NOT_EMPTY') ? notEmptyError(error as ZooKeeperError, then, recursive) : error
    }
    return paths
  }

  /** Returns the missing ancestors as they were at `then`, top-down. Empty new parents would lose the ACLs. */
  async #missingAncestors(path: string, then: Zxid, scope: CallScope): Promise<ZnodeDifference[]> {
    const missing: ZnodeDifference[] = []
    const { whole, chroot } = this.#requests
    for (let at = parentOf(chroot.toServer(path)); !(await whole.exists(at, scope)); at = parentOf(at)) {
      if (at.length < chroot.prefix.length) {
        const why = 'the parent of the chroot is missing. Restore with a client without that chroot'
        throw new ZooKeeperError('NO_NODE', `restoreAt ${path}: ${why}`, { path })
      }
      missing.unshift({ path: at, before: await this.#history.at(at, then), after: undefined })
    }
    return missing.filter(({ before }) => before !== undefined)
  }

  #restoring({ path: server, before, after }: ZnodeDifference): MultiStep | undefined {
    // An ephemeral znode belongs to its session, so it is neither restored nor deleted.
    if (isEphemeral({ before, after })) return undefined
    const path = this.#requests.chroot.toClient(server)
    if (before === undefined) return this.#requests.deleteStep(path, after!.version)
    if (after === undefined) return this.#requests.createStep(path, before.data, kindOf(before))
    return sameBytes(before.data, after.data) ? undefined : this.#requests.setStep(path, before.data, after.version)
  }

  #diff({ path: server, before, after }: ZnodeDifference): ZnodeDiff<T> {
    const path = this.#requests.chroot.toClient(server)
    const isSet = before?.mzxid.epoch !== after?.mzxid.epoch || before?.mzxid.counter !== after?.mzxid.counter
    const kind = before === undefined ? 'created' : after === undefined ? 'deleted' : isSet ? 'changed' : 'aclChanged'
    return { kind, path, before: before && this.#data(path, before), after: after && this.#data(path, after) }
  }

  #data(path: string, past: PastZnode): PastData<T> {
    const { data, czxid, mzxid, ctime, mtime, version, aversion } = past
    const owner = sessionOf(past.owner)
    const stat = withJsonForm({
      ...{ czxid: zxidToBigint(czxid), mzxid: zxidToBigint(mzxid), ctime, mtime, version, aversion },
      ephemeralOwner: owner === undefined ? 0n : sessionIdToBigint(owner),
      dataLength: data?.length ?? 0,
    })
    return { ...tryDecode(this.#codec, data, path), stat }
  }
}

function isEphemeral({ before, after }: Omit<ZnodeDifference, 'path'>): boolean {
  return sessionOf(before?.owner) !== undefined || sessionOf(after?.owner) !== undefined
}

function isAlike(a: PastZnode | undefined, b: PastZnode | undefined, byAcl: boolean): boolean {
  if (a === undefined || b === undefined) return a === b
  const aclText = ({ acl }: PastZnode) => JSON.stringify(acl.map(({ scheme, id, perms }) => [scheme, id, perms]))
  return byAcl ? aclText(a) === aclText(b) : sameBytes(a.data, b.data)
}

function notEmptyError({ path, index }: ZooKeeperError, then: Zxid, recursive: boolean): ZooKeeperError {
  const remedy = recursive
    ? 'They are ephemeral, unreadable for this client, or just created. Delete them first'
    : 'With recursive: true, they are deleted too'
  const message = `restoreAt: ${path} did not exist at ${formatZxid(then)}, and has children now. ${remedy}`
  return new ZooKeeperError('NOT_EMPTY', message, { path, index })
}

/** A remote client without ADMIN gets `x` for the hash of a password. Writing that would lock its user out. */
function wholeAcl({ acl }: PastZnode): PastZnode['acl'] {
  if (!acl.some(({ scheme, id }) => scheme === 'digest' && id.endsWith(':x'))) return acl
  throw new ZooKeeperError('NO_AUTH', 'to restore an ACL with passwords, the client needs ADMIN in that ACL')
}

function kindOf(past: PastZnode): CreateStepOptions {
  const [{ owner }, acl] = [past, wholeAcl(past)]
  if (!isSentinel(owner)) return { acl }
  return owner === CONTAINER_SENTINEL ? { container: true, acl } : { ttl: ttlOf(owner), acl }
}

function sameBytes(a: Uint8Array | null, b: Uint8Array | null): boolean {
  if (a === null || b === null) return a === b
  return a.length === b.length && a.every((byte, at) => byte === b[at])
}

function checkedZxid(call: string, zxid: bigint): Zxid {
  if (typeof zxid !== 'bigint' || zxid < 0n || zxid > ZXID_MAX)
    throw badArguments(`${call}: a zxid is a bigint, such as the mzxid of a Stat`)
  return zxidFromBigint(zxid)
}

/** After a longer pause, a delete counts as a separate change. */
const PAUSE_MS_MAX = 10_000

/**
 * The deletes of persistent descendants that led to the delete of `root` at `zxid`, parents first.
 * In the history, a recursive delete is a run of single deletes by one session.
 */
async function deletedBelow(history: ChannelHistory, root: string, zxid: Zxid): Promise<PastChange[]> {
  for (let limit = 10; limit <= HISTORY_LIMIT_MAX; limit *= 10) {
    const changes = await history.changes(root, limit, true)
    const { deletes, isWhole } = runOf(changes.filter(each => !isAfter(each.zxid, zxid)))
    if (isWhole || changes.length < limit) return deletes
  }
  const why = `the delete of ${root} is not within its last ${HISTORY_LIMIT_MAX} changes. Use restoreAt or a backup`
  throw new ZooKeeperError('DATA_TOO_LARGE', why, { path: root })
}

function runOf([last, ...earlier]: readonly PastChange[]): { deletes: PastChange[]; isWhole: boolean } {
  const deletes: PastChange[] = []
  if (last === undefined) return { deletes, isWhole: false }
  const paths = new Set([last.path])
  let { session, time } = last
  for (const each of earlier) {
    session ??= each.session
    // The leader may delete a container as soon as it is empty.
    const isOwn = each.session === undefined ? each.before?.owner === CONTAINER_SENTINEL : each.session === session
    if (time - each.time > PAUSE_MS_MAX || (isOwn && each.after)) return { deletes, isWhole: true }
    if (!isOwn || paths.has(each.path) || !paths.has(parentOf(each.path))) continue
    time = each.time
    paths.add(each.path)
    if (sessionOf(each.before?.owner) === undefined) deletes.push(each)
  }
  return { deletes, isWhole: false }
}
