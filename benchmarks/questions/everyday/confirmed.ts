/** Question: what the README says below its table. The calls are those of `members`, whose figures it does not repeat. */
import type { Figure, FreshQuestion } from '../../question.ts'
import { measure, withServices } from './everyday.ts'
import { killedHolder, lockNew, oneWrite, read, setting, writesInFlight } from './measurements.ts'

const TABLE = 'confirmed'
const PLACES = ['far-store', 'sql-store', 'on-disks'] as const
const SERVERS = ['PostgreSQL', 'Redis'] as const

export const confirmed: FreshQuestion = {
  name: TABLE,
  title: 'What does a write cost on other stores and on disks, and how fast is one server of PostgreSQL or Redis?',
  byDefault: true,
  askFresh: ({ former: _, ...options }) =>
    withServices([...PLACES, ...SERVERS], options, async services => {
      const servers = new Map([...services].filter(([who]) => SERVERS.some(server => server === who)))
      const figures: Figure[] = []
      for (const each of [writesInFlight, oneWrite]) figures.push(...(await measure(TABLE, each, services, options)))
      for (const each of [read, lockNew, setting, killedHolder])
        figures.push(...(await measure(TABLE, each, servers, options)))
      return figures
    }),
}
