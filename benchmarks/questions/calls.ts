/** One load of reads and writes, given to all contestants in turn. The questions on calls are made of it. */
import type { Contest } from '../contest.js'
import { leaderLast } from '../ensembles/ensemble.js'
import type { Calls } from '../load/calls.js'
import type { Load } from '../load/closed-loop.js'
import { etcdCalls } from '../load/etcd-calls.js'
import type { Contestant, Figure } from '../question.js'
import { mergeDistributions } from '../statistics.js'

export const WARM_MS = 500
/** Enough load that the JIT compilers of the servers have little left to do. */
const FIRST_LOAD_MS = 4000

export interface CallsOf {
  readonly id: string
  readonly what: string
  readonly operation: Calls['operation']
  readonly bytes: number
  readonly inFlight: number
  readonly reads?: number
  readonly connections?: number
  readonly curve?: string
  /** The position on the curve. @default the calls in flight */
  readonly place?: { readonly axis: string; readonly x: number }
  /** Znodes of ../load/fill.ts, over which the calls are spread. Only for contestants that have them. */
  readonly filled?: number
}

/** Rates, latencies and CPU time. A contestant without such a call is left out. */
export async function measureCalls(contest: Contest, load: CallsOf): Promise<Figure[]> {
  const turns = turnsOf(contest, load, contest.options.ms)
  return [...(await contest.takeTurns(load.what, turns))].map(([who, rounds]) => figure(load, who, rounds))
}

/**
 * Warms up each contestant before the first measurement. Until the JIT compiler has run, a write of vivarium takes
 * three times as long.
 */
export async function warmUp(contest: Contest): Promise<void> {
  const load = { id: 'warm-up', what: 'warming up', operation: 'set', bytes: 100, inFlight: 64 } as const
  for (const [who, turn] of turnsOf(contest, load, FIRST_LOAD_MS)) {
    contest.options.progress(`${load.what} · ${who}`)
    await turn()
  }
}

function turnsOf(contest: Contest, load: CallsOf, ms: number): Map<Contestant, () => Promise<Load>> {
  const { operation, bytes, inFlight, reads = 0, connections, filled } = load
  const window = { inFlight, warmMs: WARM_MS, ms }
  const turns = new Map<Contestant, () => Promise<Load>>()
  for (const [who, ensemble] of contest.speakers) {
    turns.set(who, async () =>
      contest.generate({
        kind: 'calls',
        hosts: await leaderLast(ensemble),
        operation,
        bytes,
        reads,
        ...(connections === undefined ? {} : { connections }),
        ...(filled === undefined ? {} : { filled }),
        ...window,
        pids: ensemble.pids(),
      }),
    )
  }
  if (reads === 0 && filled === undefined && (operation === 'set' || operation === 'get')) {
    const { etcd, vivarium } = contest
    if (etcd !== undefined) {
      turns.set('etcd', async () =>
        etcdCalls({ hosts: await leaderLast(etcd), operation, bytes, ...window, pids: etcd.pids() }),
      )
    }
    turns.set('embedded', async () =>
      vivarium.embedded(await vivarium.leader(), { kind: 'calls', operation, bytes, ...window, pids: vivarium.pids() }),
    )
  }
  return turns
}

function figure({ id, what, inFlight, curve, place }: CallsOf, who: Contestant, rounds: readonly Load[]): Figure {
  const errors = rounds.reduce((sum, round) => sum + round.errors, 0)
  return {
    id,
    what,
    who,
    unit: '/s',
    better: 'higher',
    rounds: rounds.map(round => round.perSecond),
    serverCpuMs: rounds.map(round => round.serverCpuMs),
    // Embedded, it is a part of the servers'.
    ...(who === 'embedded' ? {} : { loadCpuMs: rounds.map(round => round.loadCpuMs) }),
    latencies: mergeDistributions(rounds.map(round => round.latencies)),
    ...(curve === undefined ? {} : { at: { curve, ...(place ?? { axis: 'calls in flight', x: inFlight }) } }),
    ...(errors === 0 ? {} : { remark: `${errors} calls failed` }),
  }
}
