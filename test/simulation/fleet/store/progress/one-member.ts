/** One member has lost the store, and the others have it. */
import { makesProgress } from '../checkers/progress.js'
import { beginIdle } from '../services/service-story.js'
import { storeFaults } from '../virtual-store.js'
import type { ProgressStory } from './progress-story.js'

export const oneMemberStories: readonly ProgressStory[] = [
  {
    name: 'A7: a follower without the store stops no write, lock, backup or start',
    mutants: [{ file: 'lib/fleet/store/stored-writes.ts', from: 'answer.stored && ', to: 'false && ' }],
    async play(fleet) {
      const instances = await beginIdle(fleet, 3)
      fleet.failStore(storeFaults.refusing, fleet.followers[0])
      await makesProgress(fleet, 'A7', { instances, isDurable: true, starts: true })
    },
  },
]
