/**
 * One load of reads and writes, given to all contestants in turn. The questions on calls are made of it.
 * - Values are JSON, and differ from write to write. `h2load` repeats one request over gRPC, so etcd gets one key and
 *   one value on each server. etcd does not compress values, and keeps every revision.
 * - The connections are spread over the servers, the followers first. So one call in flight goes to a follower.
 * - The calls of `embedded` and `start` come from the leader's process, which saves the hops to and from a follower.
 */
import type { Contest } from '../contest.ts'
import type { Contestant } from '../contestants.ts'
import { leaderLast } from '../ensembles/ensemble.ts'
import type { Calls } from '../load/calls.ts'
import type { Load } from '../load/closed-loop.ts'
import { etcdCalls } from '../load/etcd-calls.ts'
import type { Figure } from '../question.ts'
import { mergeDistributions, QUANTILES } from '../statistics.ts'

export const sizeText = (bytes: number): string => (bytes === 1024 ? '1 KiB' : `${bytes} B`)

/** Before each measurement, so that the calls in flight spread out. */
export const WARM_MS = 300

export interface CallsOf {
  readonly id: string
  readonly what: string
  readonly operation: Calls['operation']
  readonly bytes: number
  readonly inFlight: number
  readonly reads?: number
  /** The contestant `embedded` takes part. */
  readonly withEmbedded?: boolean
  /** Adds a figure for the 99th percentile of the latency. */
  readonly withP99?: boolean
  readonly curve?: string
}

/** Rates, latencies and CPU time, after each contestant has settled. One without such a call is left out. */
export async function measureCalls(contest: Contest, load: CallsOf): Promise<Figure[]> {
  const { ms } = contest.options
  const settlings = await contest.settle(load.what, turnsOf(contest, load, ms / 2, 0))
  const results = [...(await contest.takeTurns(load.what, turnsOf(contest, load, ms, WARM_MS)))]
  return results.flatMap(([who, rounds]) => {
    const { isSettled } = settlings.get(who)!
    const rate = { ...figure(load, who, rounds), isSettled }
    if (!load.withP99) return [rate]
    const p99s = rounds.map(({ latencies }) => latencies[QUANTILES.indexOf(0.99)]!)
    const [id, what] = [`${load.id}-p99`, `${load.what}: p99`]
    return [rate, { id, what, who, unit: 'ms', better: 'lower', rounds: p99s, isSettled }]
  })
}

/** One measurement of `ms` for each contestant, after `warmMs` of the same load. */
export function turnsOf(
  contest: Contest,
  load: CallsOf,
  ms: number,
  warmMs: number,
): Map<Contestant, () => Promise<Load>> {
  const { operation, bytes, inFlight, reads = 0 } = load
  const window = { inFlight, warmMs, ms }
  const turns = new Map<Contestant, () => Promise<Load>>()
  for (const [who, ensemble] of contest.speakers) {
    turns.set(who, async () =>
      contest.generate({
        kind: 'calls',
        hosts: await leaderLast(ensemble),
        operation,
        bytes,
        reads,
        ...window,
        pids: ensemble.pids(),
      }),
    )
  }
  if (reads === 0) {
    const etcd = contest.ensembles.get('etcd')
    if (etcd !== undefined) {
      turns.set('etcd', async () =>
        etcdCalls({ hosts: await leaderLast(etcd), operation, bytes, ...window, pids: etcd.pids() }),
      )
    }
    for (const [who, members] of contest.applications) {
      if (who === 'embedded' && !load.withEmbedded) continue
      const job = { kind: 'calls', operation, bytes, ...window, pids: members.pids() } as const
      turns.set(who, async () => members.embedded(await members.leader(), job))
    }
  }
  return turns
}

function figure({ id, what, inFlight, curve }: CallsOf, who: Contestant, rounds: readonly Load[]): Figure {
  const errors = rounds.reduce((sum, round) => sum + round.errors, 0)
  return {
    id,
    what,
    who,
    unit: '/s',
    better: 'higher',
    rounds: rounds.map(round => round.perSecond),
    serverCpuMs: rounds.map(round => round.serverCpuMs),
    // Inside a member, it is a part of the servers'.
    ...(who === 'embedded' || who === 'start' ? {} : { loadCpuMs: rounds.map(round => round.loadCpuMs) }),
    latencies: mergeDistributions(rounds.map(round => round.latencies)),
    ...(curve === undefined ? {} : { at: { curve, axis: 'calls in flight', x: inFlight } }),
    ...(errors === 0 ? {} : { detail: `${errors} calls failed` }),
  }
}
