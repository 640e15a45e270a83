/**
 * Validates a log, record by record: which entries are kept, and whether an acknowledged one is missing (D1, D3, Z14).
 * - The kept entries form one chain.
 * - After a break, entries are kept only if the chain restarts at or before the checkpoint, which covers the gap.
 * - `required` is the later of watermark and checkpoint. A log that ends before it has lost acknowledged entries.
 * - A torn tail after `required` is truncated.
 */

import { invariant } from '../model/invariant.ts'
import type { EpochRange, Epochs, HistorySummary } from '../model/messages/log-summary.ts'
import type { Proposal, ProposalHeader } from '../model/messages/txn.ts'
import { formatZxid, isAfter, sameZxid, type Zxid } from '../model/zxid.ts'
import type { LostHistory } from './storage.ts'

export interface LogBounds {
  readonly base: Zxid
  /** `suffix` has the entries after it. */
  readonly checkpoint: Zxid
  readonly required: Zxid
}

/** Builds a HistorySummary while a store walks its log in order. The caller has checked that it has no gap (Z14). */
export class HistoryRanges {
  readonly #base: Zxid
  readonly #ranges: EpochRange[] = []

  constructor(base: Zxid) {
    this.#base = base
  }

  add(entry: Zxid): void {
    const newest = this.#ranges.at(-1)
    const { epoch, counter: last } = entry
    if (newest?.epoch === epoch) this.#ranges[this.#ranges.length - 1] = { epoch, first: newest.first, last }
    else this.#ranges.push({ epoch, first: last, last })
  }

  summary(): HistorySummary {
    return { base: this.#base, ranges: this.#ranges }
  }
}

export class LogValidator {
  readonly #bounds: LogBounds
  readonly #suffix: Proposal[] = []
  #ranges: HistoryRanges
  #last: Zxid
  /** Why the chain is broken. Undefined while it is intact, or after it has restarted. */
  #broken: string | undefined
  #lost: LostHistory | undefined

  constructor(bounds: LogBounds) {
    this.#bounds = bounds
    this.#ranges = new HistoryRanges(bounds.base)
    this.#last = bounds.base
  }

  /** The last kept entry. */
  get last(): Zxid {
    return this.#last
  }
  get suffix(): readonly Proposal[] {
    return this.#suffix
  }
  get history(): HistorySummary {
    return this.#ranges.summary()
  }
  /** Unreadable log from before the checkpoint. The tree does not need it. */
  get lost(): LostHistory | undefined {
    return this.#lost
  }

  /**
   * Takes the records in key order. `first` is the zxid in the key. `group` is its entries, or why it is unreadable.
   * For entries up to the checkpoint, the headers are enough.
   * - 'kept': the record continues the chain.
   * - 'cut': the record is to be deleted.
   * - 'begins': the chain restarts with this record, and earlier records are dropped.
   */
  take(first: Zxid | undefined, group: readonly (Proposal | ProposalHeader)[] | string): 'kept' | 'cut' | 'begins' {
    const wrong = typeof group === 'string' ? group : groupError(first, group)
    if (wrong !== undefined || typeof group === 'string') {
      this.#broken ??= wrong
      return 'cut'
    }
    const [{ zxid, previous }] = group as [ProposalHeader]
    if (!sameZxid(previous, this.#last))
      this.#broken ??= `${formatZxid(zxid)} follows ${formatZxid(previous)}, not ${formatZxid(this.#last)}`
    const begins = this.#broken !== undefined
    if (begins) {
      // No entry after the checkpoint may be missing. A tail that was truncated earlier must not reappear.
      if (isAfter(previous, this.#bounds.checkpoint) || isAfter(this.#last, previous)) return 'cut'
      this.#lost = { base: previous, reason: this.#broken! }
      this.#broken = undefined
      this.#ranges = new HistoryRanges(previous)
    }
    for (const entry of group) {
      this.#last = entry.zxid
      this.#ranges.add(entry.zxid)
      if (!isAfter(entry.zxid, this.#bounds.checkpoint)) continue
      invariant('txn' in entry, 'an entry after the checkpoint has its txn')
      this.#suffix.push(entry)
    }
    return begins ? 'begins' : 'kept'
  }

  /** The damage, if the log ends here. Undefined if no acknowledged entry is missing. */
  get damage(): string | undefined {
    const { required } = this.#bounds
    if (!isAfter(required, this.#last)) return undefined
    return (
      `entries after ${formatZxid(this.#last)}, at least up to ${formatZxid(required)}, were acknowledged and are lost or unreadable ` +
      `(${this.#broken ?? 'it ends there'})`
    )
  }
}

/** Why a group, stored under the key of `first`, is invalid on its own, whatever came before it. */
export function groupError(first: Zxid | undefined, group: readonly ProposalHeader[]): string | undefined {
  if (first === undefined) return 'a malformed key'
  const wrong = chainError(group, first, group[0]?.previous ?? first)
  return wrong === undefined ? undefined : `at ${formatZxid(first)}: ${wrong}`
}

/** Why a group, stored under the key of `first`, does not follow `last`. Undefined if it continues the chain. */
export function chainError(group: readonly ProposalHeader[], first: Zxid, last: Zxid): string | undefined {
  if (group.length === 0) return 'an empty group'
  if (!sameZxid(group[0]!.zxid, first)) return `the group of ${formatZxid(group[0]!.zxid)}`
  let before = last
  for (const { previous, zxid } of group) {
    if (!sameZxid(previous, before) || !isAfter(zxid, before)) {
      return `${formatZxid(zxid)} follows ${formatZxid(previous)}, not ${formatZxid(before)}`
    }
    before = zxid
  }
  return undefined
}

/** Why the epochs on disk are invalid. Undefined if they are consistent and not below the watermark's (Z3, D5). */
export function epochsError(found: Epochs, marked: Epochs): string | undefined {
  const { accepted, current } = found
  if (accepted >= marked.accepted && current >= marked.current && current <= accepted) return undefined
  return `says accepted ${accepted}, current ${current}, but they had been at least accepted ${marked.accepted}, current ${marked.current}`
}
