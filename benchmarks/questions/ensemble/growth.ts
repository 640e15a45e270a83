/**
 * Question: what does a growing tree cost?
 * Rates and memory of the same ensembles, from a thousand znodes to the largest tree.
 */
import { THREE_VOTERS } from '../../ensembles/ensemble.js'
import { residentMiB } from '../../machine.js'
import type { Figure, Question } from '../../question.js'
import { measureCalls } from '../calls.js'
import { warmUp } from '../warm-up.js'

const SMALLEST = 1000
const FACTOR = 10
const IN_FLIGHT = 512
const AXIS = 'znodes'

export const growth: Question = {
  name: 'growth',
  title: 'What does a growing tree cost?',
  onlyFull: true,
  ask: contest =>
    contest.apart(THREE_VOTERS, async apart => {
      const figures: Figure[] = []
      await warmUp(apart)
      let from = 0
      for (const size of sizesTo(apart.options.nodes)) {
        const among = `among ${size.toLocaleString('en')} znodes`
        const place = { axis: AXIS, x: size }
        for (const [who, { hosts }] of apart.speakers) {
          apart.options.progress(`filling up to ${size.toLocaleString('en')} znodes · ${who}`)
          await apart.generate({ kind: 'fill', hosts, from, to: size })
        }
        from = size
        for (const operation of ['set', 'get'] as const) {
          const load = { id: `growth-${operation}-${size}`, what: `${operation} ${among}`, operation, bytes: 100 }
          const curve = `${operation} in a growing tree, ${IN_FLIGHT} in flight`
          figures.push(...(await measureCalls(apart, { ...load, inFlight: IN_FLIGHT, filled: size, curve, place })))
        }
        for (const [who, ensemble] of apart.speakers) {
          figures.push({
            id: `growth-memory-${size}`,
            what: `resident memory of a server ${among}`,
            who,
            unit: 'MiB',
            better: 'lower',
            rounds: ensemble.pids().map(pid => residentMiB([pid])),
            at: { curve: 'resident memory of a server in a growing tree', ...place },
          })
        }
      }
      return figures
    }),
}

/** A thousand, ten thousand and so on, and the largest. */
export function sizesTo(largest: number): number[] {
  const sizes: number[] = []
  for (let size = SMALLEST; size < largest; size *= FACTOR) sizes.push(size)
  return [...sizes, largest]
}
