/**
 * Question: what do the others notice when a server without data joins?
 * Its leader sends it the whole tree while clients write. Etcd is left out: an empty member must be removed and added.
 */
import type { Contest } from '../../contest.js'
import { type Ensemble, THREE_VOTERS } from '../../ensembles/ensemble.js'
import { residentMiB } from '../../machine.js'
import type { Contestant, Figure, Question } from '../../question.js'
import { readable } from '../../report/table.js'
import { median } from '../../statistics.js'
import { longestPause } from '../around.js'
import { anyFollower } from './followers.js'
import { filled } from './memory.js'

const WINDOW_MS = 2000
const SAMPLE_MS = 100

interface Joined {
  /** The longest pause of the writes, and the same before. */
  readonly pauseMs: number
  readonly calmMs: number
  /** The leader's peak memory. Growth alone is not comparable: the JVM has its whole heap from the start. */
  readonly mostMiB: number
  readonly grownMiB: number
}

export const newcomer: Question = {
  name: 'newcomer',
  title: 'What do the others notice when a server without data joins?',
  onlyFull: true,
  ask: contest =>
    contest.apart(THREE_VOTERS, async apart => {
      const { nodes, progress } = apart.options
      const turns = new Map<Contestant, () => Promise<Joined>>()
      for (const [who, ensemble] of apart.speakers) {
        progress(`creating ${nodes.toLocaleString('en')} znodes · ${who}`)
        await filled(apart, who, ensemble, nodes)
        turns.set(who, () => join(apart, ensemble))
      }
      const when = `while a server gets ${nodes.toLocaleString('en')} znodes`
      return [...(await apart.takeTurns(`writes ${when}`, turns))].flatMap(([who, rounds]): Figure[] => [
        {
          id: 'newcomer-pause',
          what: `longest pause of the writes ${when}`,
          who,
          unit: 'ms',
          better: 'lower',
          rounds: rounds.map(({ pauseMs }) => pauseMs),
          remark: `without it: ${readable(median(rounds.map(({ calmMs }) => calmMs)))} ms`,
        },
        {
          id: 'newcomer-memory',
          what: `most resident memory of the leader ${when}`,
          who,
          unit: 'MiB',
          better: 'lower',
          rounds: rounds.map(({ mostMiB }) => mostMiB),
          remark: `it grows by ${readable(median(rounds.map(({ grownMiB }) => grownMiB)))} MiB`,
        },
      ])
    }),
}

async function join(contest: Contest, ensemble: Ensemble): Promise<Joined> {
  const follower = await anyFollower(ensemble)
  const leader = ensemble.pid(await ensemble.leader())
  await ensemble.kill(follower)
  await ensemble.wipe!(follower)
  const hosts = ensemble.hosts.filter((_, server) => server !== follower)
  const pause = async (): Promise<number> => {
    const writes = await contest.generate<readonly number[]>({ kind: 'steadyWrites', hosts, ms: WINDOW_MS })
    return longestPause(writes, Math.min(...writes), Math.max(...writes))
  }
  const calmMs = await pause()
  const before = residentMiB([leader])
  let [pauseMs, most, isThere] = [0, before, false]
  const sampling = setInterval(() => {
    most = Math.max(most, residentMiB([leader]))
  }, SAMPLE_MS)
  const joining = ensemble.restart(follower).then(() => {
    isThere = true
  })
  while (!isThere) pauseMs = Math.max(pauseMs, await pause())
  clearInterval(sampling)
  await joining
  return { pauseMs, calmMs, mostMiB: most, grownMiB: most - before }
}
