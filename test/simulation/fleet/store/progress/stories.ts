/** All stories of one fault that lasts. A mutant runs in a copy of this module. */
import { type StoreResult, storeRun } from '../store-run.ts'
import { fullStoreStories } from './full-store.ts'
import { nodeStories } from './nodes.ts'
import { oneMemberStories } from './one-member.ts'
import { restorableStories } from './restorable.ts'
import { wayOutStories } from './way-out.ts'
import { workerStories } from './workers.ts'

export const progressStories = [
  ...oneMemberStories,
  ...workerStories,
  ...nodeStories,
  ...fullStoreStories,
  ...wayOutStories,
  ...restorableStories,
]

export async function violationOf(index: number): Promise<StoreResult['violation']> {
  return (await storeRun(progressStories[index]!, 1)).violation
}
