/**
 * Question: what does a linearizable read cost, alone and beside many others?
 * The reads are made inside a follower, which needs a round trip to its leader.
 */
import type { Load } from '../../load/closed-loop.js'
import type { Figure, Question } from '../../question.js'
import { mergeDistributions } from '../../statistics.js'
import { WARM_MS } from '../calls.js'
import { anyFollower } from '../ensemble/followers.js'

export const freshReads: Question = {
  name: 'fresh-reads',
  title: 'How many linearizable reads a second?',
  onlyFull: true,
  async ask(contest) {
    const { vivarium } = contest
    const figures: Figure[] = []
    for (const inFlight of [1, 64, 512]) {
      const what = `get of 100 bytes with \`fresh\`, ${inFlight} in flight`
      const window = { inFlight, warmMs: WARM_MS, ms: contest.options.ms, pids: vivarium.pids() }
      const turn = async (): Promise<Load> =>
        vivarium.embedded(await anyFollower(vivarium), { kind: 'calls', operation: 'fresh get', bytes: 100, ...window })
      const rounds = (await contest.takeTurns(what, new Map([['embedded', turn]]))).get('embedded')!
      figures.push({
        id: `fresh-get-${inFlight}`,
        what,
        who: 'embedded',
        unit: '/s',
        better: 'higher',
        rounds: rounds.map(round => round.perSecond),
        serverCpuMs: rounds.map(round => round.serverCpuMs),
        latencies: mergeDistributions(rounds.map(round => round.latencies)),
      })
    }
    return figures
  },
}
