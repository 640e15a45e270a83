/**
 * Question: how soon does a restarted server take writes?
 * From the start of its process to the first write that it acknowledges. It has missed nothing.
 * All have the same tree, whichever questions ran before.
 */
import type { Contest } from '../../contest.js'
import { type Ensemble, THREE_VOTERS } from '../../ensembles/ensemble.js'
import type { Contestant, Figure, Question } from '../../question.js'
import { filled } from './memory.js'
import { nextWrite } from './next-write.js'

/** A share of the largest tree. */
const PART = 10

export const restart: Question = {
  name: 'restart',
  title: 'How soon does a restarted server take writes?',
  onlyFull: true,
  ask: contest =>
    contest.apart(THREE_VOTERS, async apart => {
      const nodes = Math.ceil(apart.options.nodes / PART)
      const what = `from the start of a server with ${nodes.toLocaleString('en')} znodes to its first write`
      const turns = new Map<Contestant, () => Promise<number>>()
      for (const [who, ensemble] of apart.ensembles) {
        await filled(apart, who, ensemble, nodes)
        turns.set(who, async () => {
          const follower = await anyFollower(ensemble)
          await ensemble.kill(follower)
          return startOf(apart, who, ensemble, follower)
        })
      }
      const results = [...(await apart.takeTurns(what, turns))]
      return results.map(([who, rounds]): Figure => ({ id: 'restart', what, who, unit: 'ms', better: 'lower', rounds }))
    }),
}

export async function anyFollower(ensemble: Ensemble): Promise<number> {
  const leader = await ensemble.leader()
  return ensemble.hosts.findIndex((_, server) => server !== leader)
}

/** Milliseconds from the start of the process to its first write. */
export async function startOf(contest: Contest, who: Contestant, ensemble: Ensemble, server: number): Promise<number> {
  const started = ensemble.start(server)
  const written = await nextWrite(contest, who, [ensemble.hosts[server]!])
  await ensemble.leader()
  return written - started
}
