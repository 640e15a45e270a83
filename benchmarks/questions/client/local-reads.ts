/**
 * Question: how many reads a second can an application make from its own peer, without a socket?
 * `Client.get` keeps its session's order. `peer.view.get` is synchronous and has no order.
 */
import type { Contest } from '../../contest.ts'
import type { LocalReads } from '../../load/embedded/local-reads.ts'
import type { MirrorReads } from '../../load/embedded/mirrors.ts'
import type { Figure, Question } from '../../question.ts'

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
      figures.push(...(await measureReads(contest, id, what, job)))
    }
    return figures
  },
}

/** The rate of a job inside the leader, for each contestant that has an application. */
export async function measureReads(
  contest: Contest,
  id: string,
  what: string,
  job: LocalReads | MirrorReads,
): Promise<Figure[]> {
  const turns = [...contest.applications].map(
    ([who, members]) => [who, async () => members.embedded(await members.leader(), job)] as const,
  )
  return [...(await contest.takeTurns(what, new Map(turns)))].map(([who, rounds]) => ({
    id,
    what,
    who,
    unit: '/s',
    better: 'higher',
    rounds: rounds.map(round => round.perSecond),
    serverCpuMs: rounds.map(round => round.serverCpuMs),
  }))
}
