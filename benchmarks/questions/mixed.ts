/** Question: how many calls a second, if most of them read? */
import type { Figure, Question } from '../question.ts'
import { measureCalls } from './calls.ts'

export const mixed: Question = {
  name: 'mixed',
  title: 'How many calls a second, if most of them read?',
  async ask(contest) {
    const figures: Figure[] = []
    const { full } = contest.options
    for (const percent of full ? [90, 50] : [90]) {
      for (const inFlight of full ? [64, 512] : [512]) {
        const what = `${percent} % get, ${inFlight} in flight`
        const load = { id: `mixed-${percent}-${inFlight}`, what, operation: 'set', bytes: 100, inFlight } as const
        figures.push(...(await measureCalls(contest, { ...load, reads: percent / 100 })))
      }
    }
    return figures
  },
}
