/** Question: what do more voters and observers cost, and bring? */
import type { Shape } from '../../ensembles/ensemble.js'
import type { Figure, Question } from '../../question.js'
import { measureCalls } from '../calls.js'
import { warmUp } from '../warm-up.js'

const IN_FLIGHT = 512
const VOTERS = [1, 3, 5, 7]
const OBSERVERS = [0, 1, 2, 3, 4]

export const ensembleSize: Question = {
  name: 'ensemble-size',
  title: 'What do more voters and observers cost, and bring?',
  onlyFull: true,
  async ask(contest) {
    const figures: Figure[] = []
    const measure = (shape: Shape, id: string, size: string, place: { axis: string; x: number }) =>
      contest.apart(shape, async apart => {
        await warmUp(apart)
        for (const operation of ['set', 'get'] as const) {
          const what = `${operation} on ${size}, ${IN_FLIGHT} in flight`
          const curve = `${operation} by ${place.axis}, ${IN_FLIGHT} in flight`
          const load = { id: `${operation}-${id}`, what, operation, bytes: 100, inFlight: IN_FLIGHT, curve, place }
          figures.push(...(await measureCalls(apart, load)))
        }
      })
    for (const voters of VOTERS) {
      const place = { axis: 'voters', x: voters }
      await measure({ voters, observers: 0 }, `voters-${voters}`, `${voters} voters`, place)
    }
    for (const observers of OBSERVERS) {
      const place = { axis: 'observers', x: observers }
      await measure({ voters: 3, observers }, `observers-${observers}`, `3 voters and ${observers} observers`, place)
    }
    return figures
  },
}
