/**
 * The writers' reports, and the queries that need no replica: the counts, and which paths were deleted.
 * It lacks the calls that were in flight when a writer's process was killed, because their outcome is unknown.
 */
import type { ConfirmedRead, Written } from './protocol.ts'

export class Ledger {
  /** Named by their token. A delete has the path that it deleted. */
  readonly writes: Written[] = []
  readonly counts = { acknowledged: 0, refused: 0, notApplied: 0, unknown: 0 }
  /** Paths whose deletion has begun and has not been reported as failed. */
  readonly deleting = new Set<string>()
  /** Acknowledged creates of ephemerals. */
  readonly ephemerals: Written[] = []
  readonly confirmedReads: ConfirmedRead[] = []
  readonly violations: string[] = []
  /** For each writer, the latest start of an acknowledged write (nanoseconds of the machine's monotonic clock). */
  readonly #lastBegun = new Map<number, bigint>()
  #lastAcknowledged = 0

  record(written: Written): void {
    this.writes.push(written)
    const { writer, outcome, operation, path, startedAt } = written
    if (outcome === 'ok' && startedAt > (this.#lastBegun.get(writer) ?? 0n)) this.#lastBegun.set(writer, startedAt)
    if (outcome === 'ok') this.counts.acknowledged += 1
    else if (outcome === 'refused') this.counts.refused += 1
    else if (outcome === 'not-applied') this.counts.notApplied += 1
    else this.counts.unknown += 1
    if (operation === 'delete' && outcome === 'not-applied') this.deleting.delete(path!)
    if (operation === 'ephemeral' && outcome === 'ok') this.ephemerals.push(written)
    if (operation === 'failing multi' && outcome === 'ok')
      this.violation(`a multi whose check must fail succeeded: ${path}`)
  }

  /** When the first write of these writers that began after this was acknowledged. */
  firstEndAfter(since: bigint, writers: readonly number[]): bigint | undefined {
    if (!writers.some(writer => (this.#lastBegun.get(writer) ?? 0n) > since)) return undefined
    let first: bigint | undefined
    for (const { writer, outcome, startedAt, endedAt } of this.writes) {
      if (!writers.includes(writer)) continue
      if (outcome === 'ok' && startedAt > since && (first === undefined || endedAt < first)) first = endedAt
    }
    return first
  }

  violation(what: string): void {
    if (this.violations.length < 50 && !this.violations.includes(what)) this.violations.push(what)
  }

  /** Number of writes acknowledged since the last call. */
  progress(): number {
    const since = this.counts.acknowledged - this.#lastAcknowledged
    this.#lastAcknowledged = this.counts.acknowledged
    return since
  }
}
