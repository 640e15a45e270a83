/** The tests that a client ships, and their run against an ensemble. */
import type { Ensemble } from '../servers/ensemble.ts'

export interface Outcome {
  readonly status: 'passed' | 'failed' | 'skipped'
  /** The error, or the reason to skip. */
  readonly detail: string
  /** The error of an earlier attempt. */
  readonly earlier?: string
}

/** By the name of the test. */
export type Outcomes = Map<string, Outcome>

export interface Suite {
  /** Its row in README.md. */
  readonly name: string
  /** The reason why it cannot run; undefined if it can. */
  absence(): string | undefined
  /** Runs all tests, or at least those of `only`. */
  run(ensemble: Ensemble, only?: readonly string[]): Promise<Outcomes>
}

const ATTEMPTS = 3

/**
 * Gives a test that fails two more attempts, unless it is expected to fail.
 * Many of these tests wait a fixed time, or read from one server what they wrote to another.
 */
export async function withRetries(
  run: (only?: readonly string[]) => Promise<Outcomes>,
  isExpectedToFail: (test: string) => boolean,
): Promise<Outcomes> {
  const outcomes = await run()
  for (let attempt = 2; attempt <= ATTEMPTS; attempt++) {
    const failed = [...outcomes].filter(([test, { status }]) => status === 'failed' && !isExpectedToFail(test))
    if (failed.length === 0) break
    const again = await run(failed.map(([test]) => test))
    for (const [test, { detail }] of failed) {
      if (again.get(test)?.status === 'passed') outcomes.set(test, { status: 'passed', detail: '', earlier: detail })
    }
  }
  return outcomes
}
