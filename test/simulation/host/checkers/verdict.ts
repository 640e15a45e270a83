/**
 * Keeps the first violation of a run. Checkers run inside callbacks of peers and clients, which they must not disturb
 * by throwing.
 */
import type { VirtualTime } from '../../../../lib/testing/virtual/timeline.ts'
import { Violation } from '../../checkers/violation.ts'

export class Verdict {
  violation: { readonly row: string; readonly message: string } | undefined
  /** Rows that promise nothing in this run. */
  readonly excused = new Set<string>()

  report(row: string, message: string): void {
    if (!this.excused.has(row)) this.violation ??= { row, message }
  }

  /** An error that is not a Violation is reported as R1. */
  readonly fail = (error: unknown): void => {
    if (error instanceof Violation) this.report(error.row, error.message)
    else this.report('R1', error instanceof Error ? `${error.stack}` : String(error))
  }

  guard(check: () => void): void {
    try {
      check()
    } catch (error) {
      this.fail(error)
    }
  }
}

/** Lets the virtual time of a run pass. Each wait throws the run's violation as soon as there is one. */
export class Waits {
  /** The number of events at the end of the last wait. */
  events = 0
  readonly #time: VirtualTime
  readonly #verdict: Verdict

  constructor(time: VirtualTime, verdict: Verdict) {
    this.#time = time
    this.#verdict = verdict
  }

  /** Resolves with whether the condition has ended the wait. */
  async pass(ms: number, condition = () => false): Promise<boolean> {
    const held = await this.#time.run(this.#time.now() + ms, () => this.#verdict.violation !== undefined || condition())
    const { violation } = this.#verdict
    this.events = this.#time.events
    if (violation !== undefined) throw new Violation(violation.row, violation.message)
    return held
  }

  async until(ms: number, condition: () => boolean, row: string, what: () => string): Promise<void> {
    if (!(await this.pass(ms, condition))) throw new Violation(row, `after ${ms} ms ${what()}`)
  }
}
