/**
 * Question: do rate, memory and handles stay what they are?
 * Reads and writes, with sessions and watches that come and go. One contestant after the other.
 */
import type { Contest } from '../../contest.js'
import { type Ensemble, THREE_VOTERS } from '../../ensembles/ensemble.js'
import type { Load } from '../../load/closed-loop.js'
import { openHandles } from '../../machine.js'
import type { Contestant, Figure, Question, Unit } from '../../question.js'
import { median } from '../../statistics.js'
import { liveBytesOf } from './memory.js'

/** The calls of one sample take this part of the time. */
const PART = 60
const SAMPLES_MIN = 4
const CALLS = { kind: 'calls', operation: 'set', bytes: 100, reads: 0.5, inFlight: 64, warmMs: 0 } as const
const WATCHES = { kind: 'fanOut', watchers: 100, changes: 3 } as const
const MIB = 1024 * 1024

/** One value a sample. */
type Timeline = [ms: number, value: number][]

export const soak: Question = {
  name: 'soak',
  title: 'Do rate, memory and handles stay what they are?',
  onlyFull: true,
  ask: contest =>
    contest.apart(THREE_VOTERS, async apart => {
      const figures: Figure[] = []
      for (const [who, ensemble] of apart.speakers) figures.push(...(await soaked(apart, who, ensemble)))
      return figures
    }),
}

async function soaked(contest: Contest, who: Contestant, ensemble: Ensemble): Promise<Figure[]> {
  const { minutes, progress } = contest.options
  const { hosts } = ensemble
  const pids = ensemble.pids()
  const [rates, heap, handles]: [Timeline, Timeline, Timeline] = [[], [], []]
  const lengthMs = minutes * 60_000
  const begun = performance.now()
  while (performance.now() - begun < lengthMs || rates.length < SAMPLES_MIN) {
    progress(`soak of ${minutes} minutes · ${who}`)
    const { perSecond } = await contest.generate<Load>({ ...CALLS, hosts, pids, ms: lengthMs / PART })
    await contest.generate({ ...WATCHES, hosts, pids })
    const at = performance.now() - begun
    rates.push([at, perSecond])
    heap.push([at, (await liveBytesOf(ensemble)) / MIB])
    handles.push([at, pids.reduce((sum, pid) => sum + openHandles(pid), 0)])
  }
  const long = `a soak of ${minutes} minutes`
  const [memory, open] = ['live memory of all servers', 'open handles of all servers']
  return [
    {
      id: 'soak-rate',
      what: `calls in ${long}, half of them get, 64 in flight`,
      who,
      unit: '/s',
      better: 'higher',
      rounds: rates.map(([, rate]) => rate),
      timeline: { unit: 'calls a second', points: rates },
    },
    { ...growthOf(heap, 'MiB'), id: 'soak-memory', what: `${memory}: growth in ${long}`, who },
    { ...growthOf(handles, 'handles'), id: 'soak-handles', what: `${open}: growth in ${long}`, who },
  ]
}

/** How much higher the last quarter is than the second. The first one fills buffers and caches. */
export function growthOf(points: Timeline, unit: Unit): Pick<Figure, 'unit' | 'better' | 'rounds' | 'timeline'> {
  const quarter = Math.floor(points.length / 4)
  const typical = (from: number) => median(points.slice(from, from + quarter).map(([, value]) => value))
  const grown = typical(points.length - quarter) - typical(quarter)
  return { unit, better: 'lower', rounds: [grown], timeline: { unit, points } }
}
