/**
 * The past of znodes, for `historyKept`: what the store has up to the last checkpoint, and in memory what came later.
 *
 * - A state is known by what replaced it. The state that nothing has replaced is the present one.
 * - A question is answered as of one moment. If a checkpoint moves states to the disk meanwhile, it is asked again.
 * - A client needs READ by the ACL of the state that it asks for, and by the latest one of the znode.
 */
import type { ChannelHistory, PastChange, PastZnode, ZnodeDifference } from '../../client/channel/znode-history.js'
import type { Replica } from '../../core/replica.js'
import type { Access } from '../../core/tree/access.js'
import { PieceWriter, piecesFor, statesIn } from '../../model/codec/history-piece.js'
import { ZooKeeperError } from '../../model/errors.js'
import type { SessionId } from '../../model/ids.js'
import { type Identities, Permission } from '../../model/tree/acl.js'
import type { HistoryPiece } from '../../model/tree/history-piece.js'
import type { ReplacedState, ReplacedZnode } from '../../model/tree/replaced-znode.js'
import { bytesOfData } from '../../model/tree/znode-data.js'
import { formatZxid, isAfter, sameZxid, type Zxid } from '../../model/zxid.js'
import type { ReplacedQuery, ZnodeHistory } from '../../storage/znode-history.js'

/** The session of the leader's own requests (core/pipeline/leader/prepare.ts). */
const NO_SESSION = '0000000000000000' as SessionId

export interface ZnodePastPorts {
  readonly store: () => ZnodeHistory
  readonly replica: () => Replica
  readonly access: Pick<Access, 'permits'>
}

type MayRead = (znode: ReplacedState | undefined) => boolean

export class ZnodePast {
  readonly #ports: ZnodePastPorts
  /** Since the last checkpoint that the core has asked for. */
  #latest = new PieceWriter()
  /** On their way to the disk, a list for each checkpoint. */
  #leaving: (readonly HistoryPiece[])[] = []
  /** Changes whenever states move, or are gone. */
  #round = 0

  constructor(ports: ZnodePastPorts) {
    this.#ports = ports
  }

  // --- what the core and the checkpointer say

  add(states: readonly ReplacedZnode[]): void {
    for (const state of states) if (!isSystem(state.path)) this.#latest.add(state)
  }

  /** What the next checkpoint brings to the disk. */
  take(): readonly HistoryPiece[] {
    const taken = this.#latest.take()
    this.#leaving.push(taken)
    return this.#ports.store().copiesPieces ? taken : taken.map(piece => ({ ...piece, states: piece.states.slice() }))
  }

  /** The oldest of what was taken is on the disk. */
  written(): void {
    this.#latest.recycle(this.#leaving.shift() ?? [])
    this.#round += 1
  }

  /** A snapshot has replaced the replica. */
  restart(): void {
    this.#latest = new PieceWriter()
    this.#leaving = this.#leaving.map(() => [])
    this.#round += 1
  }

  /** Where the history begins. */
  get since(): Zxid {
    return this.#ports.store().since
  }

  // --- questions

  of(identities: Identities): ChannelHistory {
    const mayRead: MayRead = znode =>
      znode === undefined || this.#ports.access.permits(znode.acl, identities, Permission.READ)
    return {
      at: (path, zxid) => this.#at(path, zxid, mayRead),
      changes: (path, limit) => this.#changes(path, limit, mayRead),
      differences: (path, from, to) => this.#differences(path, from, to, mayRead),
    }
  }

