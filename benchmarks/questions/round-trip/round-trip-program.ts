/**
 * Measures services where 127.0.0.1 is a round trip of 2 ms away. Started by round-trip.ts, inside namespaces that end
 * with this process.
 */
import { prepareInside } from '../../../test/faults/network/namespaces.ts'
import type { ContestOptions } from '../../contest.ts'
import { Elections } from '../../elections.ts'
import type { Figure } from '../../question.ts'
import { withServices } from '../everyday/everyday.ts'
import {
  lockContended,
  lockNew,
  oneWrite,
  queueItem,
  read,
  setting,
  updates,
  withRows,
  writesInFlight,
} from '../everyday/measurements.ts'
import { warmServices } from '../everyday/warm-services.ts'
import { delayLoopback, pingMs, ROUND_TRIP_MS } from './delayed-loopback.ts'

export type RoundTripJob = Omit<ContestOptions, 'progress' | 'elections' | 'lineUp'>

export type RoundTripMessage =
  | { readonly kind: 'progress' | 'election' | 'programs' | 'absent' | 'notes'; readonly text: string }
  | { readonly kind: 'figures'; readonly figures: readonly Figure[] }

const PRODUCTS = ['postgres-store', 'disks', 'disks-store', 'ZooKeeper', 'etcd', 'PostgreSQL', 'Redis'] as const
const MEASUREMENTS = [oneWrite, writesInFlight, read, setting, updates, lockContended, queueItem, lockNew]

const send = (message: RoundTripMessage) => new Promise(resolve => process.send!(message, resolve))

prepareInside()
await delayLoopback()
const measuredMs = await pingMs()
if (measuredMs < ROUND_TRIP_MS) throw new Error(`the round trip is ${measuredMs} ms, so packets miss the delay`)
const lineUp = {
  programs: new Set([`the round trip of ${ROUND_TRIP_MS} ms took ${measuredMs.toFixed(2)} ms`]),
  absent: new Set<string>(),
  notes: new Set<string>(),
}
const options: ContestOptions = {
  ...(JSON.parse(process.argv[2]!) as RoundTripJob),
  progress: text => void send({ kind: 'progress', text: `round trip · ${text}` }),
  elections: new Elections(text => send({ kind: 'election', text })),
  lineUp,
}
const figures = await withServices(PRODUCTS, options, async services => {
  const measure = await warmServices('round-trip', services, options)
  return measure(withRows(MEASUREMENTS, options.rows))
})
for (const kind of ['programs', 'absent', 'notes'] as const) for (const text of lineUp[kind]) await send({ kind, text })
await send({
  kind: 'figures',
  figures: figures.map(figure => ({ ...figure, what: `${figure.what}, at ${ROUND_TRIP_MS} ms` })),
})
process.exit()
