/**
 * Question: how soon does a server that missed much take writes?
 * Its leader sends it the changes (DIFF) or its whole tree (SNAP), as the leader chooses. A server without data always
 * gets the tree.
 */
import type { Contest } from '../../contest.js'
import { type Ensemble, THREE_VOTERS } from '../../ensembles/ensemble.js'
import type { Contestant, Figure, Question } from '../../question.js'
import { anyFollower, startOf } from './followers.js'

/** A tenth of the largest tree is there before, and a hundredth comes while the server is away. */
const PART_BEFORE = 10
const PART_MISSED = 100

export const catchUp: Question = {
  name: 'catch-up',
  title: 'How soon does a server that missed much take writes?',
  onlyFull: true,
  ask: contest =>
    contest.apart(THREE_VOTERS, async apart => {
      const { nodes, rounds } = apart.options
      const count = (part: number) => Math.ceil(nodes / part / 1000) * 1000
      const [before, missed] = [count(PART_BEFORE), count(PART_MISSED)]
      const after = before + rounds * missed
      for (const { hosts } of apart.speakers.values())
        await apart.generate({ kind: 'fill', hosts, from: 0, to: before })
      const away = new Map<Contestant, () => Promise<number>>()
      const empty = new Map<Contestant, () => Promise<number>>()
      /** The znodes that each has. */
      const filled = new Map<Contestant, number>()
      for (const [who, ensemble] of apart.speakers) {
        away.set(who, () => {
          const from = filled.get(who) ?? before
          filled.set(who, from + missed)
          return missing(apart, who, ensemble, from, from + missed)
        })
        empty.set(who, () => withoutData(apart, who, ensemble))
      }
      const changes = `from the start of a server that missed ${missed.toLocaleString('en')} changes to its first write`
      const diff = await apart.takeTurns(changes, away)
      const all = `from the start of a server without data to its first write, ${after.toLocaleString('en')} znodes`
      const snap = await apart.takeTurns(all, empty)
      return [...figures('catch-up-diff', changes, diff), ...figures('catch-up-snap', all, snap)]
    }),
}

/** The others take new znodes while a follower is away. */
async function missing(
  contest: Contest,
  who: Contestant,
  ensemble: Ensemble,
  from: number,
  to: number,
): Promise<number> {
  const follower = await anyFollower(ensemble)
  await ensemble.kill(follower)
  const hosts = ensemble.hosts.filter((_, server) => server !== follower)
  await contest.generate({ kind: 'fill', hosts, from, to })
  return startOf(contest, who, ensemble, follower)
}

async function withoutData(contest: Contest, who: Contestant, ensemble: Ensemble): Promise<number> {
  const follower = await anyFollower(ensemble)
  await ensemble.kill(follower)
  await ensemble.wipe!(follower)
  return startOf(contest, who, ensemble, follower)
}

function figures(id: string, what: string, results: ReadonlyMap<Contestant, readonly number[]>): Figure[] {
  return [...results].map(([who, rounds]) => ({ id, what, who, unit: 'ms', better: 'lower', rounds }))
}
