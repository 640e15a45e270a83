/** Question: how many reads a second? */
import type { Figure, Question } from '../question.ts'
import { measureCalls, sizeText } from './calls.ts'

export const reads: Question = {
  name: 'reads',
  title: 'How many reads a second?',
  async ask(contest) {
    const figures: Figure[] = []
    const { full } = contest.options
    const asked = contest.options.inFlight ?? (full ? [1, 8, 64, 512] : [512])
    for (const bytes of full ? [100, 1024] : [100]) {
      for (const inFlight of asked) {
        const what = `get of ${sizeText(bytes)}, ${inFlight} in flight`
        const load = { id: `get-${bytes}-${inFlight}`, what, operation: 'get', bytes, inFlight } as const
        figures.push(
          ...(await measureCalls(contest, { ...load, curve: `get of ${sizeText(bytes)}`, withEmbedded: full })),
        )
      }
    }
    return figures
  },
}
