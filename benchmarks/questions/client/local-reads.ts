/**
 * Question: how many reads a second can an application make from its own peer, without a socket?
 * `Client.get` keeps its session's order. `peer.view.get` is synchronous and has no order.
 */
import type { Figure, Question } from '../../question.js'

const WARM_MS = 500
const BYTES = 100

export const localReads: Question = {
  name: 'local-reads',
  title: 'How many reads a second inside a member?',
  async ask(contest) {
    const figures: Figure[] = []
    for (const { id, by, inFlight } of [
      { id: 'view', by: 'view.get', inFlight: 1 },
      { id: 'local-get-1', by: 'Client.get', inFlight: 1 },
      { id: 'local-get-64', by: 'Client.get', inFlight: 64 },
    ] as const) {
      const what = `${by} of ${BYTES} bytes${by === 'view.get' ? '' : `, ${inFlight} in flight`}`
      const job = { kind: 'local reads', by, bytes: BYTES, inFlight, warmMs: WARM_MS, ms: contest.options.ms } as const
      const { vivarium } = contest
      const turn = async () => vivarium.embedded(await vivarium.leader(), job)
      const rounds = (await contest.takeTurns(what, new Map([['embedded', turn]]))).get('embedded')!
      figures.push({
        id,
        what,
        who: 'embedded',
        unit: '/s',
        better: 'higher',
        rounds: rounds.map(round => round.perSecond),
        serverCpuMs: rounds.map(round => round.serverCpuMs),
      })
    }
    return figures
  },
}
