/**
 * Question: what does it cost writes that each member counts and times them (`metrics`)?
 * That cost is smaller than the noise of a shared machine.
 * - Two ensembles get the same writes at the same time.
 * - Each round has new processes, because two of the same program differ by some percent.
 */
import type { Contest } from '../contest.ts'
import { leaderLast, THREE_VOTERS } from '../ensembles/ensemble.ts'
import { startVivarium } from '../ensembles/vivarium.ts'
import { removeFolder, temporaryFolder } from '../processes.ts'
import type { Figure, Question } from '../question.ts'

/** Until the code of a write is compiled. */
const WARM_CALLS = 80_000
/** A measurement takes this many times `--seconds`. */
const LENGTH = 8

export const counting: Question = {
  name: 'counting',
  title: 'What do metrics cost a write to three processes?',
  async ask(contest) {
    const figures: Figure[] = []
    for (const inFlight of contest.options.inFlight ?? [1, 64]) {
      const what = `more CPU time for a set with metrics, ${inFlight} in flight`
      const turns = await contest.takeTurns(what, new Map([['vivarium', () => percentMore(contest, inFlight)]]))
      const rounds = turns.get('vivarium')!
      figures.push({ id: `counting-${inFlight}`, what, who: 'vivarium', unit: '%', better: 'lower', rounds })
    }
    return figures
  },
}

async function percentMore(contest: Contest, inFlight: number): Promise<number> {
  const [off, on] = await Promise.all([start(false), start(true)])
  try {
    const ensembles = new Map([
      ['vivarium without metrics', off.ensemble],
      ['vivarium with metrics', on.ensemble],
    ])
    const [offMs, onMs] = await contest.options.elections.during(undefined, ensembles, () =>
      contest.generate<[number, number]>({
        ...{ kind: 'pairedCalls', operation: 'set', bytes: 100, pair: [off.servers, on.servers] },
        ...{ inFlight, warmCalls: WARM_CALLS, ms: LENGTH * contest.options.ms },
      }),
    )
    return 100 * (onMs / offMs - 1)
  } finally {
    await Promise.all([off.stop(), on.stop()])
  }
}

async function start(metrics: boolean) {
  const folder = await temporaryFolder()
  const ensemble = await startVivarium(folder, THREE_VOTERS, { options: { metrics }, isServer: true })
  return {
    ensemble,
    servers: { hosts: await leaderLast(ensemble), pids: ensemble.pids() },
    stop: () => ensemble.stop().then(() => removeFolder(folder)),
  }
}
