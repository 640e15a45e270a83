/**
 * Question: how many messages a second reach the subscribers in three processes, and how soon?
 * The rate is that of the slowest subscriber. The latency runs from the call of `publish` to a subscriber.
 * A subscriber that was away gets the backlog of a `Topic`, or a notice of the gap. Redis loses the messages silently.
 */
import { whyNoRedis } from '../../ensembles/redis.ts'
import type { Question } from '../../question.ts'
import { mergeDistributions } from '../../statistics.ts'
import { besideRedis, type Row } from './beside-redis.ts'

export const topic: Question = {
  name: 'topic',
  title: 'How many messages a second reach every process, and how soon?',
  absent: whyNoRedis,
  ask(contest) {
    const { embedded: members, options } = contest
    const rowOf = (publishers: 1 | 3, inFlight: number): Row => ({
      id: `topic-${publishers}-${inFlight}`,
      what: `messages of 100 B, ${publishers} × ${inFlight} in flight`,
      async run(load) {
        const follower = ((await members.leader()) + 1) % members.hosts.length
        const all = await Promise.all(
          members.hosts.map((_, server) => {
            const publishes = publishers > 1 || server === follower
            return members.embedded(server, { kind: 'messages', ...load, inFlight: publishes ? inFlight : 0 })
          }),
        )
        return {
          perSecond: Math.min(...all.map(({ perSecond }) => perSecond)),
          latencies: mergeDistributions(all.map(({ latencies }) => latencies)),
          missed: all.reduce((sum, { missed }) => sum + missed, 0),
        }
      },
    })
    return besideRedis(contest, [rowOf(1, 1), ...(options.inFlight ?? [64]).map(inFlight => rowOf(3, inFlight))])
  },
}
