/**
 * Declares checks that run on any bench. A suite reads like Mocha's `describe`, except that its body runs again
 * for each check. Its variables therefore belong to one check, and checks can run side by side.
 */
import type { Ensemble } from '../../../lib/testing/index.ts'
import type { Bench } from './bench.ts'

type Step = () => unknown
type Body = (ensemble: Ensemble) => unknown

interface Needs {
  /** The processes that the check cuts off or kills. */
  readonly faults?: readonly number[]
  /** Every member must answer, so no check with a fault runs beside it. */
  readonly allMembers?: boolean
}

export interface Declarations {
  /** Usable inside checks and hooks. */
  readonly bench: Bench
  readonly it: {
    (name: string, check: Step): void
    (name: string, needs: Needs, check: Step): void
  }
  /** A check that needs virtual time: many minutes, an exact moment, a pause. No other check runs beside it. */
  readonly simulated: (name: string, check: Body) => void
  readonly beforeEach: (step: Step) => void
  readonly afterEach: (step: Step) => void
}

export interface Check {
  readonly name: string
  readonly faults: readonly number[]
  readonly needsVirtualTime: boolean
  readonly needsAllMembers?: boolean
  /** @param ensemble the ensemble of a virtual bench */
  run(bench: Bench, ensemble?: Ensemble): Promise<void>
}

export interface Suite {
  readonly name: string
  readonly checks: readonly Check[]
}

export function suite(name: string, declare: (declarations: Declarations) => void): Suite {
  // Listing the checks runs none of them, so it needs no bench.
  const checks = declared(declare, undefined as never).checks.map(({ about }, index) => ({
    ...about,
    async run(bench: Bench, ensemble?: Ensemble) {
      const { before, checks, after } = declared(declare, bench)
      for (const step of before) await step()
      await checks[index]!.body(ensemble!)
      for (const step of after) await step()
    },
  }))
  return { name, checks }
}

function declared(declare: (declarations: Declarations) => void, bench: Bench) {
  const checks: { readonly about: Omit<Check, 'run'>; readonly body: Body }[] = []
  const before: Step[] = []
  const after: Step[] = []
  declare({
    bench,
    it(name: string, ...rest: [Step] | [Needs, Step]) {
      const [{ faults = [], allMembers = false }, body] = rest.length === 1 ? [{}, rest[0]] : rest
      checks.push({ about: { name, faults, needsVirtualTime: false, needsAllMembers: allMembers }, body })
    },
    simulated: (name, body) => checks.push({ about: { name, faults: [], needsVirtualTime: true }, body }),
    beforeEach: step => before.push(step),
    afterEach: step => after.push(step),
  })
  return { before, checks, after }
}
