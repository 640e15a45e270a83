/**
 * One warm-up for all products of a question. They take turns, so each gets the same time, and none cools down.
 * - V8 needs as long as the JVM to reach its speed, and a noisy rate looks steady long before. So it has a least time.
 * - vivarium deletes the empty parent of a lock up to 90 s later, which would slow down the turns of all products. So
 *   only the first part takes new locks, and a question measures its row of new locks after the other speeds.
 */
import { type ContestOptions, inTurns, JVM_COMPILERS } from '../../contest.ts'
import type { Contestant } from '../../contestants.ts'
import { threadClock } from '../../machine.ts'
import type { Figure } from '../../question.ts'
import { type Sample, settleInTurns } from '../../settling.ts'
import { measure } from './everyday.ts'
import { callsInAll, type Measurement } from './measurements.ts'
import type { Service } from './service.ts'

type Services = ReadonlyMap<Contestant, Service>

/** Takes the measurements in their order, of all services or of those that are given. */
export type MeasureWarm = (all: readonly Measurement[], only?: Services) => Promise<Figure[]>

export async function warmServices(table: string, services: Services, options: ContestOptions): Promise<MeasureWarm> {
  const { ms, settleMs, progress, elections } = options
  const turns = (rounds: number, takesNewLocks: boolean) => {
    const turnOf = (service: Service) => (step: string) =>
      elections.during(step, services, () => sample(service, ms, takesNewLocks))
    return inTurns({ progress, rounds }, 'warm-up', new Map([...services].map(([who, each]) => [who, turnOf(each)])))
  }
  await turns(Math.ceil(settleMs / 4 / ms), true)
  const settled = await settleInTurns(() => turns(1, false), { span: 4, msMin: settleMs, msMax: 2 * settleMs })
  return async (all, only = services) => {
    const figures: Figure[] = []
    for (const { warmSpan: _, ...each } of all) figures.push(...(await measure(table, each, only, options)))
    return figures.map(figure => (settled.has(figure.who) ? figure : { ...figure, isSettled: false }))
  }
}

/** Single calls take other paths through the code than calls in flight, so a sample has both. */
async function sample(service: Service, ms: number, takesNewLocks: boolean): Promise<Sample> {
  const pids = [...service.pids, ...(service.servers?.pids() ?? [])]
  const [all, compilers] = [threadClock(pids), threadClock(pids, JVM_COMPILERS)]
  await service.askFollower('writes', { ms: ms / 10 })
  await service.askFollower('locks', { ms: ms / 10 }, takesNewLocks ? undefined : 'warm-up')
  await callsInAll(service, 'reads', ms / 10)
  if (takesNewLocks) await callsInAll(service, 'locks', 0.4 * ms)
  const writing = threadClock(pids)
  const { perSecond, calls } = await callsInAll(service, 'writes', (takesNewLocks ? 0.3 : 0.7) * ms)
  return { perSecond, serverCpuMs: writing() / calls, compiling: compilers() / all() }
}
