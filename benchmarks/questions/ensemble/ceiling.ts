/**
 * Question: how much of what the machine allows does vivarium reach?
 * The ceiling is a bare loop of LevelDB puts and TCP frames between three processes, with one sync a group of writes.
 */
import { startBareLoop } from '../../ensembles/bare-loop.js'
import type { Load } from '../../load/closed-loop.js'
import type { Contestant, Figure, Question } from '../../question.js'
import { readable } from '../../report/table.js'
import { median } from '../../statistics.js'
import { WARM_MS } from '../calls.js'

const BYTES = 100
const IN_FLIGHT = 512

export const ceiling: Question = {
  name: 'ceiling',
  title: 'How much of what the machine allows does vivarium reach?',
  onlyFull: true,
  async ask(contest) {
    const { vivarium, options } = contest
    const what = `set of ${BYTES} bytes, ${IN_FLIGHT} in flight, as a share of a bare loop`
    const window = { inFlight: IN_FLIGHT, warmMs: WARM_MS, ms: options.ms }
    const load = { kind: 'calls', operation: 'set', bytes: BYTES, ...window, pids: vivarium.pids() } as const
    const bare = await startBareLoop()
    const shares = new Map<Contestant, () => Promise<Share>>([
      [
        'vivarium',
        async () => share(await bare.run(window), await contest.generate({ ...load, hosts: vivarium.hosts })),
      ],
      ['embedded', async () => share(await bare.run(window), await vivarium.embedded(await vivarium.leader(), load))],
    ])
    try {
      return [...(await contest.takeTurns(what, shares))].map(([who, rounds]) => figure(what, who, rounds))
    } finally {
      await bare.stop()
    }
  },
}

interface Share {
  readonly bare: Load
  readonly own: Load
}

const share = (bare: Load, own: Load): Share => ({ bare, own })

function figure(what: string, who: Contestant, rounds: readonly Share[]): Figure {
  const middle = (of: (round: Share) => number) => readable(median(rounds.map(of)))
  return {
    id: 'ceiling',
    what,
    who,
    unit: '%',
    better: 'higher',
    rounds: rounds.map(({ bare, own }) => (100 * own.perSecond) / bare.perSecond),
    serverCpuMs: rounds.map(({ own }) => own.serverCpuMs),
    remark: `the bare loop: ${middle(({ bare }) => bare.perSecond)}/s, ${middle(({ bare }) => bare.serverCpuMs)} ms of CPU each`,
  }
}
