/**
 * Compares the CPU time of a start and of some operations in two builds. It is steadier than a rate.
 * It also compares the resident memory of a member of `start()`.
 * Both run in turn, each time in new processes, under the same load.
 * A measurement with an election is reported and repeated.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { inColumns } from '../lib/cli/bench/report/numbers.ts'
import { Elections } from './elections.ts'
import { leaderLast, THREE_VOTERS } from './ensembles/ensemble.ts'
import { startVivarium } from './ensembles/vivarium.ts'
import type { Load } from './load/closed-loop.ts'
import type { Job } from './load/generator.ts'
import { bareMiB, memoryMiB, peakMiB } from './machine.ts'
import { OWN_GROUP, owned } from './processes.ts'
import { SPARSE_PER_SECOND } from './questions/application/sparse.ts'
import { locksInAll } from './questions/everyday/measurements.ts'
import { steadyLoad } from './questions/everyday/resident.ts'
import { Service } from './questions/everyday/service.ts'
import { startAboveBare } from './starts.ts'
import { median, ratioInterval } from './statistics.ts'

const PAIRS = 5
/** The sparse write comes before the others, while the servers are new. */
const OPERATIONS = ['start', 'sparse write', 'set', 'get', 'lock', 'MiB at rest', 'MiB at the peak'] as const
const STARTS = 5
const SPARSE = { perSecond: SPARSE_PER_SECOND, count: 50 }
const LOAD = { inFlight: 64, warmMs: 1500, ms: 2500, bytes: 100 }
/** It writes 18 MiB, which is more than a small tree keeps of its log. */
const MEMORY_LOAD = { steps: 300, stepMs: 0 }

export interface CostRatio {
  readonly operation: string
  /** Medians of all servers together, in ms. For memory, of the largest member, in MiB above bare Node.js. */
  readonly before: number
  readonly now: number
  /** The 95 % confidence interval of the ratio. */
  readonly low: number
  readonly high: number
}

/**
 * @param roots the folders that hold the two `dist/`
 * @param scratch a folder for the servers' data
 */
export async function costRatios(
  roots: { readonly before: string; readonly now: string },
  scratch: string,
): Promise<CostRatio[]> {
  const program = join(import.meta.dirname, 'load/generator.js')
  const generator = owned(fork(program, { ...OWN_GROUP, serialization: 'advanced' }))
  const costs = { now: [] as number[][], before: [] as number[][] }
  try {
    for (let pair = 0; pair < PAIRS; pair++)
      for (const which of pair % 2 === 0 ? (['now', 'before'] as const) : (['before', 'now'] as const)) {
        const directory = join(scratch, `${which}-${pair}`)
        await mkdir(directory)
        costs[which].push(await measure(which, join(roots[which], 'dist/benchmarks'), directory, generator))
      }
  } finally {
    generator.kill()
  }
  return OPERATIONS.map((operation, at) => {
    const of = (which: 'before' | 'now') => costs[which].map(each => each[at]!)
    const ratios = of('now').map((cost, pair) => cost / of('before')[pair]!)
    return { operation, before: median(of('before')), now: median(of('now')), ...ratioInterval(ratios) }
  })
}

/** The cost of each of `OPERATIONS`. */
async function measure(which: string, programs: string, directory: string, generator: ChildProcess): Promise<number[]> {
  const starts: number[] = []
  while (starts.length < STARTS) starts.push((await startAboveBare(join(programs, 'programs/first-write.js'))).cpuMs)
  const costs = [median(starts)]
  const program = join(programs, 'ensembles/vivarium-member.js')
  const ensemble = await startVivarium(directory, THREE_VOTERS, { program })
  const elections = new Elections(console.log)
  const [hosts, pids] = [await leaderLast(ensemble), ensemble.pids()]
  const jobs = new Map<string, Job>([
    ['sparse write', { kind: 'pacedWrites', hosts: hosts.slice(0, 1), pids, ...SPARSE }],
    ['set', { kind: 'calls', hosts, pids, operation: 'set', ...LOAD }],
    ['get', { kind: 'calls', hosts, pids, operation: 'get', ...LOAD }],
  ])
  for (const [name, job] of jobs)
    costs.push(
      await elections.repeating(name, new Map([[`vivarium (${which})`, ensemble]]), () => costOf(job, generator)),
    )
  await ensemble.stop()
  const instance = join(programs, 'questions/everyday/instance.js')
  await using service = await Service.start('file-store', [directory], { program: instance })
  const bare = bareMiB().resident
  const largest = (mibOf: (pid: number) => number) => Math.max(...service.pids.map(mibOf)) - bare
  const atRest = largest(pid => memoryMiB(pid).resident)
  const locks = () => locksInAll(service, LOAD.warmMs).then(() => locksInAll(service, LOAD.ms))
  const { cpuMs } = await elections.repeating('lock', new Map([[`start (${which})`, service]]), locks)
  await steadyLoad(service, MEMORY_LOAD)
  return [...costs, cpuMs, atRest, largest(peakMiB)]
}

/** Rejects if calls failed: the CPU time for each of the others would be wrong, or not a number. */
async function costOf(job: Job, generator: ChildProcess): Promise<number> {
  const answered = once(generator, 'message')
  generator.send(job)
  const [answer] = (await answered) as [
    { readonly result: Partial<Load> & Pick<Load, 'serverCpuMs'> } | { readonly error: string },
  ]
  if ('error' in answer) throw new Error(answer.error)
  const { errors = 0, perSecond, serverCpuMs } = answer.result
  if (errors > 0 || perSecond === 0) throw new Error(`${errors} calls failed, and ${perSecond} a second succeeded`)
  return serverCpuMs
}

/** @param heads the headings of the two columns of times */
export function costTable(heads: readonly [string, string], ratios: readonly CostRatio[]): string {
  const rows = ratios.map(({ operation, before, now, low, high }) => [
    operation,
    before.toFixed(4),
    now.toFixed(4),
    `${low.toFixed(2)} – ${high.toFixed(2)}`,
  ])
  return inColumns([['', ...heads, 'ratio, 95 %'], ...rows]).join('\n')
}
