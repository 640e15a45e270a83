/** Questions: how many durable writes a second, and what does one cost? */
import type { Contest } from '../contest.ts'
import type { Figure, Question } from '../question.ts'
import { measureCalls, sizeText } from './calls.ts'

export const writes: Question = {
  name: 'writes',
  title: 'How many durable writes a second, and what does one cost?',
  ask: contest => measureWrites(contest, 100, contest.options.inFlight ?? [1, 512]),
}

export const moreWrites: Question = {
  name: 'more-writes',
  title: 'How many with some calls in flight, or with larger values?',
  async ask(contest) {
    const { full, inFlight: asked } = contest.options
    return [
      // `writes` has the small values at the numbers of --in-flight.
      ...(await measureWrites(contest, 100, asked === undefined ? [8, 64] : [])),
      ...(await measureWrites(contest, 1024, asked ?? (full ? [1, 8, 64, 512] : [512]))),
    ]
  },
}

async function measureWrites(contest: Contest, bytes: number, counts: readonly number[]): Promise<Figure[]> {
  const figures: Figure[] = []
  const { full, inFlight: asked } = contest.options
  // Few calls come last: by themselves they would take minutes to get the code of a write compiled.
  for (const inFlight of [...counts].sort((a, b) => b - a)) {
    const curve = `writes of ${sizeText(bytes)}`
    const load = { id: `set-${bytes}-${inFlight}`, what: `${curve}, ${inFlight} in flight`, bytes, inFlight, curve }
    const withEmbedded = full || asked !== undefined || (bytes === 100 && [1, 512].includes(inFlight))
    const more = { operation: 'set', withEmbedded, withP99: inFlight === 512 } as const
    figures.push(...(await measureCalls(contest, { ...load, ...more })))
  }
  return figures
}
