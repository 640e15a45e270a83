/** Question: how many sessions can start in a second? */

import type { Contestant } from '../contestants.ts'
import type { SessionStartsResult } from '../load/session-starts.ts'
import type { Question } from '../question.ts'

const COUNT = 2000
const IN_FLIGHT = 64

export const sessions: Question = {
  name: 'sessions',
  title: 'How many sessions can start in a second?',
  async ask(contest) {
    const what = 'session starts'
    const turns = new Map<Contestant, () => Promise<SessionStartsResult>>()
    for (const [who, ensemble] of contest.speakers) {
      const { hosts } = ensemble
      turns.set(who, () =>
        contest.generate({ kind: 'sessionStarts', hosts, count: COUNT, inFlight: IN_FLIGHT, pids: ensemble.pids() }),
      )
    }
    const settlings = await contest.settle(what, turns)
    return [...(await contest.takeTurns(what, turns))].map(([who, rounds]) => ({
      id: 'sessions',
      what,
      who,
      isSettled: settlings.get(who)!.isSettled,
      unit: '/s',
      better: 'higher',
      rounds: rounds.map(({ perSecond }) => perSecond),
      serverCpuMs: rounds.map(({ serverCpuMs }) => serverCpuMs),
    }))
  },
}
