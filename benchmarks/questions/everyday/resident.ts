/** Question: how much resident memory does a service pay for each product, in its instances and in further servers? */
import { setTimeout as pause } from 'node:timers/promises'
import type { ContestOptions } from '../../contest.ts'
import { bareMiB, type Memory, memoryMiB, peaksDuring } from '../../machine.ts'
import type { Figure, FreshQuestion } from '../../question.ts'
import { type ServiceName, variants, withServices } from './everyday.ts'
import type { Service } from './service.ts'

/** V8 collects once some 8 s after a start. */
export const REST_MS = 15_000
/** 150 s, so the empty parents of locks have come and gone twice. */
const LOAD = { steps: 1500, stepMs: 100 }

/** Each figure of memory has a row for both. The suffix ends its id. */
export const KINDS = [
  { kind: 'resident', suffix: '', name: 'memory' },
  { kind: 'anonymous', suffix: '-anonymous', name: 'anonymous memory' },
] as const

/** With `--rows`, the question ends before the load. */
export const REST_ROW = 'rest'

export const resident: FreshQuestion = {
  name: 'rss',
  title: 'How much resident memory does an instance need, at rest and under a steady load?',
  askFresh: options =>
    withServices(
      ['file-store', ...variants(options, 'disks'), 'etcd', 'Redis'],
      options,
      async (services, serverPids) => {
        const figures: Figure[] = []
        const add = (who: ServiceName, id: string, when: string, memoryOf?: (pid: number) => Memory) => {
          const { pids } = services.get(who)!
          figures.push(...memoryFigures({ table: 'resident', id, when, who }, pids, serverPids(who), memoryOf))
        }
        await pause(REST_MS)
        // All at one time, because an idle process gives memory back while the others have their load.
        for (const who of services.keys()) add(who, 'resident-rest', 'at rest')
        if (options.rows !== undefined) return figures
        const measure = async ([who, service]: readonly [ServiceName, Service]): Promise<void> => {
          options.progress(`rss · ${who}`)
          const pids = [...service.pids, ...serverPids(who)]
          const peaks = await peaksDuring(pids, () => steadyLoad(service, loadOf(options)))
          add(who, 'resident-peak', 'peak under load', pid => peaks.get(pid)!)
        }
        // The load of etcd and Redis fits the cores together, which saves the time of one.
        const isPeer = ([who]: readonly [ServiceName, Service]) => who === 'etcd' || who === 'Redis'
        for (const each of services) if (!isPeer(each)) await measure(each)
        await Promise.all([...services].filter(isPeer).map(measure))
        return figures
      },
    ),
}

/** The largest instance beyond an empty Node.js process, and the sum of such instances and of the whole servers. */
export function memoryFigures(
  { table, id, when, who }: { table: string; id: string; when: string; who: ServiceName },
  instancePids: readonly number[],
  serverPids: readonly number[],
  memoryOf: (pid: number) => Memory = memoryMiB,
): Figure[] {
  const bare = bareMiB()
  return KINDS.flatMap(({ kind, suffix, name }) => {
    const row = (rowId: string, what: string, mib: number): Figure => {
      return { id: rowId + suffix, table, what, who, unit: 'MiB', better: 'lower', rounds: [mib] }
    }
    const instances = instancePids.map(pid => memoryOf(pid)[kind] - bare[kind])
    const all = [...instances, ...serverPids.map(pid => memoryOf(pid)[kind])].reduce((sum, mib) => sum + mib)
    return [
      row(id, `${name} of one instance, ${when}`, Math.max(...instances)),
      row(`${id}-all`, `total ${name} of three instances and any separate servers, ${when}`, all),
    ]
  })
}

/** A hundred times `--seconds`, up to the length of `LOAD`. */
export function loadOf({ ms }: ContestOptions): typeof LOAD {
  return { ...LOAD, steps: Math.min(LOAD.steps, Math.ceil((100 * ms) / LOAD.stepMs)) }
}

/** Rejects if a call has failed, because less work may take less memory. */
export async function steadyLoad(service: Service, load: typeof LOAD): Promise<void> {
  const failures = (await service.askAll('steady', load)).flat()
  if (failures.length > 0) throw new Error(`${failures.length} calls have failed, the first with ${failures[0]}`)
}
