/** Question: how fast does a change feed catch up from the log of its peer, after its process was away? */
import type { Question } from '../../question.js'

const CHANGES = 50_000
const WARM_TURNS = 2

export const feedReplay: Question = {
  name: 'feed-replay',
  title: 'How many changes a second does a feed read from the log?',
  onlyFull: true,
  async ask(contest) {
    const what = `changes$ from a token that is ${CHANGES.toLocaleString('en')} changes old`
    const { vivarium } = contest
    const turn = async () => vivarium.embedded(await vivarium.leader(), { kind: 'feed replay', changes: CHANGES })
    // As for every other question, the code is compiled before it is measured.
    for (let warm = 0; warm < WARM_TURNS; warm++) await turn()
    const rounds = (await contest.takeTurns(what, new Map([['embedded', turn]]))).get('embedded')!
    return [{ id: 'feed-replay', what, who: 'embedded', unit: '/s', better: 'higher', rounds }]
  },
}
