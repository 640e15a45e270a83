/**
 * Question: how soon does a restarted server take writes, and how much of that is due to its tree?
 * A follower is killed. The time runs from the start of its process to the first write that it acknowledges.
 */
import { Contest, type ContestOptions } from '../../contest.ts'
import type { Contestant } from '../../contestants.ts'
import type { Figure, FreshQuestion } from '../../question.ts'
import { median } from '../../statistics.ts'
import { filled } from '../ensemble/memory.ts'
import { nextWrite } from '../ensemble/next-write.ts'

/** A tenth of the largest tree. */
export const treeSize = ({ nodes }: ContestOptions): number => Math.ceil(nodes / 10)

export const restart: FreshQuestion = {
  name: 'restart',
  title: 'How soon does a restarted server take writes, and how much of that is due to its tree?',
  async askFresh(options) {
    options.progress('starting new servers')
    await using contest = await Contest.open(options)
    const nodes = treeSize(options)
    const tree = `${nodes.toLocaleString('en')} znodes`
    const turns = new Map<Contestant, () => Promise<number>>()
    for (const [who, ensemble] of contest.ensembles) {
      turns.set(who, async () => {
        const leader = await ensemble.leader()
        const follower = ensemble.hosts.findIndex((_, server) => server !== leader)
        await ensemble.kill(follower)
        const started = ensemble.start(follower)
        const written = await nextWrite(contest, who, [ensemble.hosts[follower]!])
        await ensemble.leader()
        return written - started
      })
    }
    const empty = await contest.takeTurns('restart without znodes', turns)
    for (const [who, ensemble] of contest.ensembles) {
      options.progress(`creating ${tree} · ${who}`)
      await filled(contest, who, ensemble, nodes)
    }
    const full = await contest.takeTurns(`restart with ${tree}`, turns)
    const row = (id: string, what: string, roundsOf: (who: Contestant) => readonly number[]) =>
      [...turns.keys()].map((who): Figure => ({ id, what, who, unit: 'ms', better: 'lower', rounds: roundsOf(who) }))
    return [
      ...row('restart-empty', 'restart without znodes', who => empty.get(who)!),
      ...row('restart-full', `restart with ${tree}`, who => full.get(who)!),
      ...row('restart-added', `restart: added by ${tree}`, who =>
        full.get(who)!.map(ms => ms - median(empty.get(who)!)),
      ),
    ]
  },
}
