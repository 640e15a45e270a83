/** Draws a service from a seed: two or three kinds of requests that share znodes or recipes, and one event. */
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Kind } from './requests.ts'

export interface Load {
  readonly kind: Kind
  readonly perSecond: number
  readonly workMs: number
  readonly bytes: number
  readonly timeoutMs: number
}

export interface Service {
  readonly loads: readonly Load[]
  /** The number of znodes among which a request chooses. */
  readonly keys: number
  readonly diskMs: number
  readonly durationMs: number
  readonly event: (typeof EVENTS)[number]
}

/** A burst has the requests of half a second at once. A bulk is a burst at one instance, with more of the first kind. */
const EVENTS = ['none', 'burst', 'bulk', 'follower dies', 'leader dies', 'follower dies in a burst'] as const

/** Types of services. Each gets one kind of `first`, one of `second`, and perhaps a third of any type. */
const TYPES: readonly { first: Kind[]; second: Kind[]; keys: number[] }[] = [
  { first: ['update'], second: ['update', 'update', 'set', 'get', 'update in a lock'], keys: [1, 1, 4] },
  { first: ['transfer'], second: ['transfer', 'transfer', 'update'], keys: [1, 4, 10, 10] },
  { first: ['transfer', 'update'], second: ['report', 'report', 'order'], keys: [1, 10, 20] },
  { first: ['sale'], second: ['refund', 'refund', 'refund', 'update'], keys: [1, 1, 4] },
  { first: ['put', 'put', 'job'], second: ['urgent put', 'urgent put', 'urgent job'], keys: [4] },
  { first: ['lock', 'semaphore'], second: ['semaphore', 'counter', 'publish'], keys: [1, 4, 20] },
]
const EXCLUSIVE: readonly Kind[] = ['update', 'transfer', 'sale', 'refund', 'lock', 'update in a lock']
const WITH_WORK: readonly Kind[] = ['update', 'transfer', 'sale', 'refund', 'lock', 'semaphore', 'report', 'order']
const WITH_PAYLOAD: readonly Kind[] = ['put', 'job', 'publish']

/** Requests cost processor time, and idle virtual time costs almost none. So a quiet service runs for longer. */
const REQUESTS = 160
/** A job or a large payload costs as much as so many other requests. */
const JOB_COST = 4
const LARGE_BYTES = 40_000
const DURATION_MS_MIN = 1200
const DURATION_MS_MAX = 30_000

export function drawService(seed: number): Service {
  const random = new SeededRandom(seed, 'service')
  const type = TYPES[seed % TYPES.length]!
  const kinds = [random.pick(type.first), random.pick(type.second)]
  if (random.withProbability(0.3)) kinds.push(random.pick(TYPES.flatMap(({ first, second }) => [...first, ...second])))
  const keys = random.pick(type.keys)
  const shape = { keys, isBusy: random.withProbability(0.4), hasShortTimeouts: random.withProbability(0.3) }
  const loads = kinds.map(kind => drawLoad(random, kind, shape))
  const perSecond = loads.reduce(
    (sum, load) => sum + load.perSecond * (load.kind.endsWith('job') || load.bytes === LARGE_BYTES ? JOB_COST : 1),
    0,
  )
  // A slow function needs time for many attempts.
  const shortestMs = Math.max(DURATION_MS_MIN, ...loads.map(({ workMs }) => 20 * workMs))
  const durationMs = Math.min(Math.max(Math.round((1000 * REQUESTS) / perSecond), shortestMs), DURATION_MS_MAX)
  return { loads, keys, diskMs: random.pick([0, 1]), durationMs, event: random.pick(EVENTS) }
}

/** A busy service has quick requests, at the highest rate. */
function drawLoad(
  random: SeededRandom,
  kind: Kind,
  { keys, isBusy, hasShortTimeouts }: { keys: number; isBusy: boolean; hasShortTimeouts: boolean },
): Load {
  const workMs = random.pick(
    kind === 'report' ? [0, 20, 200, 200] : WITH_WORK.includes(kind) && !isBusy ? [0, 0, 20, 200] : [0],
  )
  const quickRates = kind.endsWith('job') ? [10, 40] : isBusy ? [120] : [10, 40, 80]
  const wanted = random.pick(workMs === 0 ? quickRates : workMs === 20 ? [2, 20] : [1, 3])
  // A service that overloads every release shows nothing. A write takes about 8 ms.
  const sideBySide = kind === 'sale' || kind === 'refund' ? 1 : Math.sqrt(keys)
  const bearable = EXCLUSIVE.includes(kind) ? Math.floor((320 * sideBySide) / (workMs + 8)) : wanted
  const bytes = WITH_PAYLOAD.includes(kind) ? random.pick([100, LARGE_BYTES]) : 0
  return {
    kind,
    perSecond: Math.min(wanted, bytes === LARGE_BYTES ? 20 : bearable),
    workMs,
    bytes,
    timeoutMs: workMs < 200 && hasShortTimeouts ? 300 : 30_000,
  }
}
