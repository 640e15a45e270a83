/** Question: what does it cost writes to keep the history of znodes (`historyKept`)? */
import type { Question } from '../../question.js'
import { extraCosts } from '../extra-cost.js'

/** Enough to fill the history, which then purges as much as it adds. Until then, heaps, buffers and files grow. */
const WARM_CALLS = 550_000
/** Long enough to have checkpoints in it. */
const LENGTH = 30

export const history: Question = {
  name: 'history',
  title: 'What does it cost writes to keep the history of znodes?',
  onlyFull: true,
  ask: contest =>
    extraCosts(contest, {
      ...{ id: 'history', name: 'historyKept', off: {}, on: { historyKept: {} } },
      ...{ warmCalls: WARM_CALLS, length: LENGTH },
    }),
}
