/**
 * Replays a subtree's committed transactions from this peer's log, for a subscription that resumes after `since`.
 *
 * - Only applied entries are read, because a log may end with entries that are never committed.
 * - The entry `since` must match the one that the receiver knows. A log without it belongs to another ensemble.
 * - If the log lacks entries or information, the replay stops and reports that.
 */
import type { CommittedChange, CommittedTransaction } from '../../client/channel/subtree-feed.ts'
import { hasCode } from '../../model/errors.ts'
import type { Proposal } from '../../model/messages/txn.ts'
import type { TouchedZnode } from '../../model/tree/znode.ts'
import { isAfter, sameZxid, type Zxid } from '../../model/zxid.ts'
import { entryBefore, LoggedValues, type LogSource, type Wanted } from './logged-values.ts'
import { type Subscription, transactionOf } from './subscription.ts'
import { loggedChanges } from './txn-changes.ts'

export interface LogReplayDependencies extends LogSource {
  /** The last txn that this replica has applied. */
  readonly applied: () => Zxid
  /** Resolves after the next group commit (the log may have grown), or when the log has stopped. */
  readonly logGrown: () => Promise<void>
  /** Calls back after I/O and timers. */
  readonly afterLoop: (callback: () => void) => void
}

/** `joined`: the subscription is live. `gone`: transactions are missing. `foreign`: `since` is another ensemble's. */
type ReplayEnd = 'joined' | 'gone' | 'foreign'

export class LogReplay {
  readonly #dependencies: LogReplayDependencies
  readonly #subscription: Subscription
  readonly #joins: () => boolean
  readonly #values: LoggedValues

  /** @param joins called after each batch. Returns true if the subscription has gone live. */
  constructor(dependencies: LogReplayDependencies, subscription: Subscription, since: Zxid, joins: () => boolean) {
    this.#dependencies = dependencies
    this.#subscription = subscription
    this.#joins = joins
    this.#values = new LoggedValues(dependencies, path => subscription.covers(path), since)
  }

  /** Undefined if the subscription has ended meanwhile. */
  async run(since: Zxid): Promise<ReplayEnd | undefined> {
    const { log, logGrown } = this.#dependencies
    if (isAfter(log().base, since)) return 'gone'
    try {
      if (!(await this.#knows(since))) return 'foreign'
      for (let at = since; ;) {
        // Requested before reading. Otherwise a group commit during the reading would be missed.
        const grown = logGrown()
        const reached = await this.#read(at)
        if (typeof reached !== 'object') return reached
        if (sameZxid(reached, at)) await grown
        if (this.#isOver) return undefined
        at = reached
      }
    } catch (error) {
      if (hasCode(error, 'HISTORY_PURGED')) return 'gone'
      throw error
    }
  }

  get #isOver(): boolean {
    return this.#subscription.phase !== 'reading'
  }

  /** Reads to the end of what is applied and durable. */
  async #read(after: Zxid): Promise<Zxid | ReplayEnd | undefined> {
    let at = after
    if (this.#joins()) return 'joined'
    try {
      for await (const batch of this.#dependencies.storage.readHistory(after)) {
        const applied = this.#dependencies.applied()
        const end = batch.findIndex(({ zxid }) => isAfter(zxid, applied))
        const entries = end < 0 ? batch : batch.slice(0, end)
        const list = await this.#transactions(entries)
        if (this.#isOver) return undefined
        if (list === undefined) return 'gone'
        at = entries.at(-1)?.zxid ?? at
        this.#subscription.replayed(list, at)
        await new Promise<void>(resolve => this.#dependencies.afterLoop(resolve))
        if (this.#isOver) return undefined
        if (this.#joins()) return 'joined'
        if (end >= 0) return at
      }
    } catch (error) {
      // Uncommitted entries were truncated and replaced. Those up to `at` are committed.
      if (!hasCode(error, 'HISTORY_CONFLICT')) throw error
    }
    return at
  }

  /** Undefined if the log does not record which znodes a txn has deleted. */
  async #transactions(entries: readonly Proposal[]): Promise<readonly CommittedTransaction[] | undefined> {
    const list: CommittedTransaction[] = []
    const wanted: Wanted[] = []
    for (const entry of entries) {
      const logged = loggedChanges(entry.txn)
      if (logged === undefined) return undefined
      const changes: CommittedChange[] = []
      for (const { kind, path, data, replaces } of logged) {
        if (!this.#subscription.covers(path)) continue
        const version = replaces && this.#values.version(path, replaces)
        const change = { kind, path, data, previous: version?.data, stat: undefined }
        if (replaces !== undefined && version === undefined) wanted.push({ path, replaces, change })
        if (data !== undefined) this.#values.written(path, entry.zxid, data)
        changes.push(change)
      }
      if (changes.length > 0) list.push(transactionOf(entry, changes))
    }
    if (wanted.length > 0) await this.#values.find(wanted)
    return list
  }

  /** Whether the log has the entry that the receiver knows. The base of the log cannot be compared, and passes. */
  async #knows(since: Zxid): Promise<boolean> {
    const log = this.#dependencies.log()
    if (sameZxid(log.base, since)) return true
    const before = entryBefore(log, since)
    if (before === undefined) return false
    const { sinceTime } = this.#subscription
    if (sinceTime === undefined) return true
    for await (const [entry] of this.#dependencies.storage.readHistory(before))
      return entry !== undefined && sameZxid(entry.zxid, since) && entry.time === sinceTime
    // The entry is applied but not yet on this disk, so it cannot be compared.
    return true
  }
}

/** More than a peer may have applied before its own disk has it (core/zab/zab-log.ts). */
const TXNS_MAX = 8192
const BYTES_MAX = 64 * 1024 * 1024

export interface AppliedTxn {
  readonly proposal: Proposal
  readonly touched: readonly TouchedZnode[]
}

/**
 * The most recently applied txns. They bridge the gap between the end of the durable log and the live feed.
 * - It has every txn after `from` that touches the tree.
 * - It is bounded. A subscription that is too far behind keeps reading the log.
 */
export class RecentTxns {
  #from: Zxid
  #txns: AppliedTxn[] = []
  #bytes = 0

  constructor(from: Zxid) {
    this.#from = from
  }

  push(txn: AppliedTxn): void {
    this.#txns.push(txn)
    this.#bytes += bytesOf(txn)
    if (this.#txns.length <= TXNS_MAX && this.#bytes <= BYTES_MAX) return
    const dropped = this.#txns.splice(0, Math.ceil(this.#txns.length / 2))
    this.#from = dropped.at(-1)!.proposal.zxid
    for (const each of dropped) this.#bytes -= bytesOf(each)
  }

  /** The txns after `at`. Undefined if some of them are gone. */
  after(at: Zxid): readonly AppliedTxn[] | undefined {
    if (isAfter(this.#from, at)) return undefined
    return this.#txns.filter(({ proposal }) => isAfter(proposal.zxid, at))
  }
}

function bytesOf({ touched }: AppliedTxn): number {
  return touched.reduce((sum, { before, after }) => sum + (before?.data?.length ?? 0) + (after?.data?.length ?? 0), 0)
}
