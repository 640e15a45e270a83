/** A deliberate bug in host or client for one run, and the rows of the invariants that it breaks. */
import type { HostScenarioChange } from '../host-scenario.ts'

export interface HostMutant {
  readonly name: string
  /** A checker must report one of these. */
  readonly rows: readonly string[]
  /** The mutant only prevents progress. No other mutant may have L1 or L2 among its rows. */
  readonly liveness?: true
  readonly scenario?: HostScenarioChange
  apply(): () => void
}

/** Returns a function that is true on every `times`th call. */
export function every(times: number): () => boolean {
  let count = 0
  return () => ++count % times === 0
}
