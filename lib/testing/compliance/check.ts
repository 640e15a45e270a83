/**
 * A compliance suite as a list of named checks, which any test runner can run.
 * Each check is independent of the others, and settles within its `timeoutMs`.
 */

import { systemClock } from '../../platform/clock.ts'
import { awaitAtMost } from '../../platform/waits.ts'

/** One test of a suite. Run each of them once, one after another. */
export interface Check {
  /** What must hold, as a sentence. Unique within its suite. */
  readonly name: string
  /**
   * The time limit of `run` in ms. `run` rejects by itself before that. Pass it to a test runner whose default timeout
   * is shorter.
   */
  readonly timeoutMs: number
  /** Rejects with an `AssertionError`, or with the error that the implementation under test threw. */
  run(): Promise<void>
}

/** The test harness of a suite. Each check gets a new one. */
export interface Bench {
  /** Closes everything that the check opened. */
  end(): Promise<void>
}

/** The checks on one subject. The subject followed by a key is the name of a check. */
export type CheckGroup<B extends Bench> = Readonly<Record<string, (bench: B) => Promise<void>>>

const RUN_MS_MAX = 60_000
const END_MS_MAX = 10_000
/** Keeps a test runner with the same limit from interrupting first. */
const MARGIN_MS = 5_000
const clock = systemClock()

export function checksOf<B extends Bench>(groups: Readonly<Record<string, CheckGroup<B>>>, bench: () => B): Check[] {
  return Object.entries(groups).flatMap(([subject, group]) =>
    Object.entries(group).map(([sentence, check]) => ({
      name: `${subject} ${sentence}`,
      timeoutMs: RUN_MS_MAX + END_MS_MAX + MARGIN_MS,
      run: () => runOn(bench(), check),
    })),
  )
}

async function runOn<B extends Bench>(bench: B, check: (bench: B) => Promise<void>): Promise<void> {
  let failed = true
  try {
    await within(RUN_MS_MAX, 'the check did not finish', check(bench))
    failed = false
  } finally {
    const ending = within(END_MS_MAX, 'the resources of the check did not close', bench.end())
    // The first failure is the one to report.
    await (failed ? ending.catch(() => undefined) : ending)
  }
}

function within(ms: number, what: string, work: Promise<void>): Promise<void> {
  const timeOut = () => {
    throw new Error(`${what} within ${ms} ms`)
  }
  return awaitAtMost(clock, { ms }, work, timeOut)
}
