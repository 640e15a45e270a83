/**
 * What the state of a schedule says about all its runs. The recipe writes it, and peers read it for their metrics.
 * Earlier releases copy the field unchanged, so it names the run up to which it has counted.
 */

export interface RunTally {
  /** When the last counted run was due. */
  readonly due?: number | undefined
  /** The runs that have failed or were interrupted. */
  readonly failures: number
  /** Those of them after the last success. */
  readonly consecutiveFailures: number
  /** When the last successful run ended. */
  readonly succeeded?: number | undefined
}

/** Any client can write a state, so each field is checked. */
export interface TalliedState {
  readonly tally?: { readonly [Field in keyof RunTally]?: unknown } | undefined
  readonly last?: { readonly due?: unknown; readonly ended?: unknown; readonly outcome?: unknown } | undefined
}

/** The tally up to and including the state's last run. */
export function tallyOf({ tally, last }: TalliedState): RunTally {
  const due = wholeNumber(last?.due)
  const failures = wholeNumber(tally?.failures) ?? 0
  const consecutiveFailures = wholeNumber(tally?.consecutiveFailures) ?? 0
  const succeeded = wholeNumber(tally?.succeeded)
  if (due === undefined || due === tally?.due) return { due, failures, consecutiveFailures, succeeded }
  if (last?.outcome === 'done') return { due, failures, consecutiveFailures: 0, succeeded: wholeNumber(last.ended) }
  return { due, failures: failures + 1, consecutiveFailures: consecutiveFailures + 1, succeeded }
}

export function wholeNumber(value: unknown): number | undefined {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 ? value : undefined
}
