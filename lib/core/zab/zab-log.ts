/**
 * The core's view of this peer's log (the "history" of the Zab paper): its range, and how much of it is durable,
 * committed and applied. The entries live in storage/. A summary by epoch is enough to plan a sync (sync-plan.ts).
 * - base ≤ applied ≤ committed ≤ last. The durable log may lag `applied`, by at most the tail in memory (Z22).
 * - Each entry's `previous` is the entry before it (Z14, Z22).
 * - All proposals after `applied` or `durable` are in memory, and a bounded tail before them for lagging learners.
 */

import type { OperationNumber } from '../../model/ids.ts'
import { invariant } from '../../model/invariant.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import type { EpochRange, HistorySummary } from '../../model/messages/log-summary.ts'
import type { Proposal, Txn } from '../../model/messages/txn.ts'
import {
  compareZxid,
  earlier,
  formatZxid,
  isAfter,
  isAtMost,
  later,
  sameZxid,
  type Zxid,
  zxid,
} from '../../model/zxid.ts'

/**
 * The number of applied proposals kept in memory for learners that lag slightly. Once a collection has found 100 alive,
 * V8 may allocate all proposals in the old generation, where they keep their data until a full collection.
 */
const TAIL_USUAL = 32
const TAIL_BYTES_USUAL = 1024 * 1024
/** Limits of the tail while a learner catches up, or this peer's disk is behind. */
const TAIL_MAX = 1024
const TAIL_BYTES_MAX = 16 * 1024 * 1024
/** What the objects of one step of a multi take on the heap, at most. */
const STEP_BYTES = 512

interface LogState extends HistorySummary {
  readonly last: Zxid
  readonly durable: Zxid
  readonly committed: Zxid
  readonly applied: Zxid
  /** The proposals that are not applied. */
  readonly tail: readonly Proposal[]
}

export class ZabLog {
  /** Set while a learner is synced from the disk, so that the entries applied meanwhile stay in memory. */
  keepsLongTail = false
  #base: Zxid
  #ranges: EpochRange[]
  #last: Zxid
  #durable: Zxid
  #committed: Zxid
  #applied: Zxid
  /** Entries before and after `applied`, contiguous up to `last`. The first `#head` slots are empty. */
  #tail: Proposal[]
  #head = 0
  /** The state to restore if the snapshot in progress is aborted. */
  #before: LogState | undefined
  #installing: OperationNumber | undefined
  /** Bytes of the applied entries that are kept. */
  #tailBytes = 0
  /** Index in #tail of the first entry that is not applied. */
  #next: number
  #lists: DynamicConfig[]
  #appliedMembers = 0
  #appliedSteps = 0

  /** @param committed the commit point that the store has kept. */
  constructor(summary: HistorySummary, applied: Zxid, suffix: readonly Proposal[], committed = applied) {
    this.#base = summary.base
    this.#ranges = [...summary.ranges]
    this.#tail = [...suffix]
    this.#next = 0
    this.#lists = listsIn(suffix)
    this.#applied = applied
    this.#last = suffix.at(-1)?.zxid ?? applied
    this.#durable = this.#last
    // An earlier release may have cut the log since. Only the entry itself proves the history before it (Z6).
    this.#committed = isAfter(committed, applied) && this.contains(committed) ? committed : applied
    const first = suffix[0]
    invariant(first === undefined || sameZxid(first.previous, applied), 'the log continues the checkpoint (Z14)')
  }

