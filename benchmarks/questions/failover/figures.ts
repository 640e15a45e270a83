/** The figures of the trials of one fault. */
import type { Contestant } from '../../contestants.ts'
import type { Figure } from '../../question.ts'
import { median } from '../../statistics.ts'
import type { Losses } from './holder.ts'
import type { Trial } from './trials.ts'

/**
 * The time to the next write, its worst trial, and the share of leases that were lost in either way.
 * @param what such as `frozen leader`
 */
export function figuresOf(id: string, what: string, who: Contestant, trials: readonly Trial[]): Figure[] {
  const times = trials.map(({ writtenMs }) => writtenMs)
  const time = { who, unit: 'ms', better: 'lower', detail: `trials: ${trials.length}` } as const
  const leases = trials.flatMap(trial => trial.leases)
  const lost = (how: keyof Losses) => {
    const count = leases.filter(losses => losses[how]).length
    const detail = `${count} of ${leases.length}`
    return { who, unit: '%', better: 'lower', rounds: [(100 * count) / leases.length], detail } as const
  }
  return [
    { ...time, id, what: `${what}: time until a write succeeds`, rounds: times, ...partsOf(trials) },
    { ...time, id: `${id}-worst`, what: `${what}: the worst trial`, rounds: [Math.max(...times)] },
    { ...lost('givenUp'), id: `${id}-given-up`, what: `${what}: leases that their holders had to give up` },
    { ...lost('expired'), id: `${id}-expired`, what: `${what}: leases that the servers expired` },
  ]
}

/** The kernel frees the memory of a killed process before it closes its connections. Only then can the others know. */
function partsOf(trials: readonly Trial[]): Pick<Figure, 'parts'> {
  if (trials.some(({ closedMs }) => closedMs === undefined)) return {}
  const closed = median(trials.map(({ closedMs }) => closedMs!))
  const written = median(trials.map(({ writtenMs, closedMs }) => writtenMs - closedMs!))
  return {
    parts: [
      { name: "until the kernel closes the leader's connections", value: closed },
      { name: 'until the next write', value: written },
    ],
  }
}
