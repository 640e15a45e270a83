/**
 * Question: how long until the last of many subscribers inside a member has a change?
 * ZooKeeper and etcd have no such subscribers. The question `watches` compares those of other processes.
 */
import type { Contestant, Figure, Question } from '../../question.js'
import { median } from '../../statistics.js'
import { anyFollower } from '../ensemble/followers.js'

const CHANGES = 20

export const observables: Question = {
  name: 'observables',
  title: 'How long until the last of many subscribers inside a member has a change?',
  onlyFull: true,
  async ask(contest) {
    const { vivarium } = contest
    const follower = await anyFollower(vivarium)
    const figures: Figure[] = []
    for (const subscribers of [1, 1000, 10_000]) {
      const what = `one change to ${subscribers.toLocaleString('en')} subscribers of data$, last one notified`
      const ask = () => vivarium.embedded(follower, { kind: 'observables', subscribers, changes: CHANGES })
      const turns = new Map<Contestant, typeof ask>([['embedded', ask]])
      for (const [who, rounds] of await contest.takeTurns(what, turns)) {
        figures.push({
          id: `observable-${subscribers}`,
          what,
          who,
          unit: 'ms',
          better: 'lower',
          rounds: rounds.map(median),
          at: { curve: 'one change, last subscriber notified', axis: 'subscribers of data$', x: subscribers },
        })
      }
    }
    return figures
  },
}
