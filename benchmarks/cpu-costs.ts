/**
 * Compares the CPU time per operation of two kinds of servers. On a shared machine it is steadier than a rate.
 * Both run in turn, each time in new processes, under the same load.
 * A measurement with an election is reported and repeated.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Elections } from './elections.js'
import type { Ensemble } from './ensembles/ensemble.js'
import type { Load } from './load/closed-loop.js'
import type { Job } from './load/generator.js'
import { OWN_GROUP, owned } from './processes.js'
import { aligned } from './report/table.js'
import { median, ratioInterval } from './statistics.js'

const PAIRS = 5
const OPERATIONS = ['set', 'get'] as const
const LOAD = { inFlight: 64, warmMs: 1500, ms: 2500, bytes: 100 }

export type StartEnsemble = (directory: string) => Promise<Ensemble>

export interface CostRatio {
  readonly operation: string
  /** Medians of all servers together, in ms. */
  readonly before: number
  readonly now: number
  /** The 95 % confidence interval of the ratio. */
  readonly low: number
  readonly high: number
}

/** @param scratch a folder for the servers' data */
export async function costRatios(
  starts: { readonly before: StartEnsemble; readonly now: StartEnsemble },
  scratch: string,
): Promise<CostRatio[]> {
  const program = fileURLToPath(new URL('./load/generator.js', import.meta.url))
  const generator = owned(fork(program, { ...OWN_GROUP, serialization: 'advanced' }))
  const costs = { now: [] as number[][], before: [] as number[][] }
  try {
    for (let pair = 0; pair < PAIRS; pair++)
      for (const which of pair % 2 === 0 ? (['now', 'before'] as const) : (['before', 'now'] as const)) {
        const directory = join(scratch, `${which}-${pair}`)
        await mkdir(directory)
        costs[which].push(await measure(which, await starts[which](directory), generator))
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

/** CPU time of all servers for one operation in ms, for each of `OPERATIONS`. */
async function measure(which: string, ensemble: Ensemble, generator: ChildProcess): Promise<number[]> {
  const elections = new Elections(console.log)
  const costs: number[] = []
  for (const operation of OPERATIONS) {
    const job: Job = { kind: 'calls', hosts: ensemble.hosts, pids: ensemble.pids(), operation, ...LOAD }
    costs.push(
      await elections.repeating(operation, new Map([[`vivarium (${which})`, ensemble]]), () => costOf(job, generator)),
    )
  }
  await ensemble.stop()
  return costs
}

/** Rejects if calls failed: the CPU time for each of the others would be wrong, or not a number. */
async function costOf(job: Job, generator: ChildProcess): Promise<number> {
  const answered = once(generator, 'message')
  generator.send(job)
  const [answer] = (await answered) as [{ readonly result: Load } | { readonly error: string }]
  if ('error' in answer) throw new Error(answer.error)
  const { errors, perSecond, serverCpuMs } = answer.result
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
  return aligned([['', ...heads, 'ratio, 95 %'], ...rows])
}
