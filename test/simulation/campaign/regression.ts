/**
 * Runs that once found a violation, in regressions/*.json. `npm test` and every campaign run all of them.
 * A file has the scenario in full, and each fault by name with the effect that it had when the violation was found.
 * If a fault has another effect today, the file is only one more run.
 */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../../support/built.ts'
import type { HostScenarioChange } from '../host/host-scenario.ts'
import type { Depth } from '../outcome.ts'
import type { RecipeScenarioChange } from '../recipes/recipe-scenario.ts'
import type { ScenarioChange } from '../scenario.ts'
import type { Job } from './job.ts'
import type { Shrunk } from './shrink.ts'

export interface Regression {
  readonly row: string
  /** What was wrong, in one sentence. */
  readonly found: string
  readonly message?: string
  readonly seed: number
  readonly depth?: Depth
  /** The difference from the scenario of the seed. */
  readonly scenario?: ScenarioChange | HostScenarioChange | RecipeScenarioChange
  /** The faults of the run, each with its effect. When undefined, all faults of the seed. */
  readonly faults?: Readonly<Record<string, string>>
}

/** The placeholder for `found`, until a developer has explained the violation. */
export const UNEXPLAINED = 'not explained yet'

const directory = join(import.meta.dirname, '../regressions')

export function regressionFiles(): string[] {
  return readdirSync(directory)
    .filter(name => name.endsWith('.json'))
    .sort()
    .map(name => join(directory, name))
}

export function readRegression(file: string): Regression {
  return JSON.parse(readFileSync(file, 'utf8')) as Regression
}

export function jobOf(file: string): Job {
  const { seed, depth, scenario, faults } = readRegression(file)
  const change = { ...present(scenario ?? {}), ...(faults === undefined ? {} : { kept: Object.keys(faults) }) }
  return { seed, depth, change, file }
}

/** Null stands for undefined, which JSON does not have. */
function present<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value ?? (undefined as T)
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, present(each)])) as T
}

/** Saves the run and returns the path of the file. A developer fills in `found`. */
export function saveRegression({ after }: Shrunk, into = directory): string {
  const { seed, depth, change } = after.job
  const { kept, ...scenario } = change!
  const { row, message } = after.violation!
  const regression: Regression = {
    row,
    found: UNEXPLAINED,
    // Without the stack.
    message: message.split('\n', 1)[0]!,
    seed,
    ...(depth === undefined ? {} : { depth }),
    scenario,
    ...(kept === undefined ? {} : { faults: Object.fromEntries(after.caused) }),
  }
  const file = join(into, `${row}-${depth === undefined ? '' : `${depth}-`}seed-${seed}.json`)
  writeFileSync(file, format(regression))
  return file
}

/** The file gets committed, so it must pass the linter. */
function format(regression: Regression): string {
  const input = JSON.stringify(regression, (_, value) => value ?? null, 2)
  const biome = join(root, 'node_modules/.bin/biome')
  return execFileSync(biome, ['format', '--stdin-file-path=run.json'], { cwd: root, input, encoding: 'utf8' })
}