  get last(): Zxid {
    return this.#last
  }
  get durable(): Zxid {
    return this.#durable
  }
  get committed(): Zxid {
    return this.#committed
  }
  /** The last entry that is both committed and on this peer's disk. A snapshot counts once it is installed. */
  get commitPoint(): Zxid {
    const before = this.#before
    return before === undefined ? earlier(this.#committed, this.#durable) : earlier(before.committed, before.durable)
  }
  get applied(): Zxid {
    return this.#applied
  }
  get summary(): HistorySummary {
    return { base: this.#base, ranges: this.#ranges }
  }
  /** The configurations in the unapplied entries, in order. */
  get lists(): readonly DynamicConfig[] {
    return this.#lists
  }
  /** The total length of the member lists that this peer has applied since its start. */
  get appliedMembers(): number {
    return this.#appliedMembers
  }

  append(proposal: Proposal): void {
    if (!sameZxid(proposal.previous, this.#last))
      invariant(false, `Z14: ${formatZxid(proposal.zxid)} does not follow ${formatZxid(this.#last)}`)
    const { epoch, counter } = proposal.zxid
    const range = this.#ranges.at(-1)
    if (range !== undefined && range.epoch === epoch) {
      this.#ranges[this.#ranges.length - 1] = { epoch, first: range.first, last: counter }
    } else {
      this.#ranges.push({ epoch, first: counter, last: counter })
    }
    this.#tail.push(proposal)
    if (proposal.txn.kind === 'reconfig') this.#lists.push(proposal.txn.list)
    this.#last = proposal.zxid
  }

  /** Everything up to `zxid` is on this peer's disk. */
  logged(zxid: Zxid): void {
    this.#durable = later(this.#durable, earlier(zxid, this.#last))
  }

  /** Everything up to `zxid` is committed; only ever moves forward. */
  commit(zxid: Zxid): void {
    this.#committed = later(this.#committed, zxid)
  }

  /**
   * The next committed proposal. Undefined if there is none, or if the tail is full and none of it is durable yet.
   * That back-pressure keeps a slow disk from filling the memory (Z22).
   */
  nextToApply(): Proposal | undefined {
    const proposal = this.#tail[this.#next]
    if (proposal === undefined || isAfter(proposal.zxid, this.#committed)) return undefined
    const isFull = this.#next - this.#head >= TAIL_MAX || this.#tailBytes >= TAIL_BYTES_MAX
    return isFull && !this.#mayEvict ? undefined : proposal
  }

  /** The steps of all multis that this process has applied. */
  get appliedSteps(): number {
    return this.#appliedSteps
  }

  /** The oldest entry is evicted only once it is durable, because a learner may need to read it from the disk. */
  get #mayEvict(): boolean {
    return isAtMost(this.#tail[this.#head]!.zxid, this.#durable)
  }

  markApplied(proposal: Proposal): void {
    invariant(sameZxid(proposal.previous, this.#applied), 'Z8: proposals are applied in order, each once')
    this.#applied = proposal.zxid
    this.#next += 1
    if (proposal.txn.kind === 'reconfig') this.#appliedMembers += this.#lists.shift()!.members.length
    if (proposal.txn.kind === 'multi') this.#appliedSteps += proposal.txn.steps.length
    this.#tailBytes += bytesOf(proposal.txn)
    const keptBytes = this.keepsLongTail ? TAIL_BYTES_MAX : TAIL_BYTES_USUAL
    const kept = this.keepsLongTail ? TAIL_MAX : TAIL_USUAL
    while ((this.#next - this.#head > kept || this.#tailBytes > keptBytes) && this.#mayEvict) {
      this.#tailBytes -= bytesOf(this.#tail[this.#head]!.txn)
      this.#tail[this.#head++] = undefined!
    }
    if (2 * this.#head < this.#tail.length) return
    this.#tail = this.#tail.slice(this.#head)
    this.#next -= this.#head
    this.#head = 0
  }

  /** Proposals that are logged or being logged, and not applied. */
  unapplied(): readonly Proposal[] {
    return this.#tail.slice(this.#next)
  }

  /** The proposals after `zxid`. Undefined when some of them are not in memory and must be read from the log. */
  after(zxid: Zxid): readonly Proposal[] | undefined {
    if (sameZxid(zxid, this.#last)) return []
    let low = this.#head
    let high = this.#tail.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (isAfter(this.#tail[middle]!.zxid, zxid)) high = middle
      else low = middle + 1
    }
    const first = this.#tail[low]
    if (first === undefined || !sameZxid(first.previous, zxid)) return undefined
    return this.#tail.slice(low)
  }

  /** Whether the log has this entry, or begins right after it. A zxid identifies one entry (Z6). */
  contains(zxid: Zxid): boolean {
    if (sameZxid(zxid, this.#base)) return true
    const range = this.#ranges.find(each => each.epoch === zxid.epoch)
    return range !== undefined && zxid.counter >= range.first && zxid.counter <= range.last && isAfter(zxid, this.#base)
  }

  /** Removes the entries after `after`. The caller has checked that none of them is committed. */
  truncate(after: Zxid): void {
    invariant(isAtMost(this.#committed, after), 'Z20: a committed entry is never truncated')
    invariant(this.contains(after), 'Z19: a log is truncated only at an entry it has')
    while (this.#tail.length > this.#next && isAfter(this.#tail.at(-1)!.zxid, after)) this.#tail.pop()
    this.#lists = listsIn(this.unapplied())
    this.#ranges = this.#ranges
      .filter(range => compareZxid({ epoch: range.epoch, counter: range.first }, after) <= 0)
      .map(range => (range.epoch === after.epoch ? { ...range, last: Math.min(range.last, after.counter) } : range))
    this.#last = after
    this.#durable = earlier(this.#durable, after)
  }

  /** The last entry at or before `after`. The base counts as an entry. Undefined when the log begins later. */
  lastAtMost(after: Zxid): Zxid | undefined {
    if (isAfter(this.#base, after)) return undefined
    let last = this.#base
    for (const { epoch, first, last: end } of this.#ranges) {
      if (compareZxid({ epoch, counter: first }, after) > 0) break
      last = epoch === after.epoch ? zxid(epoch, Math.min(end, after.counter)) : zxid(epoch, end)
    }
    return last
  }

  /** A snapshot is being received. The log starts again after it, but is not durable while `installing` is true. */
  beginSnapshot(at: Zxid, op: OperationNumber): void {
    invariant(this.#before === undefined, 'one snapshot at a time')
    const before = {
      base: this.#base,
      ranges: this.#ranges,
      last: this.#last,
      durable: this.#durable,
      tail: this.unapplied(),
    }
    this.#before = { ...before, committed: this.#committed, applied: this.#applied }
    this.#installing = op
    this.#reset({ base: at, ranges: [], last: at, durable: at, committed: at, applied: at, tail: [] })
  }

  get installing(): boolean {
    return this.#before !== undefined
  }

  /** False when `op` is another operation. */
  snapshotInstalled(op: OperationNumber): boolean {
    if (this.#before === undefined || op !== this.#installing) return false
    this.#before = undefined
    return true
  }

  /** The snapshot is incomplete. Restores the log as it was before. */
  snapshotAborted(op: OperationNumber): boolean {
    if (this.#before === undefined || op !== this.#installing) return false
    this.#reset(this.#before)
    this.#before = undefined
    return true
  }

  #reset(state: LogState): void {
    this.#base = state.base
    this.#ranges = [...state.ranges]
    this.#last = state.last
    this.#durable = state.durable
    this.#committed = state.committed
    this.#applied = state.applied
    this.#tail = [...state.tail]
    this.#lists = listsIn(state.tail)
    this.#head = 0
    this.#next = 0
    this.#tailBytes = 0
  }

  /** The disk has purged the log up to `base`. Also trims the log that an aborted snapshot would restore. */
  trim(base: Zxid): void {
    if (this.#before !== undefined) this.#before = { ...this.#before, ...trimmed(this.#before, base) }
    const { base: begin, ranges } = trimmed(this.summary, base)
    this.#base = begin
    this.#ranges = [...ranges]
  }
}

function listsIn(proposals: readonly Proposal[]): DynamicConfig[] {
  return proposals.flatMap(({ txn }) => (txn.kind === 'reconfig' ? txn.list : []))
}

function trimmed(summary: HistorySummary, base: Zxid): HistorySummary {
  if (!isAfter(base, summary.base)) return summary
  const ranges = summary.ranges
    .filter(range => compareZxid({ epoch: range.epoch, counter: range.last }, base) > 0)
    .map(({ epoch, first, last }) => ({ epoch, first: epoch === base.epoch ? base.counter + 1 : first, last }))
  return { base, ranges }
}

/** The size of a txn, by its data and its steps. */
function bytesOf(txn: Txn): number {
  if (txn.kind === 'multi') return txn.steps.reduce((sum, step) => sum + STEP_BYTES + bytesOf(step), 0)
  return 'data' in txn && txn.data !== null ? txn.data.byteLength : 0
}
