/**
 * Question: how much memory does a znode take, a watch, a session?
 * Compares what the servers refer to after a full garbage collection, with and without many of them.
 * The servers are at rest by then: what they buffer for a snapshot or a checkpoint does not grow with the number.
 */
import { setTimeout as rest } from 'node:timers/promises'
import type { Contest } from '../../contest.ts'
import type { Contestant } from '../../contestants.ts'
import { type Ensemble, THREE_VOTERS } from '../../ensembles/ensemble.ts'
import type { Figure, Question } from '../../question.ts'

const SESSIONS = 3000
/** A share of the largest tree. */
const PART = 10
/** For each 100,000 znodes. */
const REST_MS = 4000
const ETCD_DETAIL = 'the heap holds the index of the keys; their values are in a mapped file'

export const memory: Question = {
  name: 'memory',
  title: 'How much memory does a znode take, a watch, a session?',
  ask: contest =>
    contest.apart(THREE_VOTERS, async apart => {
      const figures: Figure[] = []
      for (const [who, ensemble] of apart.ensembles) {
        apart.options.progress(`memory of znodes, watches and sessions · ${who}`)
        const detail = who === 'etcd' ? { detail: ETCD_DETAIL } : {}
        for (const { id, what, bytes } of await measure(apart, who, ensemble)) {
          figures.push({ id, what, who, unit: 'bytes', better: 'lower', rounds: [bytes], ...detail })
        }
      }
      return figures
    }),
}

async function measure(
  contest: Contest,
  who: Contestant,
  ensemble: Ensemble,
): Promise<{ id: string; what: string; bytes: number }[]> {
  const { hosts } = ensemble
  const servers = hosts.length
  const nodes = Math.ceil(contest.options.nodes / PART)
  const hold = async (sessions: number, watches: number): Promise<number> => {
    await contest.generate({ kind: who === 'etcd' ? 'etcdHolding' : 'holding', hosts, sessions, watches })
    await rest((REST_MS * nodes) / 100_000)
    return liveBytesOf(ensemble)
  }
  const empty = await hold(servers, 0)
  await filled(contest, who, ensemble, nodes)
  const full = await hold(servers, 0)
  const watched = await hold(servers, nodes)
  const unwatched = await hold(servers, 0)
  const joined = await hold(servers + SESSIONS, 0)
  await hold(0, 0)
  return [
    { id: 'memory-znode', what: 'a znode of 100 bytes, on each server', bytes: (full - empty) / nodes / servers },
    { id: 'memory-watch', what: 'a watch, on its server', bytes: (watched - unwatched) / nodes },
    { id: 'memory-session', what: 'a session, on all servers together', bytes: (joined - unwatched) / SESSIONS },
  ]
}

/** Creates `nodes` znodes of 100 bytes, or as many keys of etcd. */
export function filled(contest: Contest, who: Contestant, { hosts }: Ensemble, nodes: number): Promise<void> {
  return contest.generate({ kind: who === 'etcd' ? 'etcdFill' : 'fill', hosts, from: 0, to: nodes })
}

/** Of all servers together. */
async function liveBytesOf(ensemble: Ensemble): Promise<number> {
  let bytes = 0
  for (const server of ensemble.hosts.keys()) bytes += await ensemble.liveBytes(server)
  return bytes
}
