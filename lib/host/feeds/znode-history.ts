/**
 * The znode history for `historyKept`. States up to the last checkpoint are in the store, and later ones in memory.
 *
 * - A state is indexed by the txn that replaced it. The current state is read from the tree.
 * - A query sees one consistent moment. If a checkpoint moves states to the disk meanwhile, the query restarts.
 * - A client needs READ in the ACL of the requested state, and in the znode's latest ACL.
 * - A disk with a history of its own records the paths of other members only while it is at most half full. A busy path
 *   of one member would otherwise push the older changes out of all disks.
 */

import type { ChannelHistory, PastChange, PastZnode, ZnodeDifference } from '../../client/channel/znode-history.ts'
import type { Replica } from '../../core/replica.ts'
import type { Access } from '../../core/tree/access.ts'
import {
  bytesOfState,
  copyOfPiece,
  PieceWriter,
  piecesAfter,
  piecesFor,
  statesIn,
} from '../../model/codec/history-piece.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { NO_SESSION } from '../../model/ids.ts'
import { type Identities, Permission } from '../../model/tree/acl.ts'
import { coveredSince, WHOLE_TREE } from '../../model/tree/history-coverage.ts'
import type { HistoryImage, HistoryPiece, ReplacedState, ReplacedZnode } from '../../model/tree/history-piece.ts'
import { bytesOfData } from '../../model/tree/znode-data.ts'
import { formatZxid, isAfter, later, sameZxid, ZERO, type Zxid } from '../../model/zxid.ts'
import {
  type FleetHistory,
  NO_HISTORY,
  type ReplacedQuery,
  shareOf,
  type ZnodeHistory,
} from '../../storage/znode-history.ts'
import { RecentStates } from './recent-states.ts'

interface ZnodeHistoryServiceDependencies {
  readonly store: () => ZnodeHistory
  readonly replica: () => Replica
  readonly access: Pick<Access, 'permits'>
  /** The history has dropped the paths of other members. The core has to report only these. */
  readonly narrowed?: (paths: readonly string[]) => void
}

const SHARE_WITH_OTHERS_MAX = 1 / 2

type MayRead = (znode: ReplacedState | undefined) => boolean

export class ZnodeHistoryService {
  readonly #dependencies: ZnodeHistoryServiceDependencies
  /** The states since the last checkpoint that the core has requested. */
  #latest: PieceWriter
  /** The states that are being written, one list for each checkpoint. */
  #writing: (readonly HistoryPiece[])[] = []
  /** Incremented whenever states move to the disk or are dropped. */
  #generation = 0
  readonly #forFrames = new RecentStates()
  /** Set while the paths of other members may take the room of a disk's own history. */
  #room: { readonly limits: NonNullable<ZnodeHistory['limits']>; usedShare: number } | undefined

  constructor(dependencies: ZnodeHistoryServiceDependencies) {
    this.#dependencies = dependencies
    this.#latest = new PieceWriter(dependencies.store().limits)
  }

  // --- calls from the core and the checkpointer

