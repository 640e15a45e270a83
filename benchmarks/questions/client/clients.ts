/**
 * Question: how does `connect()` compare with the two ZooKeeper clients on npm, in calls a second and in CPU time?
 * Each has one session with the leader of the same ensemble: Apache ZooKeeper's, or vivarium's if that is absent.
 */
import { type Row, rows } from '../../clients/rows.ts'
import type { Contestant } from '../../contestants.ts'
import type { Library } from '../../load/client-calls.ts'
import type { Load } from '../../load/closed-loop.ts'
import { type NpmClient, whyAbsent } from '../../npm-clients.ts'
import type { Figure, Question } from '../../question.ts'
import { mergeDistributions } from '../../statistics.ts'
import { WARM_MS } from '../calls.ts'

const rivals: readonly (readonly [Library, NpmClient])[] = [
  ['node-zookeeper-client', 'node-zookeeper-client'],
  ['zookeeper-native', 'zookeeper'],
]

export const clients: Question = {
  name: 'clients',
  title: 'How does connect() compare with the ZooKeeper clients on npm?',
  absent: () => rivals.flatMap(([, name]) => whyAbsent(name) ?? []),
  async ask(contest) {
    const ensemble = contest.ensembles.get('ZooKeeper') ?? contest.vivarium
    const installed = rivals.filter(([, name]) => whyAbsent(name) === undefined).map(([library]) => library)
    const figures = new Map<Row, Figure[]>()
    const asked = rows.filter(({ inFlight }) => contest.options.inFlight?.includes(inFlight) ?? true)
    // Few calls come last: by themselves they would take minutes to get the code of clients and servers compiled.
    for (const row of [...asked].sort((a, b) => b.inFlight - a.inFlight)) {
      // The native one has no multi.
      const libraries = (['connect', ...installed] as const).filter(
        library => library !== 'zookeeper-native' || row.operation !== 'multi',
      )
      const { ms, rounds: count, progress } = contest.options
      const job = { kind: 'clientCalls', ...row, libraries, ms, pids: ensemble.pids() } as const
      const rounds: Load[][] = []
      for (let round = 1; round <= count; round++) {
        progress(`${row.what} · round ${round} of ${count}`)
        const host = ensemble.hosts[await ensemble.leader()]!
        rounds.push(await contest.generate({ ...job, host, warmMs: round === 1 ? firstWarmMs(row) : WARM_MS / 2 }))
      }
      const loadsOf = (at: number) => rounds.map(loads => loads[at]!)
      figures.set(
        row,
        libraries.flatMap((who, at) => figuresOf(row, who, loadsOf(at), ensemble.program)),
      )
    }
    return asked.flatMap(row => figures.get(row)!)
  },
}

/** Long values mean few calls a second, so their code takes longer to be compiled. */
function firstWarmMs({ bytes }: Row): number {
  return (bytes > 100 ? 12 : 2) * WARM_MS
}

function figuresOf({ what, rateId, cpuId }: Row, who: Contestant, loads: readonly Load[], server: string): Figure[] {
  const errors = loads.reduce((sum, load) => sum + load.errors, 0)
  if (errors > 0) throw new Error(`${what}: ${errors} calls of ${who} failed`)
  const rates = loads.map(load => load.perSecond)
  const costs = loads.map(load => load.loadCpuMs * 1000)
  const latencies = mergeDistributions(loads.map(load => load.latencies))
  return [
    { id: rateId, what, who, unit: '/s', better: 'higher', rounds: rates, latencies, detail: `served by ${server}` },
    { id: cpuId, what: `${what}, CPU of the client`, who, unit: 'µs', better: 'lower', rounds: costs },
  ]
}
