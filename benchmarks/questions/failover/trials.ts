/**
 * The trials of one fault. In each, the leader fails at a random moment, while a client on each follower holds a lease.
 * The server is then killed and started again, so every trial begins with a whole ensemble and new connections.
 */
import { setTimeout } from 'node:timers/promises'
import type { Contest } from '../../contest.ts'
import type { Contestant } from '../../contestants.ts'
import type { Ensemble } from '../../ensembles/ensemble.ts'
import { nextWrite } from '../ensemble/next-write.ts'
import type { Fault } from './faults.ts'
import { hold, type Losses } from './holder.ts'
import { openLease } from './leases.ts'

/** Of vivarium and ZooKeeper. It is a multiple of etcd's 100 ms, so the moment is uniform in that interval too. */
const HEARTBEAT_MS = 1000
/** Trials in a round. One of ZooKeeper takes a quarter of a minute. More trials cannot improve the worst figure. */
const TRIALS = { usual: { own: 3, others: 1 }, full: { own: 17, others: 2 } }

/** The times are in ms from the fault. */
export interface Trial {
  readonly writtenMs: number
  /** Until the kernel has closed the leader's connections. Undefined for a silent fault. */
  readonly closedMs: number | undefined
  readonly leases: readonly Losses[]
}

export type Trials = ReadonlyMap<Contestant, readonly Trial[]>

/** @param what the name of the steps, such as `frozen leader` */
export async function runTrials(contest: Contest, what: string, fault: Fault): Promise<Trials> {
  const { own, others } = contest.options.full ? TRIALS.full : TRIALS.usual
  const turns = new Map<Contestant, () => Promise<Trial[]>>()
  for (const [who, ensemble] of contest.ensembles) {
    turns.set(who, async () => {
      const trials: Trial[] = []
      while (trials.length < (who === 'serve' ? own : others)) {
        const trial = await runTrial(contest, who, ensemble, fault)
        if (trial !== undefined) trials.push(trial)
      }
      return trials
    })
  }
  return new Map([...(await contest.takeTurns(what, turns))].map(([who, rounds]) => [who, rounds.flat()]))
}

/** Undefined if the leader has changed before the fault. The failure of a follower would look like a quick failover. */
async function runTrial(
  contest: Contest,
  who: Contestant,
  ensemble: Ensemble,
  fault: Fault,
): Promise<Trial | undefined> {
  const leader = await ensemble.leader()
  const survivors = ensemble.hosts.filter((_, server) => server !== leader)
  // Starts the load's process, and shows that the ensemble takes writes.
  await nextWrite(contest, who, survivors)
  await contest.quiet()
  const leases = await Promise.all(survivors.map(host => openLease(who, host)))
  let hasFailed = false
  const holding = Promise.all(leases.map(lease => hold(lease, () => hasFailed)))
  const release = async (): Promise<Losses[]> => {
    const losses = await holding
    await Promise.all(leases.map((lease, at) => losses[at]!.expired || lease.release()))
    return losses
  }
  await setTimeout(Math.random() * HEARTBEAT_MS)
  return contest.options.elections.caused(who, ensemble, async () => {
    const failure = (await ensemble.leader()) === leader ? await fault(ensemble, leader, who) : undefined
    hasFailed = true
    if (failure === undefined) return release().then(() => undefined)
    const writtenMs = (await nextWrite(contest, who, survivors)) - failure.at
    const closedMs = await failure.closed?.then(at => at - failure.at)
    const losses = await release()
    await failure.end()
    await ensemble.restart(leader)
    return { writtenMs, closedMs, leases: losses }
  })
}
