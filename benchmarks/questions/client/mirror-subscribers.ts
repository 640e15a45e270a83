/**
 * Question: how long until the last of many subscribers of a mirror has a change, and how long does notifying them keep
 * the event loop from other work, such as heartbeats?
 */
import type { Figure, Question } from '../../question.js'
import { median } from '../../statistics.js'
import { anyFollower } from '../ensemble/followers.js'

const CHANGES = 20

export const mirrorSubscribers: Question = {
  name: 'mirror-subscribers',
  title: 'How long until many subscribers of a mirror have a change, and how long do they hold up others?',
  onlyFull: true,
  async ask(contest) {
    const { vivarium } = contest
    const follower = await anyFollower(vivarium)
    const figures: Figure[] = []
    for (const subscribers of [1, 1000, 10_000]) {
      const what = `one change to ${subscribers.toLocaleString('en')} subscribers of value$, 0.01 ms of work each`
      const ask = () => vivarium.embedded(follower, { kind: 'mirror subscribers', subscribers, changes: CHANGES })
      const rounds = (await contest.takeTurns(what, new Map([['embedded', ask]]))).get('embedded')!
      const decoded = Math.max(...rounds.flatMap(round => round.decoded))
      const figure = { who: 'embedded', unit: 'ms', better: 'lower' } as const
      figures.push(
        {
          ...figure,
          id: `mirror-told-${subscribers}`,
          what: `${what}: last one notified`,
          rounds: rounds.map(({ last }) => median(last)),
          remark: `decoded at most ${decoded} times a change`,
        },
        {
          ...figure,
          id: `mirror-pause-${subscribers}`,
          what: `${what}: longest pause of the event loop`,
          rounds: rounds.map(({ pause }) => median(pause)),
        },
      )
    }
    return figures
  },
}
