/** Question: how many new znodes a second? */
import type { Figure, Question } from '../question.js'
import { measureCalls } from './calls.js'

export const creates: Question = {
  name: 'creates',
  title: 'How many new znodes a second?',
  onlyFull: true,
  async ask(contest) {
    const figures: Figure[] = []
    for (const inFlight of contest.options.inFlight ?? [1, 64, 512]) {
      const what = `create with 100 bytes, ${inFlight} in flight`
      figures.push(
        ...(await measureCalls(contest, { id: `create-${inFlight}`, what, operation: 'create', bytes: 100, inFlight })),
      )
    }
    return figures
  },
}
