/** All stories of a fleet of several services. A mutant runs in a copy of this module. */
import { type StoreResult, storeRun } from '../store-run.ts'
import { leaseStories } from './leases.ts'
import { voteStories } from './votes.ts'

export const serviceStories = [...leaseStories, ...voteStories]

export async function violationOf(index: number): Promise<StoreResult['violation']> {
  return (await storeRun(serviceStories[index]!, 1)).violation
}
