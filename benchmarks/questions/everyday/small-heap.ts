/**
 * Question: what do V8's flags for a small heap save and cost? Each round has new processes, and the load of `rss`.
 * No process has a memory limit. The memory is that of the largest instance, beyond an empty Node.js process.
 */
import { type ContestOptions, inTurns } from '../../contest.ts'
import { vivariumProgram } from '../../ensembles/vivarium.ts'
import { bareMiB, cpuMs, type Memory, peaksDuring } from '../../machine.ts'
import { removeFolder, temporaryFolder } from '../../processes.ts'
import type { Figure, FreshQuestion } from '../../question.ts'
import { loadOf, steadyLoad } from './resident.ts'
import { Service } from './service.ts'

const TABLE = 'small-heap'
const FLAGS = { flags: ['--max-semi-space-size=8', '--max-old-space-size=256'], 'no-flags': [] } as const
const ROWS = [
  { key: 'resident', what: 'memory of one instance, peak under load', unit: 'MiB' },
  { key: 'anonymous', what: 'anonymous memory of one instance, peak under load', unit: 'MiB' },
  { key: 'cpuMs', what: 'CPU time of three instances, in a second of that load', unit: 'ms' },
] as const

type Name = keyof typeof FLAGS

export const smallHeap: FreshQuestion = {
  name: TABLE,
  title: 'How much memory do the flags for a small heap save, and what CPU time do they cost?',
  async askFresh(options) {
    options.lineUp?.programs.add(vivariumProgram())
    const turns = (Object.keys(FLAGS) as Name[]).map(
      who => [who, (step: string) => measure(who, step, options)] as const,
    )
    const results = [...(await inTurns(options, TABLE, new Map(turns)))]
    return ROWS.flatMap(({ key, what, unit }) =>
      results.map(([who, rounds]): Figure => {
        const values = rounds.map(round => round[key])
        return { id: `${TABLE}-${key}`, table: TABLE, what, who, unit, better: 'lower', rounds: values }
      }),
    )
  },
}

async function measure(who: Name, step: string, options: ContestOptions): Promise<Memory & { cpuMs: number }> {
  const folder = await temporaryFolder()
  try {
    await using service = await Service.start('file-store', [folder], { flags: FLAGS[who] })
    const [bare, load, cpuBefore] = [bareMiB(), loadOf(options), cpuMs(service.pids)]
    const work = () => options.elections.during(step, new Map([[who, service]]), () => steadyLoad(service, load))
    const peaks = [...(await peaksDuring(service.pids, work)).values()]
    const largest = (kind: keyof Memory) => Math.max(...peaks.map(peak => peak[kind])) - bare[kind]
    // Of the planned time, so that an instance which falls behind does not seem to need less.
    const seconds = (load.steps * load.stepMs) / 1000
    const cpu = (cpuMs(service.pids) - cpuBefore) / seconds
    return { resident: largest('resident'), anonymous: largest('anonymous'), cpuMs: cpu }
  } finally {
    await removeFolder(folder)
  }
}
