/** Question: what does it cost writes that each member counts and times them (`metrics`)? */
import type { Question } from '../question.js'
import { extraCosts } from './extra-cost.js'

/** Until the code of a write is compiled. */
const WARM_CALLS = 80_000
const LENGTH = 8

export const counting: Question = {
  name: 'counting',
  title: 'What do metrics cost a write to three processes?',
  onlyFull: true,
  ask: contest =>
    extraCosts(contest, {
      ...{ id: 'counting', name: 'metrics', off: { metrics: false }, on: { metrics: true } },
      ...{ warmCalls: WARM_CALLS, length: LENGTH },
    }),
}
