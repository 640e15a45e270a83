/** The kind of fleet that a seed stands for. */
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { probeTimeoutOf } from '../probe-timeouts.ts'

export const TICK_MS = 200
export const REPLACE_AFTER_MS = 4000

export interface FleetScenario {
  readonly seed: number
  /** `disks` and `memory` have `join` and autopilot. `listed` has `members`, and an operator who changes them. */
  readonly kind: 'disks' | 'memory' | 'listed'
  /** The machines at the first start. */
  readonly size: number
  /** The first machine bootstraps the ensemble alone. */
  readonly single: boolean
  readonly voters: 3 | 5 | 7
  readonly zones: number
  readonly networkMs: number
  readonly diskMs: number
  readonly probeTimeoutMs: number
  /** With 0, members catch up by snapshots. */
  readonly logEntriesKept: number
  readonly faultEveryMs: number
  readonly durationMs: number
}

export function fleetScenarioOf(seed: number): FleetScenario {
  const random = new SeededRandom(seed, 'fleet')
  return {
    seed,
    kind: (['disks', 'memory', 'disks', 'listed'] as const)[seed % 4]!,
    size: 3 + random.below(4),
    single: random.withProbability(0.2),
    voters: random.pick([3, 3, 5, 5, 7] as const),
    zones: random.pick([0, 2, 3]),
    networkMs: random.pick([0.3, 2, 6]),
    diskMs: random.pick([0.3, 2, 6]),
    probeTimeoutMs: probeTimeoutOf(seed),
    logEntriesKept: random.pick([0, 10_000]),
    faultEveryMs: random.pick([400, 1000, 2500]),
    durationMs: 25_000,
  }
}
