/**
 * Judges a log, record by record: which entries count, and whether a promised one is missing (D1, D3, Z14).
 * - The entries that count are one chain.
 * - After a break, entries count only if the chain restarts at or before the checkpoint. The tree has the missing ones.
 * - `required` is the later of durable mark and checkpoint. A log that ends before it has lost acknowledged entries.
 * - A torn end after `required` is cut.
 */

import { invariant } from '../model/invariant.js'
import type { HistorySummary } from '../model/messages/log-summary.js'
import type { Proposal, ProposalHeader } from '../model/messages/proposal.js'
import { formatZxid, isAfter, sameZxid, type Zxid } from '../model/zxid.js'
import { HistoryRanges } from './log-ranges.js'
import type { LostHistory } from './storage.js'

export interface LogBounds {
  readonly base: Zxid
  /** `suffix` has the entries after it. */
  readonly checkpoint: Zxid
  readonly required: Zxid
}

export class LogJudge {
  readonly #bounds: LogBounds
  readonly #suffix: Proposal[] = []
  #ranges: HistoryRanges
  #last: Zxid
  /** Why the chain is broken; undefined while it is whole, or after it has restarted. */
  #broken: string | undefined
  #lost: LostHistory | undefined

  constructor(bounds: LogBounds) {
    this.#bounds = bounds
    this.#ranges = new HistoryRanges(bounds.base)
    this.#last = bounds.base
  }

  /** The last entry that counts. */
  get last(): Zxid {
    return this.#last
  }
  get suffix(): readonly Proposal[] {
    return this.#suffix
  }
  get history(): HistorySummary {
    return this.#ranges.summary()
  }
  /** Unreadable history from before the checkpoint. The tree does not need it. */
  get lost(): LostHistory | undefined {
    return this.#lost
  }

  /**
   * Takes the records in key order. `first` is the zxid in the key. `group` is its entries, or what is wrong with it.
   * Of entries up to the checkpoint, the headers are enough.
   * - 'kept': the record counts.
   * - 'cut': it does not count.
   * - 'begins': the history begins with it, and earlier records do not count.
   */
  take(first: Zxid | undefined, group: readonly (Proposal | ProposalHeader)[] | string): 'kept' | 'cut' | 'begins' {
    const wrong = this.#wrongWith(first, group)
    if (wrong !== undefined || typeof group === 'string') {
      this.#broken ??= wrong
      return 'cut'
    }
    const [{ zxid, previous }] = group as [ProposalHeader]
    if (!sameZxid(previous, this.#last))
      this.#broken ??= `${formatZxid(zxid)} follows ${formatZxid(previous)}, not ${formatZxid(this.#last)}`
    const begins = this.#broken !== undefined
    if (begins) {
      // No entry after the checkpoint may be missing. An end that was cut once must not come back as history.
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

  /** What is wrong if the log ends here. Undefined if no promised entry is missing. */
  get damage(): string | undefined {
    const { required } = this.#bounds
    if (!isAfter(required, this.#last)) return undefined
    return (
      `entries behind ${formatZxid(this.#last)}, at least up to ${formatZxid(required)}, were acknowledged and are lost or unreadable ` +
      `(${this.#broken ?? 'it ends there'})`
    )
  }

  /** What is wrong with the record alone, whatever came before it. */
  #wrongWith(first: Zxid | undefined, group: readonly ProposalHeader[] | string): string | undefined {
    if (typeof group === 'string') return group
    if (first === undefined) return 'a key of a wrong form'
    const wrong = wrongIn(group, first, group[0]?.previous ?? first)
    return wrong === undefined ? undefined : `at ${formatZxid(first)}: ${wrong}`
  }
}

/** What is wrong with a group under the key of `first` that follows `last`. Undefined if it continues the chain. */
export function wrongIn(group: readonly ProposalHeader[], first: Zxid, last: Zxid): string | undefined {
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

/**
 * What is wrong with the epochs found on disk. Undefined if they are consistent and not below the durable mark's.
 * Z3, D5.
 */
export function wrongWithEpochs(
  found: { readonly accepted: number; readonly current: number },
  marked: { readonly accepted: number; readonly current: number },
): string | undefined {
  const { accepted, current } = found
  if (accepted >= marked.accepted && current >= marked.current && current <= accepted) return undefined
  return `says accepted ${accepted}, current ${current}, but they had been at least accepted ${marked.accepted}, current ${marked.current}`
}
