/** Question: how much resident memory does a service pay for each product, in its instances and in further servers? */
import { setTimeout as pause } from 'node:timers/promises'
import { bareMiB, residentMiB } from '../../machine.js'
import type { Figure, FreshQuestion } from '../../question.js'
import { type ServiceName, withServices } from './everyday.js'
import type { Service } from './service.js'

/** V8 collects once some 8 s after a start. */
export const REST_MS = 15_000
/** 150 s, so the empty parents of locks have come and gone twice. */
const LOAD = { steps: 1500, stepMs: 100 }

/** With `--rows`, the question ends before the load. */
export const REST_ROW = 'rest'

export const resident: FreshQuestion = {
  name: 'rss',
  title: 'How much resident memory does an instance need, at rest and under a steady load?',
  byDefault: true,
  askFresh: options =>
    withServices(['in-memory', 'on-disks', 'etcd', 'Redis'], options, async (services, serverPids) => {
      const bare = bareMiB()
      const figures: Figure[] = []
      await pause(REST_MS)
      const measure = async ([who, service]: readonly [ServiceName, Service]): Promise<void> => {
        const read = (id: string, when: string, field: 'now' | 'peak'): void => {
          const common = { table: 'resident', who, unit: 'MiB', better: 'lower' } as const
          const instances = service.pids.map(pid => residentMiB(pid)[field] - bare)
          const servers = serverPids(who).map(pid => residentMiB(pid)[field])
          const all = [...instances, ...servers].reduce((sum, mib) => sum + mib)
          figures.push(
            { ...common, id, what: `memory of one instance, ${when}`, rounds: [Math.max(...instances)] },
            {
              ...common,
              id: `${id}-all`,
              what: `total memory of three instances and any separate servers, ${when}`,
              rounds: [all],
            },
          )
        }
        options.progress(`rss · ${who}`)
        read('resident-rest', 'at rest', 'now')
        if (options.rows !== undefined) return
        await steadyLoad(service, LOAD)
        read('resident-peak', 'peak under load', 'peak')
      }
      // The load of etcd and Redis fits the cores together, which saves the time of one.
      const isPeer = ([who]: readonly [ServiceName, Service]) => who === 'etcd' || who === 'Redis'
      for (const each of services) if (!isPeer(each)) await measure(each)
      await Promise.all([...services].filter(isPeer).map(measure))
      return figures
    }),
}

/** Rejects if a call has failed, because less work may take less memory. */
export async function steadyLoad(service: Service, load: typeof LOAD): Promise<void> {
  const failures = (await service.askAll('steady', load)).flat()
  if (failures.length > 0) throw new Error(`${failures.length} calls have failed, the first with ${failures[0]}`)
}
