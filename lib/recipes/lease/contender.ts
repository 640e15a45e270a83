/**
 * A contender's znode: ephemeral and sequential, with a unique prefix. One transaction creates it and its parents.
 * If the answer to that is lost, the prefix identifies the znode. So it is never created twice or left behind.
 */
import { type Created, type CreateStep, op } from '../../client/calls/transaction.ts'
import type { Client } from '../../client/client.ts'
import { type ClientInternals, type HeldSession, internalsOf } from '../../client/session/client-internals.ts'
import { text } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { SHORT_LIST_MAX } from '../../model/messages/watch-event.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath, nameOf } from '../../model/tree/path.ts'
import { noteRemoval, untilRemoved } from './abandoned.ts'
import { ConcurrencyLimit, callsAtOnce } from './concurrency-limit.ts'
import { GroupedWrites } from './grouped-writes.ts'
import { type Parent, readParent } from './protection.ts'
import { answered, isUnknown, isWithoutWait, Retry, unlessAborted, untilEnd } from './scope.ts'
import { staleFenceCheck } from './stale-fence.ts'
import { type AnyClient, missingChroot, ownPaths, uuid, withStats } from './znodes.ts'

export interface OwnContender {
  /** The name of the znode below its parent. */
  readonly name: string
  readonly path: string
  readonly stat: Stat
  readonly session: HeldSession
  /** It is known to have been the only child of its parent, so no contender is before it. */
  readonly isAlone: boolean
  /** The children of its parent, if they were read right after the create. */
  readonly siblings?: readonly string[] | undefined
  /** Deletes the znode and those created with it. Resolves when they are gone, at the latest with their session. */
  readonly leave: () => Promise<void>
  /** `leave` for a call that has failed, and does not wait for it. */
  readonly abandon: () => void
}

export interface Joining {
  /** Each gets one znode, and becomes a container if it is missing. */
  readonly parents: readonly string[]
  /** The text before the number. */
  readonly label: string
  readonly data: string
  /** The recipe's option `acl`. */
  readonly acl: Acl | undefined
  /** The parents existed a moment ago. With `acl`, the first attempt then reads nothing. @default false */
  readonly parentsExist?: boolean
}

type Joined = Created & Partial<Pick<OwnContender, 'isAlone' | 'siblings'>>

/** A burst of contenders must not delay the other requests of their client, or its pings. */
const JOINS_AT_ONCE = 100
const joins = new WeakMap<ClientInternals, Map<string, Joins>>()

/** The contenders of one client that are joining at one path. */
class Joins extends ConcurrencyLimit {
  /** A create in a group, which may be sent again. Later contenders wait for it, and so keep their order (K4). */
  grouped: Promise<unknown> | undefined
}

/** `createContenders` for one parent. */
export async function createContender(
  zk: AnyClient,
  parent: string,
  label: string,
  data: string,
  signal: AbortSignal,
  acl?: Acl,
): Promise<OwnContender> {
  return (await createContenders(zk, { parents: [parent], label, data, acl }, signal))[0]!
}

/**
 * Creates a contender's znode in each parent, all with one zxid. If the session ends meanwhile, it retries with the
 * next one. Rejects when the client has ended, or with the reason of `signal`, and then leaves no znode behind.
 */
export async function createContenders(zk: AnyClient, joining: Joining, signal: AbortSignal): Promise<OwnContender[]> {
  const internals = internalsOf(zk)
  const path = joining.parents[0]!
  if (isWithoutWait(signal)) await untilRemoved(zk, joining.parents, signal)
  const limits = joins.getOrInsertComputed(internals, () => new Map())
  const limit = limits.getOrInsertComputed(path, () => new Joins(callsAtOnce(internals, JOINS_AT_ONCE)))
  await limit.acquire(signal)
  try {
    for (const retry = new Retry(internals, signal); ;) {
      const session = internals.session ?? (await internals.nextSession({ signal }))
      const contenders = await new ContenderZnodes(zk, joining, session, limit).join(signal)
      if (contenders !== undefined) return contenders
      await retry.after(new ZooKeeperError('NO_NODE', `${path}: the znode of this contender was deleted at once`))
    }
  } finally {
    limit.release()
    if (limit.calls === 0) limits.delete(path)
  }
}

