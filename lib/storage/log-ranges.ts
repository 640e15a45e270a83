/**
 * Builds a HistorySummary while a store walks its log in order.
 * - Ranges ascend by epoch.
 * - A range has no gap: the caller has checked the chain (Z14).
 */
import type { EpochRange, HistorySummary } from '../model/messages/log-summary.js'
import type { Zxid } from '../model/zxid.js'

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
