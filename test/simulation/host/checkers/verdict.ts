/**
 * Keeps the first violation of a run. Checkers run inside callbacks of peers and clients, which they must not disturb
 * by throwing.
 */
import { Violation } from '../../checkers/violation.js'

export class Verdict {
  violation: { readonly row: string; readonly message: string } | undefined

  report(row: string, message: string): void {
    this.violation ??= { row, message }
  }

  /** An error that is not a Violation is reported as R1. */
  guard(check: () => void): void {
    try {
      check()
    } catch (error) {
      if (error instanceof Violation) this.report(error.row, error.message)
      else this.report('R1', error instanceof Error ? `${error.stack}` : String(error))
    }
  }
}