  async #at(path: string, zxid: Zxid, mayRead: MayRead): Promise<PastZnode | undefined> {
    this.#requireApplied(zxid)
    const query = { path, recursive: false, after: zxid }
    const { found, present } = await this.#some(query, 1, ([first]) => {
      this.#requireKept(zxid)
      const present = this.#present(path)
      return { found: first === undefined ? present : first.before, present }
    })
    const latest = present ?? (await this.#some({ ...query, newestFirst: true }, 1, ([last]) => last?.before))
    if (!mayRead(found) || !mayRead(latest)) throw new ZooKeeperError('NO_AUTH', `getAt ${path}`, { path })
    return found && pastOf(found)
  }

  async #changes(path: string, limit: number, mayRead: MayRead): Promise<readonly PastChange[]> {
    const query = { path, recursive: false, after: this.since, newestFirst: true }
    const { replaced, present } = await this.#some(query, limit, replaced => {
      return { replaced, present: this.#present(path) }
    })
    const changes: PastChange[] = []
    let after = present
    if (!mayRead(after ?? replaced[0]?.before)) throw new ZooKeeperError('NO_AUTH', `history ${path}`, { path })
    for (const { before, zxid, time, session } of replaced) {
      if (mayRead(before) && mayRead(after))
        changes.push({
          ...{ path, zxid, time, session: session === NO_SESSION ? undefined : session },
          ...{ before: before && pastOf(before), after: after && pastOf(after) },
        })
      after = before
    }
    return changes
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
    return this.#visit({ path, recursive: true, after: from }, begin, recent => {
      for (const batch of recent) for (const each of batch) take(each)
      this.#requireKept(from)
      const differences: ZnodeDifference[] = []
      for (const [changed, { before, later, last }] of known) {
        const present = this.#present(changed)
        const after = later === undefined ? present : later.before
        if (!isSame(before, after) && [before, after, present ?? last].every(mayRead))
          differences.push({ path: changed, before: before && pastOf(before), after: after && pastOf(after) })
      }
      return differences.sort((a, b) => (a.path < b.path ? -1 : 1))
    })
  }

  /** Shows the first `limit` of the states that were replaced, as `#visit` does. */
  #some<R>(query: ReplacedQuery, limit: number, see: (replaced: readonly ReplacedZnode[]) => R): Promise<R> {
    let stored: ReplacedZnode[] = []
    const begin = () => {
      stored = []
      return (batch: readonly ReplacedZnode[]) => stored.push(...batch) >= limit
    }
    return this.#visit(query, begin, batches => {
      const recent: ReplacedZnode[] = []
      for (const batch of batches) if (recent.push(...batch) >= limit) break
      // What is being written may have been read from the disk already.
      const first = recent.at(query.newestFirst ? -1 : 0)?.zxid
      const older = first === undefined ? stored : stored.filter(({ zxid }) => isAfter(first, zxid))
      return see((query.newestFirst ? [...recent, ...older] : [...older, ...recent]).slice(0, limit))
    })
  }

  /**
   * Gives the states on the disk to a visitor, until it returns true, and then those in memory to `end`. Both are in the
   * order of the query. States that are being written may come twice.
   * @param begin makes the visitor, also when the reading begins again
   * @param end may read the present state, which is of the same moment
   */
  async #visit<R>(
    query: ReplacedQuery,
    begin: () => (batch: readonly ReplacedZnode[]) => boolean,
    end: (recent: Iterable<readonly ReplacedZnode[]>) => R,
  ): Promise<R> {
    const { path } = query
    if (isSystem(path)) throw new ZooKeeperError('BAD_ARGUMENTS', `${path} belongs to the system, and has no history`)
    for (;;) {
      const round = this.#round
      const visit = begin()
      for await (const batch of this.#ports.store().read(query)) if (round !== this.#round || visit(batch)) break
      if (round === this.#round) return end(this.#recent(query))
    }
  }

  *#recent(query: ReplacedQuery): Iterable<readonly ReplacedZnode[]> {
    for (const { states } of piecesFor([...this.#leaving.flat(), ...this.#latest.pieces], query))
      yield statesIn(states, query)
  }

  #present(path: string): ReplacedState | undefined {
    return this.#ports.replica().tree.get(path)
  }

  #requireKept(zxid: Zxid): void {
    const { since } = this.#ports.store()
    if (!isAfter(since, zxid)) return
    const why = `the history of this peer begins at ${formatZxid(since)}, after ${formatZxid(zxid)}`
    throw new ZooKeeperError('HISTORY_PURGED', why)
  }

  #requireApplied(zxid: Zxid): void {
    const { zxid: last } = this.#ports.replica()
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

function pastOf({ data, acl, czxid, mzxid, ctime, mtime, version, aversion, owner }: ReplacedState): PastZnode {
  return { data: bytesOfData(data), acl, czxid, mzxid, ctime, mtime, version, aversion, owner }
}
