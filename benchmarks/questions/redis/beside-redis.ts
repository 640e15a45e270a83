/**
 * Measures a load of three application processes: on the peers inside them, and on one server of Redis.
 * - vivarium answers when the disks of a majority have a message, or the part of a limit that a process has reserved.
 * - Redis runs in its fastest form: no replica, no disk, and a client that pipelines concurrent calls.
 * - `3 × 64 in flight` means 64 calls in each of three processes. A single caller is a follower.
 */
import type { Contest } from '../../contest.ts'
import type { Contestant } from '../../contestants.ts'
import { type Redis, startRedis, whyNoRedis } from '../../ensembles/redis.ts'
import type { FleetLoad } from '../../load/embedded/topics-and-limits.ts'
import { monotonicMs } from '../../machine.ts'
import type { Figure } from '../../question.ts'
import { mergeDistributions, QUANTILES } from '../../statistics.ts'

export interface Round {
  readonly perSecond: number
  /** In ms at `QUANTILES`. */
  readonly latencies: readonly number[]
  /** Messages that subscribers did not get. */
  readonly missed?: number
}

export interface Row {
  readonly id: string
  readonly what: string
  /** The load has a fixed rate. */
  readonly onlyLatency?: boolean
  run(load: Omit<FleetLoad, 'inFlight'>): Promise<Round>
}

/** Time for the members to connect and subscribe. */
const SET_UP_MS = 500
/** Portions grow with use, so the warm-up is longer than a measurement. */
const WARM_TIMES = 2

/** The rate, the median latency and the p99 of each row. */
export async function besideRedis(
  contest: Contest,
  rows: readonly Row[],
  { alone } = contest.options,
): Promise<Figure[]> {
  await using redis = alone || whyNoRedis().length > 0 ? undefined : await startRedis()
  const figures: Figure[] = []
  let runs = 0
  for (const { id, what, onlyLatency, run } of rows) {
    const turnOn = (server: Redis | undefined) => () => {
      const { ms } = contest.options
      const times = { startAt: monotonicMs() + SET_UP_MS, warmMs: WARM_TIMES * ms, ms }
      return run({ name: `${id}-${++runs}`, redisPort: server?.port, pids: [], ...times })
    }
    const turns = new Map<Contestant, () => Promise<Round>>([['embedded', turnOn(undefined)]])
    if (redis !== undefined) turns.set('Redis', turnOn(redis))
    // The members load and compile their code.
    if (runs === 0) for (const turn of turns.values()) await turn()
    for (const [who, rounds] of await contest.takeTurns(what, turns)) {
      const missed = rounds.reduce((sum, round) => sum + (round.missed ?? 0), 0)
      const detail = who === 'Redis' ? `${redis?.program}: one server, nothing on disk` : `${missed} messages in gaps`
      const latency = (name: string, quantile: 0.5 | 0.99): Figure => ({
        id: `${id}-${name}`,
        what: `${what}, ${name}`,
        who,
        unit: 'µs',
        better: 'lower',
        rounds: rounds.map(({ latencies }) => 1000 * latencies[QUANTILES.indexOf(quantile)]!),
      })
      const rate: Figure = {
        id,
        what,
        who,
        unit: '/s',
        better: 'higher',
        rounds: rounds.map(({ perSecond }) => perSecond),
        latencies: mergeDistributions(rounds.map(({ latencies }) => latencies)),
        ...((who === 'Redis' || missed > 0) && { detail }),
      }
      figures.push(...(onlyLatency ? [] : [rate]), latency('median', 0.5), latency('p99', 0.99))
    }
  }
  return figures
}
