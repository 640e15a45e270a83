/**
 * Question: what does a write now and then cost on servers that have just started, and what does doing nothing cost?
 * Each round has new servers. The contestants write in turn, through a follower. Then all rest at the same time.
 */
import { setTimeout } from 'node:timers/promises'
import { Contest, type ContestOptions } from '../../contest.js'
import type { Contestant } from '../../contestants.js'
import { leaderLast } from '../../ensembles/ensemble.js'
import { etcdPacedWrites } from '../../load/etcd-calls.js'
import type { PacedLoad } from '../../load/paced-writes.js'
import { threadClock } from '../../machine.js'
import type { Figure, FreshQuestion } from '../../question.js'
import { median } from '../../statistics.js'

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

type Round = Map<Contestant, Record<(typeof ROWS)[number]['key'], number>>

export const sparse: FreshQuestion = {
  name: 'sparse',
  title: 'What does a write now and then cost on new servers, and what does doing nothing cost?',
  async askFresh(options) {
    const rounds: Round[] = []
    while (rounds.length < options.rounds) rounds.push(await measure(options, rounds.length))
    return ROWS.flatMap(({ id, key, what }) =>
      [...rounds[0]!.keys()].map((who): Figure => {
        return { id, what, who, unit: 'ms', better: 'lower', rounds: rounds.map(round => round.get(who)![key]) }
      }),
    )
  },
}

async function measure(options: ContestOptions, round: number): Promise<Round> {
  options.progress('starting new servers')
  await using contest = await Contest.open(options)
  const ms = LENGTH * options.ms
  const pace = { perSecond: SPARSE_PER_SECOND, count: Math.ceil((ms * SPARSE_PER_SECOND) / 1000) }
  const order = round % 2 === 0 ? [...contest.ensembles] : [...contest.ensembles].reverse()
  const loads = new Map<Contestant, PacedLoad>()
  for (const [who, ensemble] of order) {
    const step = `a write every 60 ms · ${who} · round ${round + 1} of ${options.rounds}`
    options.progress(step)
    await contest.quiet()
    const job = { ...pace, hosts: (await leaderLast(ensemble)).slice(0, 1), pids: ensemble.pids() }
    const write = (): Promise<PacedLoad> =>
      who === 'etcd' ? etcdPacedWrites(job) : contest.generate({ kind: 'pacedWrites', ...job })
    loads.set(who, await options.elections.during(step, contest.ensembles, write))
  }
  options.progress('at rest')
  await setTimeout(BEFORE_REST_MS)
  const clocks = order.map(([who, ensemble]) => ({
    who,
    servers: ensemble.hosts.length,
    cpuMs: threadClock(ensemble.pids()),
  }))
  await setTimeout(ms)
  return new Map(
    clocks.map(({ who, servers, cpuMs }) => {
      const { latencies, serverCpuMs } = loads.get(who)!
      return [who, { medianMs: median(latencies), cpuMs: serverCpuMs, restMs: (1000 * cpuMs()) / ms / servers }]
    }),
  )
}
