/** Question: how soon is an acknowledged write seen on all servers? */
import type { Contestant } from '../contestants.ts'
import type { Question } from '../question.ts'
import { mergeDistributions, QUANTILES } from '../statistics.ts'

const WRITES = 500
const P99 = QUANTILES.indexOf(0.99)

export const visibility: Question = {
  name: 'visibility',
  title: 'How soon is an acknowledged write seen on all servers?',
  async ask(contest) {
    const what = 'write seen on all servers: p99'
    const turns = new Map<Contestant, () => Promise<readonly number[]>>()
    for (const [who, { hosts }] of contest.speakers) {
      turns.set(who, () => contest.generate({ kind: 'visibility', hosts, writes: WRITES }))
    }
    return [...(await contest.takeTurns(what, turns))].map(([who, rounds]) => ({
      id: 'visibility',
      what,
      who,
      unit: 'ms',
      better: 'lower',
      rounds: rounds.map(round => round[P99]!),
      latencies: mergeDistributions(rounds),
    }))
  },
}
