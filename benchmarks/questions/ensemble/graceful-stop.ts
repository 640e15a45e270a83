/**
 * Question: how long does an ensemble take no write when its leader stops gracefully?
 * A load on the other servers goes on meanwhile. The figure is its longest pause, from the request on.
 */
import type { Contest } from '../../contest.js'
import type { Ensemble } from '../../ensembles/ensemble.js'
import type { Contestant, Figure, Question } from '../../question.js'
import { longestPause, perSecondAround } from '../around.js'

const BEFORE_MS = 1000
/** ZooKeeper takes seconds. */
const AFTER_MS = 8000
const SHOWN = { beforeMs: 500, afterMs: 4000, stepMs: 50 }

export const gracefulStop: Question = {
  name: 'graceful-stop',
  title: 'How long does an ensemble take no write when its leader stops gracefully?',
  onlyFull: true,
  async ask(contest) {
    const what = 'longest pause of the writes when the leader stops gracefully'
    const turns = new Map<Contestant, () => Promise<Stop>>()
    for (const [who, ensemble] of contest.speakers)
      turns.set(who, () => contest.options.elections.caused(who, ensemble, () => stopLeader(contest, ensemble)))
    return [...(await contest.takeTurns(what, turns))].map(
      ([who, rounds]): Figure => ({
        id: 'graceful-stop',
        what,
        who,
        unit: 'ms',
        better: 'lower',
        rounds: rounds.map(({ at, writes }) => longestPause(writes, at, at + AFTER_MS)),
        timeline: {
          unit: 'writes a second',
          points: perSecondAround(rounds.at(-1)!.writes, rounds.at(-1)!.at, SHOWN),
        },
      }),
    )
  },
}

interface Stop {
  /** When the stop was requested, in ms of the monotonic clock. */
  readonly at: number
  /** The times of the acknowledgements. */
  readonly writes: readonly number[]
}

async function stopLeader(contest: Contest, ensemble: Ensemble): Promise<Stop> {
  const leader = await ensemble.leader()
  const hosts = ensemble.hosts.filter((_, server) => server !== leader)
  const writing = contest.generate<readonly number[]>({ kind: 'steadyWrites', hosts, ms: BEFORE_MS + AFTER_MS })
  await new Promise(resolve => setTimeout(resolve, BEFORE_MS))
  const at = await ensemble.end(leader)
  const writes = await writing
  await ensemble.restart(leader)
  return { at, writes }
}
