/** Question: how many reads a second can an application make from a mirror, such as settings on every request? */
import type { Question } from '../../question.js'

const WARM_MS = 500

export const mirrorReads: Question = {
  name: 'mirror-reads',
  title: 'How many reads a second from a mirror?',
  async ask(contest) {
    const what = 'get of one of 1,000 values from a mirror'
    const { vivarium } = contest
    const job = { kind: 'mirror reads', warmMs: WARM_MS, ms: contest.options.ms } as const
    const turn = async () => vivarium.embedded(await vivarium.leader(), job)
    const rounds = (await contest.takeTurns(what, new Map([['embedded', turn]]))).get('embedded')!
    return [
      {
        id: 'mirror-get',
        what,
        who: 'embedded',
        unit: '/s',
        better: 'higher',
        rounds: rounds.map(round => round.perSecond),
        serverCpuMs: rounds.map(round => round.serverCpuMs),
      },
    ]
  },
}
