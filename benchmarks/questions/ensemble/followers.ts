/** Picks a follower, and times its start. */
import type { Contest } from '../../contest.js'
import type { Ensemble } from '../../ensembles/ensemble.js'
import type { Contestant } from '../../question.js'
import { nextWrite } from './next-write.js'

export async function anyFollower(ensemble: Ensemble): Promise<number> {
  const leader = await ensemble.leader()
  return ensemble.hosts.findIndex((_, server) => server !== leader)
}

/** Milliseconds from the start of the process to its first write. */
export async function startOf(contest: Contest, who: Contestant, ensemble: Ensemble, server: number): Promise<number> {
  const started = ensemble.start(server)
  const written = await nextWrite(contest, who, [ensemble.hosts[server]!])
  await ensemble.leader()
  return written - started
}
