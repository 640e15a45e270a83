/**
 * The scenario of a seed for the simulation of recipes. It is drawn from the seed, so that runs differ in shape.
 * Its fields are those of ../host/host-scenario.ts, so that ../campaign/smaller.ts and ../host/host-faults.ts take it.
 */
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { HostFaultKind, HostScenario } from '../host/host-scenario.ts'
import { probeTimeoutOf } from '../probe-timeouts.ts'
import { drawnTrials } from './trials/trials.ts'

export interface RecipeScenario
  extends Pick<
    HostScenario,
    | 'seed'
    | 'voters'
    | 'observers'
    | 'networkMs'
    | 'diskMs'
    | 'probeTimeoutMs'
    | 'checkpointLogBytes'
    | 'logEntriesKept'
    | 'drift'
    | 'clients'
    | 'channel'
    | 'pipelining'
    | 'sleeps'
    | 'faultEveryMs'
    | 'faults'
    | 'durationMs'
    | 'kept'
  > {
  /** The names of the recipes that the applications use. */
  readonly recipes: readonly string[]
  /** The number of each parent's first child. Some seeds start shortly before 2³¹ or 0. */
  readonly firstSequence: number
}

export type RecipeScenarioChange = Partial<RecipeScenario>

/** Turns off the features that are newer than the recorded seeds of mutants. */
export const asBefore: RecipeScenarioChange = { probeTimeoutMs: 0 }

/** Faults that end sessions, cut holders off, pause them or lose answers. Other runs damage disks. */
export const recipeFaultKinds: readonly HostFaultKind[] = [
  'crash',
  'crashSilently',
  'crashAll',
  'gracefulClose',
  'resetLink',
  'halfOpenLink',
  'partition',
  'oneWayPartition',
  'isolateLeader',
  'clog',
  'slowNetwork',
  'slowDisk',
  'stuckDisk',
  'pause',
  'stall',
  'wallClockStep',
  'moveSession',
  'sleep',
]

/**
 * Half of the 1 % by which the clocks of two processes may drift apart (lib/model/tree/session-record.ts). One may be fast and
 * the other slow.
 */
const DRIFT_MAX = 0.0049
const RECIPES_AT_ONCE = 3

export function recipeScenarioOf(seed: number, change: RecipeScenarioChange = {}): RecipeScenario {
  const random = new SeededRandom(seed, 'recipe scenario')
  const calm = random.withProbability(0.05)
  return {
    seed,
    voters: random.pick([3, 3, 3, 5, 1]),
    observers: random.pick([0, 0, 1]),
    networkMs: random.pick([0.3, 1, 3]),
    diskMs: random.pick([0.3, 1, 5]),
    probeTimeoutMs: probeTimeoutOf(seed),
    checkpointLogBytes: random.pick([1024, 4096, 65_536]),
    logEntriesKept: random.pick([0, 10, 100]),
    drift: random.pick([0, DRIFT_MAX, DRIFT_MAX]),
    clients: 3 + random.below(3),
    pipelining: random.pick([1, 1, 2]),
    sleeps: !calm && random.withProbability(0.25),
    faultEveryMs: calm ? undefined : random.pick([300, 600, 1200]),
    faults: recipeFaultKinds.filter(kind => kind !== 'sleep' && random.withProbability(0.6)),
    durationMs: random.between(4000, 10_000),
    recipes: someRecipes(new SeededRandom(seed, 'recipes')),
    firstSequence: firstSequenceOf(new SeededRandom(seed, 'sequences')),
    ...change,
  }
}

function firstSequenceOf(random: SeededRandom): number {
  const before = 1 + random.below(12)
  return random.pick([0, 0, 2 ** 31 - before, -before])
}

function someRecipes(random: SeededRandom): string[] {
  const names = Object.keys(drawnTrials)
  return Array.from({ length: RECIPES_AT_ONCE }, () => names.splice(random.below(names.length), 1)).flat()
}

export interface RecipeMutant {
  readonly name: string
  /** A checker must report one of these. */
  readonly rows: readonly string[]
  readonly scenario: RecipeScenarioChange
  apply(): () => void
}
