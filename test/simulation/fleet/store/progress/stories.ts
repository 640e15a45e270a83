/** All stories of one fault that lasts. A mutant runs in a copy of this module. */
import { type StoreResult, storeRun } from '../store-run.js'
import { fullStoreStories } from './full-store.js'
import { nodeStories } from './nodes.js'
import { oneMemberStories } from './one-member.js'
import { restorableStories } from './restorable.js'
import { wayOutStories } from './way-out.js'
import { workerStories } from './workers.js'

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
