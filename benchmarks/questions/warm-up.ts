/**
 * The first load of new servers, until they have settled. Its beginning gives the cold figures.
 * Until the JIT compiler has run, a write takes vivarium and ZooKeeper several times as long.
 */
import type { Contest } from '../contest.ts'
import type { Contestant } from '../contestants.ts'
import type { Figure } from '../question.ts'
import { type Settling, spansOf } from '../settling.ts'
import { turnsOf } from './calls.ts'

const LOAD = { id: 'warm-up', what: 'warming up', operation: 'set', bytes: 100, inFlight: 512 } as const
const SPAN = 4
const COLD_SAMPLES = 2

export async function warmUp(contest: Contest): Promise<Figure[]> {
  const { ms, settleMs } = contest.options
  const load = { ...LOAD, withEmbedded: contest.running.has('embedded') }
  const settlings = await contest.settle(LOAD.what, turnsOf(contest, load, (2 * ms) / 3, 0), {
    span: SPAN,
    msMax: settleMs,
  })
  return [...settlings].flatMap(([who, settling]) => figuresOf(who, settling))
}

function figuresOf(who: Contestant, { samples, isSettled }: Settling): Figure[] {
  const cold = samples.slice(0, COLD_SAMPLES)
  const rates = cold.reduce((sum, { perSecond }) => sum + perSecond, 0)
  // Weighted by the operations. A sample without any has no CPU time for one.
  const coldCpuMs =
    cold.reduce((sum, { perSecond, serverCpuMs }) => sum + (perSecond && perSecond * serverCpuMs), 0) / rates
  const { before, last, compiling } = spansOf(samples, SPAN)
  const row = (id: string, what: string, unit: Figure['unit'], value: number): Figure => {
    return { id, what, who, unit, rounds: [value] }
  }
  const points = samples.map(({ ms, serverCpuMs }) => [ms, serverCpuMs] as const)
  return [
    { ...row('cold', 'cold: writes of 100 B, 512 in flight', '/s', rates / cold.length), better: 'higher' },
    { ...row('cold-cpu', 'cold: CPU time of a set', 'ms', coldCpuMs), better: 'lower' },
    row('warm-up-before', 'the four samples before the last', 'ms', before),
    row('warm-up-last', 'the last four samples', 'ms', last),
    row('warm-up-compiling', "the JVM's compilers in those", '%', 100 * compiling),
    {
      ...row('warm-up-time', 'load until settled', 's', samples.at(-1)!.ms / 1000),
      isSettled,
      timeline: { unit: 'ms of CPU for a set', points },
    },
  ]
}
