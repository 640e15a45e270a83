/**
 * Question: how fast are messages, counts and Socket.IO between three processes, where nothing goes to a disk?
 * The log is idle meanwhile, so the question needs no warm ensemble.
 * - The bus uses TLS, and Redis does not. load/embedded/broadcasts.ts says how messages in flight are counted.
 * - Each server of Socket.IO has one client in its own process, on a WebSocket. The rate is that of the slowest client.
 */
import { Contest } from '../../contest.ts'
import { whyNoRedis } from '../../ensembles/redis.ts'
import type { Broadcasts } from '../../load/embedded/broadcasts.ts'
import type { FreshQuestion } from '../../question.ts'
import { mergeDistributions } from '../../statistics.ts'
import { besideRedis, type Row } from './beside-redis.ts'
import { decisionsOn } from './rate-limiter.ts'

export const bus: FreshQuestion = {
  name: 'bus',
  title: 'How fast are messages, counts and Socket.IO between processes, without the log?',
  absent: whyNoRedis,
  async askFresh(options) {
    await using contest = await Contest.open({ ...options, alone: true, embedded: 'instead' })
    const single = { id: 'bus-single', what: 'bus: a single message', onlyLatency: true }
    const rows = (options.inFlight ?? [64]).flatMap(inFlight => {
      const named = (id: string, what: string) => ({
        id: `${id}-${inFlight}`,
        what: `${what}, 3 × ${inFlight} in flight`,
      })
      const newKeys = { inFlight, limit: 100, keys: 0, durable: false }
      return [
        { ...named('bus', 'bus: messages of 100 B'), run: broadcastsOn(contest, 'bus', inFlight) },
        { ...named('bus-new-keys', 'in memory: grants for new keys'), run: decisionsOn(contest, newKeys) },
        { ...named('bus-socket-io', 'Socket.IO: broadcasts'), run: broadcastsOn(contest, 'Socket.IO', inFlight) },
      ]
    })
    return await options.elections.during(undefined, contest.ensembles, () =>
      besideRedis(contest, [{ ...single, run: broadcastsOn(contest, 'bus', 0) }, ...rows], options),
    )
  },
}

/** The rate is that of the slowest subscriber. */
function broadcastsOn({ embedded: members }: Contest, by: Broadcasts['by'], inFlight: number): Row['run'] {
  return async load => {
    const job = { kind: 'broadcasts', ...load, by, inFlight, members: members.hosts.length } as const
    const all = await Promise.all(members.hosts.map((_, member) => members.embedded(member, { ...job, member })))
    // The only sender of single messages has no latencies.
    const subscribers = inFlight === 0 ? all.slice(1) : all
    return {
      perSecond: Math.min(...all.map(({ perSecond }) => perSecond)),
      latencies: mergeDistributions(subscribers.map(({ latencies }) => latencies)),
      missed: all.reduce((sum, { missed }) => sum + missed, 0),
    }
  }
}
