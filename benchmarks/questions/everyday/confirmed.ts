/** Question: other stores and single servers, on one host. The calls are those of `members`. */
import type { FreshQuestion } from '../../question.ts'
import { withServices } from './everyday.ts'
import { killedHolder, lockNew, oneWrite, read, setting, writesInFlight } from './measurements.ts'
import { warmServices } from './warm-services.ts'

const TABLE = 'confirmed'
const PLACES = ['postgres-store', 's3-store', 'disks'] as const
const SERVERS = ['PostgreSQL', 'Redis'] as const

export const confirmed: FreshQuestion = {
  name: TABLE,
  title: 'What does a write cost on other stores and on disks, and how fast is one server of PostgreSQL or Redis?',
  byDefault: true,
  askFresh: ({ former: _, ...options }) =>
    withServices([...PLACES, ...SERVERS], options, async services => {
      const servers = new Map([...services].filter(([who]) => SERVERS.some(server => server === who)))
      const measure = await warmServices(TABLE, services, options)
      const writes = await measure([oneWrite, writesInFlight])
      return [...writes, ...(await measure([read, lockNew, setting, killedHolder], servers))]
    }),
}
