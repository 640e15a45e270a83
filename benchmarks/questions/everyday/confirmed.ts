/** Question: what does a write cost that survives a crash of all instances, wherever the fleet keeps it? */
import type { Contestant } from '../../contestants.js'
import type { Figure, FreshQuestion } from '../../question.js'
import { FAR_STORE_MS, measure, withServices } from './everyday.js'
import type { Measurement } from './measurements.js'

const IN_FLIGHT = 16
/** Each has rows of its own, beside the same figures of the other products. */
const PLACES = new Map<Contestant, readonly [id: string, where: string]>([
  ['in-memory', ['file', 'a file store']],
  ['sql-store', ['postgres', 'PostgreSQL']],
  ['far-store', ['far', `an S3 store ${FAR_STORE_MS} ms away`]],
  ['on-disks', ['disks', 'disks']],
])

const measurements: readonly Measurement[] = [
  {
    rows: [['rate', `confirmed writes of 100 B, 3 × ${IN_FLIGHT} in flight`, '/s']],
    warmSpan: 3,
    async run(service, ms) {
      const all = await service.askAll('writes', { ms, inFlight: IN_FLIGHT })
      return [(1000 * all.reduce((sum, { calls }) => sum + calls, 0)) / Math.max(...all.map(each => each.tookMs))]
    },
  },
  {
    rows: [['write', 'a confirmed write of 100 B', 'ms']],
    run: async (service, ms) => [(await service.ask(1, 'writes', { ms })).medianMs],
  },
]

export const confirmed: FreshQuestion = {
  name: 'confirmed',
  title: 'What does a confirmed write cost on each kind of store, and on disks?',
  byDefault: true,
  askFresh: options =>
    withServices(['in-memory', 'sql-store', 'far-store', 'on-disks', 'PostgreSQL'], options, async services => {
      const own = new Map([...services].filter(([who]) => who !== 'former'))
      const figures: Figure[] = []
      for (const each of measurements) figures.push(...rowsByPlace(await measure('confirmed', each, own, options)))
      return figures
    }),
}

function rowsByPlace(figures: readonly Figure[]): Figure[] {
  const measured = [...PLACES].filter(([place]) => figures.some(({ who }) => who === place))
  return measured.flatMap(([place, [id, where]]) =>
    figures
      .filter(({ who }) => who === place || !PLACES.has(who))
      .map(figure => ({
        ...figure,
        id: `${figure.id}-${id}`,
        what: `${figure.what}, vivarium on ${where}`,
        who: figure.who === place ? 'vivarium' : figure.who,
      })),
  )
}