/** The znodes with one prefix. */
class ContenderZnodes {
  readonly #zk: AnyClient
  readonly #internals: ClientInternals
  readonly #joining: Joining
  readonly #prefix: string
  readonly #joins: Joins
  #session: HeldSession
  /** Undefined while the create is unanswered. */
  #paths: readonly string[] | undefined
  #hasWritten = false

  constructor(zk: AnyClient, joining: Joining, session: HeldSession, joins: Joins) {
    this.#joins = joins
    this.#zk = zk
    this.#internals = internalsOf(zk)
    this.#joining = joining
    this.#prefix = `_c_${uuid(this.#internals.random)}${joining.label}`
    this.#session = session
  }

  /** Resolves with undefined if the znodes are gone already, as at the end of their session, or are stale. */
  async join(signal: AbortSignal): Promise<OwnContender[] | undefined> {
    const leave = (): Promise<void> => untilEnd(this.#session, over => this.#delete(over))
    const abandon = (): void => noteRemoval(this.#zk, this.#joining.parents, leave())
    const isFenceStale = staleFenceCheck(this.#zk)
    try {
      const created = await answered(this.#internals, signal, () => this.#create(signal))
      this.#paths = created.map(({ path }) => path)
      const isValid = created.length === this.#joining.parents.length && !(await isFenceStale(created[0]!.stat, signal))
      signal.throwIfAborted()
      const session = this.#owner()
      if (isValid && created[0]!.stat.ephemeralOwner === session.id)
        return created.map(({ path, stat, isAlone = false, siblings }) => ({
          name: nameOf(path),
          path,
          stat,
          session,
          isAlone,
          siblings,
          leave,
          abandon,
        }))
      await this.#delete(signal)
    } catch (error) {
      this.#owner()
      if (this.#hasWritten) abandon()
      // The reason has the outcome `not-applied`, because nothing stays.
      signal.throwIfAborted()
      if (!hasCode(error, 'SESSION_EXPIRED')) throw error
    }
    return undefined
  }

  /** Moves on to the current session, since a retry may have created the znodes in that one. */
  #owner(): HeldSession {
    this.#session = this.#internals.session ?? this.#session
    return this.#session
  }

  /** Creates the znodes, or finds those that an unanswered attempt created. */
  async #create(signal: AbortSignal): Promise<Joined[]> {
    const { parents: paths, acl, parentsExist } = this.#joining
    const read = () => allOf(paths, path => readParent(this.#zk, path, signal, acl))
    let parents = parentsExist && acl ? paths.map((path): Parent => ({ path, acl, missing: [] })) : await read()
    for (const retry = new Retry(this.#internals, signal); ;) {
      try {
        const { grouped } = this.#joins
        if (grouped !== undefined) await unlessAborted(signal, Promise.allSettled([grouped]))
        return await this.#write(parents, signal)
      } catch (error) {
        const found = isUnknown(error) ? await this.#settled(signal) : []
        if (found.length > 0) return withStats(this.#zk, found, signal)
        if (!hasCode(error, 'NO_NODE') && !hasCode(error, 'NODE_EXISTS') && !hasCode(error, 'NO_AUTH')) throw error
        const before = countMissing(parents)
        parents = await read()
        // Another client has created a parent. That is progress, so it needs no back-off.
        if (countMissing(parents) < before) continue
        if (hasCode(error, 'NO_AUTH')) throw error
        if (parents[0]!.missing[0] === '/') throw missingChroot(paths[0]!, error)
        await retry.after(error)
      }
    }
  }

  async #write(parents: readonly Parent[], signal: AbortSignal): Promise<Joined[]> {
    const containers = containersFor(parents)
    const steps = containers.concat(
      parents.map(({ path, acl }) =>
        op.create(joinPath(path, this.#prefix), this.#joining.data, { ephemeral: true, sequential: true, acl }),
      ),
    )
    this.#hasWritten = true
    const { zk, creates } = writerOf(this.#zk)
    let lists!: (Promise<string[] | undefined> | undefined)[]
    const sent = (): void => {
      lists = parents.map(parent => this.#listBehindWrite(parent, signal))
    }
    const alone = (): Promise<Created[]> => {
      const writing = zk.multi(steps, { signal })
      sent()
      return writing
    }
    // Two contenders of one lock must not share a transaction, because its zxid is their fence (K1).
    const mayGroup = parents.length === 1 && this.#joins.calls === 1
    const grouped = mayGroup ? creates.offer({ steps, signal, alone, sent }) : undefined
    if (grouped !== undefined) this.#joins.grouped = grouped
    const created = await (grouped ?? alone())
    const listed = lists.some(Boolean) ? await Promise.all(lists) : undefined
    return parents.map((parent, index) => {
      const { path, stat } = created[containers.length + index]!
      const siblings = listed?.[index]
      const hasNewParent = parent.missing.length > 0 && parent.path !== '/'
      const isOnlyChild = siblings?.length === 1 && siblings[0] === nameOf(path)
      return { path, stat, isAlone: isOnlyChild || hasNewParent, siblings }
    })
  }

  /** The answer comes with that of the write. Without it, the contenders of this client share a later list. */
  #listBehindWrite({ path, stat }: Parent, signal: AbortSignal): Promise<string[] | undefined> | undefined {
    if (stat === undefined || stat.numChildren >= SHORT_LIST_MAX || this.#joins.calls > 1) return undefined
    return this.#zk.getChildren(path, { signal }).catch(() => undefined)
  }

  /** The znodes that exist. After a sync, an unanswered create has taken effect, or never will. */
  async #settled(signal: AbortSignal): Promise<string[]> {
    const { parents } = this.#joining
    await answered(this.#internals, signal, () => this.#zk.sync(parents[0], { signal }))
    return (await Promise.all(parents.map(path => ownPaths(this.#zk, path, this.#prefix, signal)))).flat()
  }

  #delete(signal: AbortSignal): Promise<unknown> {
    const paths = this.#paths
    if (paths?.length !== 1) return this.#deleteAll(signal)
    const path = paths[0]!
    const alone = () => this.#zk.delete(path, { ifExists: true, signal })
    const write = { steps: [op.delete(path)], signal, alone }
    return answered(this.#internals, signal, () => writerOf(this.#zk).deletes.offer(write) ?? alone())
  }

  /** Deletes in one transaction, so that `lease.check()` fails as soon as any of several locks is free. */
  async #deleteAll(signal: AbortSignal): Promise<void> {
    const paths = this.#paths ?? (await this.#settled(signal))
    const oneByOne = () => Promise.all(paths.map(path => this.#zk.delete(path, { ifExists: true, signal })))
    const together = () =>
      this.#zk
        .multi(
          paths.map(path => op.delete(path)),
          { signal },
        )
        .catch(error => {
          if (!hasCode(error, 'NO_NODE')) throw error
          return oneByOne()
        })
    await answered<unknown>(this.#internals, signal, paths.length > 1 ? together : oneByOne)
  }
}

/** The steps that create the missing parents, each once. */
function containersFor(parents: readonly Parent[]): CreateStep<string>[] {
  const stepsOf = ({ missing, acl }: Parent) =>
    (missing[0] === '/' ? missing.slice(1) : missing).map(path =>
      op.create<string>(path, undefined, { container: true, acl }),
    )
  if (parents.length === 1) return stepsOf(parents[0]!)
  return [...new Map(parents.flatMap(stepsOf).map(step => [step.path, step])).values()]
}

/** Most contenders have one parent, and need no `Promise.all`. */
function allOf<T, R>(items: readonly T[], call: (item: T) => Promise<R>): Promise<R[]> {
  return items.length === 1 ? call(items[0]!).then(result => [result]) : Promise.all(items.map(call))
}

/** Deletes have groups of their own, since a peer may refuse every create. */
interface Writer {
  readonly zk: Client<string>
  readonly creates: GroupedWrites<Created[]>
  readonly deletes: GroupedWrites<unknown>
}

const writers = new WeakMap<AnyClient, Writer>()

function writerOf(client: AnyClient): Writer {
  return writers.getOrInsertComputed(client, () => {
    const zk = client.withCodec(text)
    return { zk, creates: new GroupedWrites(zk), deletes: new GroupedWrites(zk) }
  })
}

function countMissing(parents: readonly Parent[]): number {
  return parents.reduce((sum, { missing }) => sum + missing.length, 0)
}