  add(states: readonly ReplacedZnode[]): void {
    for (const state of states) {
      if (isSystem(state.path)) continue
      this.#latest.add(state)
      this.#forFrames.add(state)
      if (this.#room) this.#room.usedShare += shareOf([{ changes: 1, bytes: bytesOfState(state) }], this.#room.limits)
    }
    if (this.#room === undefined || this.#room.usedShare <= SHARE_WITH_OTHERS_MAX) return
    // The count has gone up only, while the storage may have dropped old states.
    this.#room.usedShare = this.#usedShare()!
    if (this.#room.usedShare <= SHARE_WITH_OTHERS_MAX) return
    const paths = this.keepForOthers(NO_HISTORY, ZERO)!
    this.#dependencies.narrowed?.(paths)
  }

  /** The states that the next checkpoint writes. */
  take(): readonly HistoryPiece[] {
    const taken = this.#latest.take()
    this.#writing.push(taken)
    return this.#dependencies.store().copiesPieces ? taken : taken.map(copyOfPiece)
  }

  /** Called when the oldest list from `take` is durable. */
  written(): void {
    this.#latest.recycle(this.#writing.shift() ?? [])
    this.#generation += 1
  }

  /** A snapshot has replaced the replica, or the history is turned off. */
  restart(): void {
    this.#latest = new PieceWriter(this.#dependencies.store().limits)
    this.#writing = this.#writing.map(() => [])
    this.#forFrames.end()
    if (this.#room) this.#room.usedShare = this.#usedShare()!
    this.#generation += 1
  }

  /** This peer has no `historyKept`, so it answers no query. */
  get isForOthers(): boolean {
    return this.#dependencies.store().isForOthers === true
  }

  get hasPaths(): boolean {
    return this.#dependencies.store().coverage?.length !== 0
  }

  /**
   * Returns all paths that the core has to report. Undefined if the storage keeps no history for others.
   * @param acked a new path begins after this txn too, because an exit may upload it although it fails (A45)
   */
  keepForOthers(kept: FleetHistory, acked: Zxid): readonly string[] | undefined {
    const { store, replica } = this.#dependencies
    const { keepForOthers, limits } = store()
    if (keepForOthers === undefined) return undefined
    const usedShare = this.#usedShare()
    const hasRoom = (usedShare ?? 0) <= SHARE_WITH_OTHERS_MAX
    this.#room = usedShare !== undefined && hasRoom ? { limits: limits!, usedShare } : undefined
    keepForOthers(hasRoom ? kept : NO_HISTORY, later(replica().zxid, acked))
    if (!this.hasPaths) this.restart()
    return store().coverage!.map(({ path }) => path)
  }

  /** With the states in memory. Undefined unless a disk has a history of its own. */
  #usedShare(): number | undefined {
    const { usedShare, limits } = this.#dependencies.store()
    return usedShare && usedShare() + shareOf([...this.#writing.flat(), ...this.#latest.pieces], limits!)
  }

  /** Where the history begins. */
  get since(): Zxid {
    return this.#dependencies.store().since
  }

  /**
   * The newest changes that fit into `bytesMax`, for a snapshot or a backup. Undefined if the storage cannot list them.
   * @param until the zxid of the replica or of a checkpoint, since a piece ends there
   */
  async image(until: Zxid, bytesMax: number, after = ZERO): Promise<HistoryImage | undefined> {
    const store = this.#dependencies.store()
    if (store.pieces === undefined || !this.hasPaths) return undefined
    const found: HistoryPiece[] = []
    let since = after
    let bytesLeft = Math.min(bytesMax, store.limits?.bytes ?? bytesMax)
    let changesLeft = store.limits?.changes ?? Number.POSITIVE_INFINITY
    const take = (piece: HistoryPiece): boolean => {
      // A piece that is being written comes from memory, and again from the storage.
      const isTaken = found.length > 0 && !isAfter(found.at(-1)!.last, piece.last)
      if (isTaken || isAfter(piece.last, until)) return true
      bytesLeft -= piece.bytes
      changesLeft -= piece.changes
      const fits = bytesLeft >= 0 && changesLeft >= 0
      if (fits) found.push(copyOfPiece(piece))
      else since = piece.last
      return fits
    }
    if (isAfter(after, ZERO)) this.#forFrames.begin(this.#dependencies.replica().zxid)
    const exact = this.#forFrames.between(after, until)
    const inMemory = exact ?? [...this.#writing.flat(), ...this.#latest.pieces]
    const recent = inMemory.filter(({ last }) => isAfter(last, after))
    if (recent.reverse().every(take) && exact === undefined)
      for await (const piece of store.pieces(after)) if (!take(piece)) break
    since = later(since, this.since)
    if (isAfter(since, until)) since = until
    found.reverse()
    const pieces = exact !== undefined && sameZxid(since, after) ? found : piecesAfter(found, since)
    return { since, coverage: store.coverage ?? WHOLE_TREE, pieces }
  }

  // --- queries

  of(identities: Identities): ChannelHistory {
    const mayRead: MayRead = znode =>
      znode === undefined || this.#dependencies.access.permits(znode.acl, identities, Permission.READ)
    return {
      at: (path, zxid) => this.#at(path, zxid, mayRead),
      changes: (path, limit, recursive = false) => this.#changes(path, limit, recursive, mayRead),
      differences: (path, from, to) => this.#differences(path, from, to, mayRead),
    }
  }

  async #at(path: string, zxid: Zxid, mayRead: MayRead): Promise<PastZnode | undefined> {
    this.#requireApplied(zxid)
    const query = { path, recursive: false, after: zxid }
    const { found, present } = await this.#some(query, 1, ([first]) => {
      this.#requireKept(query)
      const present = this.#present(path)
      return { found: first === undefined ? present : first.before, present }
    })
    const latest = present ?? (await this.#some({ ...query, newestFirst: true }, 1, ([last]) => last?.before))
    if (!mayRead(found) || !mayRead(latest)) throw new ZooKeeperError('NO_AUTH', `getAt ${path}`, { path })
    return found && toHistoryState(found)
  }

  async #changes(root: string, limit: number, recursive: boolean, mayRead: MayRead): Promise<readonly PastChange[]> {
    // Changes that the client may not read do not count.
    for (let count = limit; ; count *= 4) {
      const { changes, hasMore } = await this.#readableAmongLast(root, count, recursive, mayRead)
      if (changes.length >= limit || !hasMore) return changes.slice(0, limit)
    }
  }

  async #readableAmongLast(root: string, limit: number, recursive: boolean, mayRead: MayRead) {
    const query = { path: root, recursive, after: this.#sinceOf(root, false), newestFirst: true }
    const { replaced, states } = await this.#some(query, limit, replaced => {
      const paths = [root, ...replaced.map(({ path }) => path)]
      return { replaced, states: new Map(paths.map(path => [path, this.#present(path)])) }
    })
    const latest = new Map(states)
    for (const { path, before } of replaced) latest.set(path, latest.get(path) ?? before)
    if (!mayRead(latest.get(root))) throw new ZooKeeperError('NO_AUTH', `history ${root}`, { path: root })
    const { coverage = WHOLE_TREE } = this.#dependencies.store()
    const changes: PastChange[] = []
    for (const { path, before, zxid, time, session, author } of replaced) {
      const after = states.get(path)
      const isCovered = isAfter(zxid, coveredSince(coverage, path, false) ?? zxid)
      if (isCovered && [before, after, latest.get(path)].every(mayRead))
        changes.push({
          ...{ path, zxid, time, session: session === NO_SESSION ? undefined : session, ...(author && { author }) },
          ...{ before: before && toHistoryState(before), after: after && toHistoryState(after) },
        })
      states.set(path, before)
    }
    return { changes, hasMore: replaced.length >= limit }
  }

  async #differences(
    path: string,
    from: Zxid,
    to: Zxid | undefined,
    mayRead: MayRead,
  ): Promise<readonly ZnodeDifference[]> {
    this.#requireApplied(to ?? from)
    /** The first state replaced after `from`, the first one after `to`, and the last one. */
    let known = new Map<
      string,
      { before: ReplacedState | undefined; later?: ReplacedZnode; last: ReplacedState | undefined }
    >()
    const take = (each: ReplacedZnode): void => {
      const { before, zxid } = each
      const path = known.get(each.path)
      const later = to !== undefined && isAfter(zxid, to) ? { later: each } : {}
      if (path === undefined) known.set(each.path, { before, last: before, ...later })
      else Object.assign(path, { last: before }, path.later === undefined ? later : {})
    }
    const begin = () => {
      known = new Map()
      return (batch: readonly ReplacedZnode[]) => {
        for (const each of batch) take(each)
        return false
      }
    }
    const query = { path, recursive: true, after: from }
    return this.#visit(query, begin, recent => {
      for (const batch of recent) for (const each of batch) take(each)
      this.#requireKept(query)
      const differences: ZnodeDifference[] = []
      for (const [changed, { before, later, last }] of known) {
        const present = this.#present(changed)
        const after = later === undefined ? present : later.before
        if (!isSame(before, after) && [before, after, present ?? last].every(mayRead))
          differences.push({
            path: changed,
            before: before && toHistoryState(before),
            after: after && toHistoryState(after),
          })
      }
      return differences.sort((a, b) => (a.path < b.path ? -1 : 1))
    })
  }

  /** Passes the first `limit` replaced states to `see`, with the consistency of `#visit`. */
  #some<R>(query: ReplacedQuery, limit: number, see: (replaced: readonly ReplacedZnode[]) => R): Promise<R> {
    let stored: ReplacedZnode[] = []
    const begin = () => {
      stored = []
      return (batch: readonly ReplacedZnode[]) => stored.push(...batch) >= limit
    }
    return this.#visit(query, begin, batches => {
      const recent: ReplacedZnode[] = []
      for (const batch of batches) if (recent.push(...batch) >= limit) break
      // States that are being written may already have been read from the disk.
      const first = recent.at(query.newestFirst ? -1 : 0)?.zxid
      const older = first === undefined ? stored : stored.filter(({ zxid }) => isAfter(first, zxid))
      return see((query.newestFirst ? [...recent, ...older] : [...older, ...recent]).slice(0, limit))
    })
  }

  /**
   * Passes the states on the disk to a visitor until it returns true, and then those in memory to `end`. Both are in
   * the order of the query. States that are being written may appear twice.
   * @param begin makes the visitor, and is called again if the query restarts
   * @param end may read the current tree, which is consistent with the visited states
   */
  async #visit<R>(
    query: ReplacedQuery,
    begin: () => (batch: readonly ReplacedZnode[]) => boolean,
    end: (recent: Iterable<readonly ReplacedZnode[]>) => R,
  ): Promise<R> {
    const { path } = query
    if (isSystem(path)) throw new ZooKeeperError('BAD_ARGUMENTS', `${path} belongs to the system, and has no history`)
    for (;;) {
      const generation = this.#generation
      const { since } = this
      const visit = begin()
      // The storage has the history of a snapshot before the replica has its tree.
      const isApplied = ({ zxid }: ReplacedZnode) => !isAfter(zxid, this.#dependencies.replica().zxid)
      for await (const batch of this.#dependencies.store().read(query))
        if (generation !== this.#generation || visit(batch.filter(isApplied))) break
      if (generation === this.#generation && !isAfter(since, this.since)) return end(this.#recent(query))
    }
  }

  *#recent(query: ReplacedQuery): Iterable<readonly ReplacedZnode[]> {
    for (const { states } of piecesFor([...this.#writing.flat(), ...this.#latest.pieces], query))
      yield statesIn(states, query)
  }

  #present(path: string): ReplacedState | undefined {
    return this.#dependencies.replica().tree.get(path)
  }

  #sinceOf(path: string, recursive: boolean): Zxid {
    const { since, coverage = WHOLE_TREE } = this.#dependencies.store()
    const covered = coveredSince(coverage, path, recursive)
    if (covered !== undefined) return later(since, covered)
    const kept = coverage.map(each => each.path).join(', ')
    const why = `this peer keeps the history of ${kept} only. Add ${path} to VIVARIUM_HISTORY_PATHS or historyKept.paths`
    throw new ZooKeeperError('UNIMPLEMENTED', why, { path })
  }

  #requireKept({ path, recursive, after: zxid }: ReplacedQuery): void {
    const since = this.#sinceOf(path, recursive)
    if (!isAfter(since, zxid)) return
    const why = `the history of this peer begins at ${formatZxid(since)}, after ${formatZxid(zxid)}`
    throw new ZooKeeperError('HISTORY_PURGED', why)
  }

  #requireApplied(zxid: Zxid): void {
    const { zxid: last } = this.#dependencies.replica()
    if (!isAfter(zxid, last)) return
    const why = `${formatZxid(zxid)} is later than ${formatZxid(last)}, the last transaction that this peer has applied`
    throw new ZooKeeperError('BAD_ARGUMENTS', why)
  }
}

function isSystem(path: string): boolean {
  return path === '/zookeeper' || path.startsWith('/zookeeper/')
}

/** Children and their counters do not count. */
function isSame(a: ReplacedState | undefined, b: ReplacedState | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  return sameZxid(a.mzxid, b.mzxid) && a.aversion === b.aversion
}

function toHistoryState({ data, acl, czxid, mzxid, ctime, mtime, version, aversion, owner }: ReplacedState): PastZnode {
  return { data: bytesOfData(data), acl, czxid, mzxid, ctime, mtime, version, aversion, owner }
}
