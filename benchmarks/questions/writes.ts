/** Question: how many durable writes a second, and what does one cost? */
import type { Figure, Question } from '../question.js'
import { measureCalls } from './calls.js'

export const writes: Question = {
  name: 'writes',
  title: 'How many durable writes a second, and what does one cost?',
  async ask(contest) {
    const figures: Figure[] = []
    const { full, inFlight: asked = [1, 8, 64, 512] } = contest.options
    for (const bytes of full ? [100, 1024] : [100]) {
      // Few calls come last: by themselves they would take minutes to get the code of a write compiled.
      const measured: Figure[] = []
      for (const inFlight of [...asked].sort((a, b) => b - a)) {
        const what = `set of ${bytes} bytes, ${inFlight} in flight`
        const load = { id: `set-${bytes}-${inFlight}`, what, operation: 'set', bytes, inFlight } as const
        measured.unshift(...(await measureCalls(contest, { ...load, curve: `set of ${bytes} bytes` })))
      }
      figures.push(...measured)
    }
    return figures
  },
}
