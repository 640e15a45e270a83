/**
 * Question: what does a write now and then cost on servers that have just started, and what does doing nothing cost?
 * Each round has new servers. The contestants write in turn, through a follower. Then all rest at the same time.
 * - The CPU time of a write includes the time between two writes.
 * - The minimal ensemble shows what any ensemble in Node.js costs here, so the ratios of the writes are to it.
 * - The writes of `start` come from the application of a follower.
 */
import { setTimeout } from 'node:timers/promises'
import { Contest, type ContestOptions } from '../../contest.ts'
import type { Contestant } from '../../contestants.ts'
import { leaderLast } from '../../ensembles/ensemble.ts'
import { type MinimalEnsemble, startMinimal } from '../../ensembles/minimal.ts'
import { etcdPacedWrites } from '../../load/etcd-calls.ts'
import type { Pace } from '../../load/open-loop.ts'
import type { PacedLoad } from '../../load/paced-writes.ts'
import { threadClock } from '../../machine.ts'
import type { Figure, FreshQuestion } from '../../question.ts'
import { median } from '../../statistics.ts'

export const SPARSE_PER_SECOND = 1000 / 60
/** The writes and the rest each take this many times `--seconds`. */
const LENGTH = 4
/** For what the servers do after their last write. */
const BEFORE_REST_MS = 2000
const ROWS = [
  { id: 'sparse', key: 'medianMs', what: 'a write every 60 ms: median' },
  { id: 'sparse-cpu', key: 'cpuMs', what: 'a write every 60 ms: CPU of all three' },
  { id: 'sparse-rest', key: 'restMs', what: 'CPU of a server in a second at rest' },
] as const

/** The minimal ensemble has no figure at rest, since it sends no heartbeats. */
type Round = Map<Contestant, Record<(typeof ROWS)[number]['key'], number | undefined>>

export const sparse: FreshQuestion = {
  name: 'sparse',
  title: 'What does a write now and then cost on new servers, and what does doing nothing cost?',
  async askFresh(options) {
    const rounds: Round[] = []
    while (rounds.length < options.rounds) rounds.push(await measure(options, rounds.length))
    return ROWS.flatMap(({ id, key, what }) =>
      [...rounds[0]!.keys()].flatMap((who): Figure[] => {
        const values = rounds.flatMap(round => round.get(who)![key] ?? [])
        return values.length === 0 ? [] : [{ id, what, who, unit: 'ms', better: 'lower', rounds: values }]
      }),
    )
  },
}

async function measure(options: ContestOptions, round: number): Promise<Round> {
  options.progress('starting new servers')
  await using contest = await Contest.open({ ...options, withStart: true })
  await using minimal = await startMinimal()
  const ms = LENGTH * options.ms
  const pace = { perSecond: SPARSE_PER_SECOND, count: Math.ceil((ms * SPARSE_PER_SECOND) / 1000) }
  const writers = [...writersOf(contest, minimal, pace)]
  const loads = new Map<Contestant, PacedLoad>()
  for (const [who, write] of round % 2 === 0 ? writers : writers.reverse()) {
    const step = `a write every 60 ms · ${who} · round ${round + 1} of ${options.rounds}`
    options.progress(step)
    await contest.quiet()
    loads.set(who, await options.elections.during(step, contest.running, write))
  }
  options.progress('at rest')
  await setTimeout(BEFORE_REST_MS)
  const clocks = [...contest.running].map(([who, servers]) => ({
    who,
    count: servers.pids().length,
    cpuMs: threadClock(servers.pids()),
  }))
  await setTimeout(ms)
  const rests = new Map(clocks.map(({ who, count, cpuMs }) => [who, (1000 * cpuMs()) / ms / count]))
  return new Map(
    [...loads].map(([who, { latencies, serverCpuMs }]) => [
      who,
      { medianMs: median(latencies), cpuMs: serverCpuMs, restMs: rests.get(who) },
    ]),
  )
}

/** Each writes through a follower. */
function writersOf(contest: Contest, minimal: MinimalEnsemble, pace: Pace): Map<Contestant, () => Promise<PacedLoad>> {
  const writers = new Map<Contestant, () => Promise<PacedLoad>>()
  for (const [who, ensemble] of contest.ensembles) {
    writers.set(who, async () => {
      const job = { ...pace, hosts: (await leaderLast(ensemble)).slice(0, 1), pids: ensemble.pids() }
      return who === 'etcd' ? etcdPacedWrites(job) : contest.generate({ kind: 'pacedWrites', ...job })
    })
  }
  const start = contest.applications.get('start')!
  writers.set('start', async () => {
    const follower = (await start.leader()) === 0 ? 1 : 0
    return start.embedded(follower, { kind: 'paced writes', ...pace, pids: start.pids() })
  })
  const { host, pids } = minimal
  return writers.set('minimal', () => contest.generate({ kind: 'pacedWrites', ...pace, hosts: [host], pids }))
}
