/**
 * How much more CPU time a `set` takes with an option. Such a cost is smaller than the noise of a shared machine.
 * - Two ensembles get the same writes at the same time.
 * - Each round has new processes, because two of the same program differ by some percent.
 */
import type { PeerOptions } from '../../lib/index.js'
import type { Contest } from '../contest.js'
import { leaderLast, THREE_VOTERS } from '../ensembles/ensemble.js'
import { startVivarium } from '../ensembles/vivarium.js'
import { removeFolder, temporaryFolder } from '../processes.js'
import type { Figure } from '../question.js'

export interface Extra {
  /** The beginning of the figures' `id`. */
  readonly id: string
  /** Such as `historyKept`. */
  readonly name: string
  readonly off: Partial<PeerOptions>
  readonly on: Partial<PeerOptions>
  /** Writes to each ensemble before a measurement. */
  readonly warmCalls: number
  /** A measurement takes this many times `--seconds`. */
  readonly length: number
}

/** One figure in percent for each number of calls in flight. */
export async function extraCosts(contest: Contest, extra: Extra): Promise<Figure[]> {
  const figures: Figure[] = []
  for (const inFlight of contest.options.inFlight ?? [1, 64]) {
    const what = `more CPU time for a set with ${extra.name}, ${inFlight} in flight`
    const turns = await contest.takeTurns(what, new Map([['vivarium', () => percentMore(contest, extra, inFlight)]]))
    const rounds = turns.get('vivarium')!
    figures.push({ id: `${extra.id}-${inFlight}`, what, who: 'vivarium', unit: '%', better: 'lower', rounds })
  }
  return figures
}

async function percentMore(contest: Contest, extra: Extra, inFlight: number): Promise<number> {
  const [off, on] = await Promise.all([start(extra.off), start(extra.on)])
  try {
    const ensembles = new Map([
      [`vivarium without ${extra.name}`, off.ensemble],
      [`vivarium with ${extra.name}`, on.ensemble],
    ])
    const [offMs, onMs] = await contest.options.elections.during(undefined, ensembles, () =>
      contest.generate<[number, number]>({
        ...{ kind: 'pairedCalls', operation: 'set', bytes: 100, pair: [off.servers, on.servers] },
        ...{ inFlight, warmCalls: extra.warmCalls, ms: extra.length * contest.options.ms },
      }),
    )
    return 100 * (onMs / offMs - 1)
  } finally {
    await Promise.all([off.stop(), on.stop()])
  }
}

async function start(options: Partial<PeerOptions>) {
  const folder = await temporaryFolder()
  const ensemble = await startVivarium(folder, THREE_VOTERS, { options })
  return {
    ensemble,
    servers: { hosts: await leaderLast(ensemble), pids: ensemble.pids() },
    stop: () => ensemble.stop().then(() => removeFolder(folder)),
  }
}
