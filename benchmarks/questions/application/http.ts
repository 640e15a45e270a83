/**
 * Question: how much later does an application answer over HTTP while its peer leads 1,000 writes a second?
 * All processes share the cores. A server without a peer, beside the same writes, shows what that alone costs.
 * The requests come in an open loop, so a latency counts from the time at which its request was due.
 */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { Contest, type ContestOptions } from '../../contest.ts'
import { httpRequests } from '../../load/http.ts'
import { OWN_GROUP, owned } from '../../processes.ts'
import type { Figure, FreshQuestion } from '../../question.ts'
import { median, quantile } from '../../statistics.ts'
import { warmUp } from '../warm-up.ts'

const BARE = join(import.meta.dirname, '../../programs/bare-http.js')
/** Of the writes, and of the requests. */
const PER_SECOND = 1000
/** The writes begin this long before the requests, and end as long after them. */
const MARGIN_MS = 250
/** Without this pause, the checkpoint after the warm-up would slow down the answers without writes. */
const CHECKPOINT_MS = 2500
const WARM_REQUESTS = { perSecond: 5000, count: 5000 }

export const http: FreshQuestion = {
  name: 'http',
  title: 'How much later does an application answer while its peer leads 1,000 writes a second?',
  async askFresh(options) {
    const bare = owned(fork(BARE, OWN_GROUP))
    try {
      const [port] = (await once(bare, 'message')) as [number]
      return [...(await measure(options, false, port)), ...(await measure(options, true, port))]
    } finally {
      bare.kill()
    }
  },
}

async function measure(options: ContestOptions, thread: boolean, barePort: number): Promise<Figure[]> {
  const name = thread ? 'HTTP p99, `thread`' : 'HTTP p99'
  await using contest = await Contest.open({ ...options, alone: true, embedded: 'instead', peer: { thread } })
  const { vivarium } = contest
  const port = await vivarium.embedded(await vivarium.leader(), { kind: 'serve HTTP' })
  await warmUp(contest)
  for (const each of [port, barePort]) await httpRequests(each, WARM_REQUESTS)
  await setTimeout(CHECKPOINT_MS)
  const paceOf = (ms: number) => ({ perSecond: PER_SECOND, count: Math.ceil((ms * PER_SECOND) / 1000) })
  const p99 = async (at: number) => quantile(await httpRequests(at, paceOf(options.ms)), 0.99)
  const besideWrites = async (at: number) => {
    const job = { hosts: vivarium.hosts, pids: [], ...paceOf(options.ms + 2 * MARGIN_MS) }
    const writes = contest.generate({ kind: 'pacedWrites', ...job })
    return (await Promise.all([setTimeout(MARGIN_MS).then(() => p99(at)), writes]))[0]
  }
  const rounds = async <T>(what: string, turn: () => Promise<T>) =>
    (await contest.takeTurns(`${name} ${what}`, new Map([['vivarium', turn]]))).get('vivarium')!
  const idle = await rounds('without writes', () => p99(port))
  const busy = await rounds('with writes', async () => ({
    own: await besideWrites(port),
    bare: await besideWrites(barePort),
  }))
  const row = (id: string, what: string, values: readonly number[]): Figure => {
    const common = { who: 'vivarium', unit: 'ms', better: 'lower' } as const
    return { ...common, id: `http${thread ? '-thread' : ''}${id}`, what: `${name}: ${what}`, rounds: values }
  }
  const own = busy.map(each => each.own)
  const added = own.map(ms => ms - median(idle))
  const bare = busy.map(each => each.bare)
  return [
    row('-idle', 'without writes', idle),
    row('-busy', 'with 1,000 writes a second', own),
    row('-added', 'added by the writes', added),
    row('-bare', 'no peer, beside the writes', bare),
  ]
}
