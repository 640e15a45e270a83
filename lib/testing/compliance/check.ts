/**
 * A compliance suite as a list of named checks, which any test runner can run.
 * Always holds: a check is independent of the others, and settles within its `timeoutMs`.
 */
import { systemClock } from '../../platform/clock.js'

/** One test of a suite. Run each of them once, one after another. */
export interface Check {
  /** What must hold, as a sentence. Unique within its suite. */
  readonly name: string
  /**
   * The time limit of `run` in ms. `run` rejects by itself before that, so give this limit to a test runner whose own
   * is shorter.
   */
  readonly timeoutMs: number
  /** Rejects with an `AssertionError`, or with the error that the implementation under test threw. */
  run(): Promise<void>
}

/** What the checks of a suite work with. Each check gets a new one. */
export interface Bench {
  /** Closes everything that the check opened. */
  end(): Promise<void>
}

/** Checks on one subject. Its name and a key make a sentence. */
export type Chapter<B extends Bench> = Readonly<Record<string, (bench: B) => Promise<void>>>

const RUN_MS_MAX = 60_000
const END_MS_MAX = 10_000
/** Keeps a test runner with the same limit from interrupting first. */
const MARGIN_MS = 5_000
const clock = systemClock()

export function checksOf<B extends Bench>(chapters: Readonly<Record<string, Chapter<B>>>, bench: () => B): Check[] {
  return Object.entries(chapters).flatMap(([subject, chapter]) =>
    Object.entries(chapter).map(([sentence, check]) => ({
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
    const ending = within(END_MS_MAX, 'what the check has opened did not close', bench.end())
    // The first failure is the one to report.
    await (failed ? ending.catch(() => undefined) : ending)
  }
}

async function within(ms: number, what: string, work: Promise<void>): Promise<void> {
  let cancel = (): void => undefined
  const late = new Promise<never>((_, reject) => {
    cancel = clock.schedule(ms, () => reject(new Error(`${what} within ${ms} ms`)))
  })
  try {
    await Promise.race([work, late])
  } finally {
    cancel()
  }
}
