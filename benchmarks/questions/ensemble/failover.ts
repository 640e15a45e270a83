/**
 * Question: how long does an ensemble take no write after `kill -9` of its leader?
 * Measured from the signal to the first acknowledged write of a new session on a survivor. The kernel frees the memory
 * of a killed process before it closes its connections, and only then can the others know. That part is shown apart.
 * The plot shows a steady load around one such death.
 */
import { once } from 'node:events'
import { connect } from 'node:net'
import type { Contest } from '../../contest.js'
import type { Ensemble } from '../../ensembles/ensemble.js'
import { monotonicMs } from '../../machine.js'
import type { Figure, Question } from '../../question.js'
import { median } from '../../statistics.js'
import { perSecondAround } from '../around.js'
import { nextWrite } from './next-write.js'

const TRIALS = 3
const TRIALS_FULL = 50
/** The peers take up to a minute for each trial. */
const PEERS_TRIALS_FULL = 5
const BEFORE_MS = 500
const AFTER_MS = 2500
const STEP_MS = 50

export const failover: Question = {
  name: 'failover',
  title: 'How long does an ensemble take no write after its leader has died?',
  async ask(contest) {
    const { full, progress } = contest.options
    const figures: Figure[] = []
    for (const [who, ensemble] of contest.ensembles) {
      const trials = full ? (who === 'vivarium' ? TRIALS_FULL : PEERS_TRIALS_FULL) : TRIALS
      const deaths: Death[] = []
      for (let trial = 0; trial < trials; trial++) {
        progress(`death of the leader · ${who} · ${trial + 1} of ${trials}`)
        deaths.push(await withoutLeader(ensemble, survivors => nextWrite(contest, who, survivors)))
      }
      const timeline = who === 'etcd' ? undefined : await timelineOf(contest, ensemble)
      figures.push({
        id: 'failover',
        what: 'from kill -9 of the leader to the next write',
        who,
        unit: 'ms',
        better: 'lower',
        rounds: deaths.map(({ written }) => written),
        parts: [
          { name: "until the kernel closes the leader's connections", value: median(deaths.map(each => each.closed)) },
          { name: 'until the next write', value: median(deaths.map(({ written, closed }) => written - closed)) },
        ],
        ...(timeline === undefined ? {} : { timeline: { unit: 'writes a second', points: timeline } }),
      })
    }
    return figures
  },
}

/** Both in ms from the signal. */
interface Death {
  readonly closed: number
  readonly written: number
}

/** Kills the leader, waits until `nextWrite` has found a write, and starts the server again. */
async function withoutLeader(ensemble: Ensemble, nextWrite: (hosts: string[]) => Promise<number>): Promise<Death> {
  const leader = await ensemble.leader()
  const survivors = ensemble.hosts.filter((_, server) => server !== leader)
  const connection = await watchConnection(ensemble.hosts[leader]!)
  const killing = ensemble.kill(leader)
  const written = await nextWrite(survivors)
  const killed = await killing
  const closed = await connection.closed
  await ensemble.restart(leader)
  return { closed: closed - killed, written: written - killed }
}

/** Opens a connection. `closed` resolves with the time at which the server's side ends it. */
async function watchConnection(host: string): Promise<{ readonly closed: Promise<number> }> {
  const { hostname, port } = new URL(`tcp://${host}`)
  const socket = connect(Number(port), hostname)
  await once(socket, 'connect')
  socket.on('error', () => {}).resume()
  return { closed: new Promise(resolve => socket.once('close', () => resolve(monotonicMs()))) }
}

/** Acknowledged writes a second in steps, before and after the death at 0. */
async function timelineOf(contest: Contest, ensemble: Ensemble): Promise<[ms: number, perSecond: number][]> {
  const leader = await ensemble.leader()
  const hosts = ensemble.hosts.filter((_, server) => server !== leader)
  const writing = contest.generate<readonly number[]>({ kind: 'steadyWrites', hosts, ms: BEFORE_MS * 2 + AFTER_MS })
  await new Promise(resolve => setTimeout(resolve, BEFORE_MS * 2))
  const killed = await ensemble.kill(leader)
  const acknowledged = await writing
  await ensemble.restart(leader)
  return perSecondAround(acknowledged, killed, { beforeMs: BEFORE_MS, afterMs: AFTER_MS, stepMs: STEP_MS })
}
