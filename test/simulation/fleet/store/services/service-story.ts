/** What the stories of a fleet of several services share. */
import type { SourceChange } from '../../../store-rules/source-mutant.ts'
import type { Instance } from '../instance.ts'
import type { Story } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'

export interface ServiceStory extends Story {
  /** Each of these changes alone must fail it. */
  readonly mutants: readonly [SourceChange, ...SourceChange[]]
}

/** Adds members whose applications do nothing. Resolves when autopilot has had the time to promote them. */
export async function beginIdle(fleet: StoredFleet, count: number, service?: string): Promise<Instance[]> {
  fleet.application.isIdle = true
  const added = fleet.add(count, { service })
  await fleet.until('A2', () => !added.every(({ serves }) => serves) && 'an instance does not serve')
  await fleet.pass(3000)
  return added
}
