/** Runs the compliance suites of the package as tests of this repository. */
import type { Check } from '../../lib/testing/compliance/index.ts'

export function runChecks(title: string, checks: readonly Check[]): void {
  describe(title, () => {
    for (const { name, run, timeoutMs } of checks) it(name, run).timeout(timeoutMs)
  })
}
