/** Question: how many durable writes a second, and what does one cost? */
import type { Figure, Question } from '../question.js'
import { measureCalls, sizeText } from './calls.js'

export const writes: Question = {
  name: 'writes',
  title: 'How many durable writes a second, and what does one cost?',
  async ask(contest) {
    const figures: Figure[] = []
    const { full, inFlight: asked } = contest.options
    for (const bytes of [100, 1024]) {
      const counts = asked ?? (full || bytes === 100 ? [1, 8, 64, 512] : [512])
      // Few calls come last: by themselves they would take minutes to get the code of a write compiled.
      for (const inFlight of [...counts].sort((a, b) => b - a)) {
        const curve = `set of ${sizeText(bytes)}`
        const load = { id: `set-${bytes}-${inFlight}`, what: `${curve}, ${inFlight} in flight`, bytes, inFlight, curve }
        const withEmbedded = full || asked !== undefined || (bytes === 100 && [1, 512].includes(inFlight))
        const more = { operation: 'set', withEmbedded, withP99: inFlight === 512 } as const
        figures.push(...(await measureCalls(contest, { ...load, ...more })))
      }
    }
    return figures
  },
}
