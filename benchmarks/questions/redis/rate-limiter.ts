/**
 * Question: how many decisions a second does a rate limit of three processes make, and how long does one take?
 * - A `RateLimiter` holds in any window. rate-limiter-flexible has fixed windows, and caches refused keys.
 * - Each decision follows a turn of the event loop, as a request does. Its latency includes that turn.
 * - With `new keys`, every decision is a write. That is the worst case of a durable `RateLimiter`.
 */
import type { Contest } from '../../contest.ts'
import { whyNoRedis } from '../../ensembles/redis.ts'
import type { Decisions } from '../../load/embedded/topics-and-limits.ts'
import type { Question } from '../../question.ts'
import { mergeDistributions } from '../../statistics.ts'
import { besideRedis, type Row } from './beside-redis.ts'

/** A limit that no load reaches. */
const HIGH = 1e12
/** `usual` has the calls in flight without `--full`. */
const CASES = [
  { id: 'one-key', what: 'grants for one key', limit: HIGH, keys: 1, usual: [1] },
  { id: 'many-keys', what: 'grants for 1,000 keys', limit: HIGH, keys: 1000, usual: [64] },
  { id: 'new-keys', what: 'grants for new keys', limit: 100, keys: 0, usual: [64] },
  { id: 'refusals', what: 'refusals for one key', limit: 10, keys: 1, usual: [] },
] as const

export const rateLimiter: Question = {
  name: 'rate-limiter',
  title: 'How many decisions a second does a rate limit make, and how long does one take?',
  absent: whyNoRedis,
  ask(contest) {
    const { options } = contest
    const rows = CASES.flatMap(({ id, what, limit, keys, usual }) =>
      (options.inFlight ?? (options.full ? [1, 64] : usual)).map(inFlight => ({
        id: `limit-${id}-${inFlight}`,
        what: `${what}, 3 × ${inFlight} in flight`,
        run: decisionsOn(contest, { inFlight, limit, keys, durable: true }),
      })),
    )
    return besideRedis(contest, rows)
  },
}

/** The rate is that of all members together. */
export function decisionsOn(
  { embedded: members }: Contest,
  decisions: Pick<Decisions, 'inFlight' | 'limit' | 'keys' | 'durable'>,
): Row['run'] {
  return async load => {
    const job = { kind: 'decisions', ...load, ...decisions } as const
    const loads = await Promise.all(members.hosts.map((_, server) => members.embedded(server, job)))
    return {
      perSecond: loads.reduce((sum, { perSecond }) => sum + perSecond, 0),
      latencies: mergeDistributions(loads.map(({ latencies }) => latencies)),
    }
  }
}
