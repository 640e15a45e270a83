/** The implementation of `vivarium queue`. It reads and changes a queue as the admin page does. */
import { createInterface } from 'node:readline'
import { ZooKeeperError } from '../../../model/errors.ts'
import type { QueueView } from '../../../monitoring/admin/page/answers.ts'
import { existingQueue } from '../../../monitoring/admin/queue-changes.ts'
import { readFound } from '../../../monitoring/admin/views/recipe-search.ts'
import { queueView } from '../../../monitoring/admin/views/recipe-views.ts'
import { type Call, refuse } from '../../command.ts'
import { isTerminal } from '../../input.ts'
import { aligned } from '../../output.ts'
import { readsBelow } from '../znodes/reads-below.ts'

export type QueueCall = Omit<Call, 'flags'>

const HEADINGS = ['QUEUE', 'WAITING', 'DELAYED', 'RUNNING', 'DEAD', 'PAUSED']

const counted = (count: number, one: string) => `${count} ${one}${count === 1 ? '' : 's'}`

export async function listQueues(call: QueueCall): Promise<void> {
  const root = call.operands[0]!
  const reads = readsBelow(await call.connect(), root)
  const found = await reads.find('queues', root)
  const { rows, total, partial } = await readFound(found, found.rows.length, path => queueView(reads, path))
  print(call, rows)
  if (partial || total > rows.length) call.out.warn(`there may be more queues below ${root}. Name a longer path`)
  else if (rows.length === 0) call.out.notes([`there is no queue at or below ${root}`])
}

export async function showCounts(call: QueueCall): Promise<void> {
  print(call, [(await open(call)).counts])
}

export async function setPaused(call: QueueCall, paused: boolean): Promise<void> {
  const { queue, path } = await open(call)
  await queue[paused ? 'pause' : 'resume']({ signal: call.signal })
  call.out.result({ path, paused }, `${path} is ${paused ? 'paused' : 'resumed'}`)
}

/** Resolves with the exit code. */
export async function purge(call: QueueCall, isConfirmed: boolean): Promise<number> {
  const { queue, path, counts } = await open(call)
  const { waiting, delayed } = counts
  const limit = waiting + delayed
  const items = `${counted(limit, 'item')} of ${path} (${waiting} waiting, ${delayed} delayed)`
  if (limit > 0 && !isConfirmed && !(await confirms(call, items))) return declined(call)
  const upTo = BigInt(counts.upTo.items)
  const purged = await queue.purge({ limit, upTo, signal: call.signal })
  call.out.result({ path, purged }, `deleted ${counted(purged, 'item')} of ${path}`)
  return 0
}

/** Resolves with the exit code. */
export async function discard(call: QueueCall, isConfirmed: boolean): Promise<number> {
  const { queue, path, counts } = await open(call)
  const letters = (count: number) => `${counted(count, 'dead letter')} of ${path}`
  const limit = counts.dead
  if (limit > 0 && !isConfirmed && !(await confirms(call, letters(limit)))) return declined(call)
  const discarded = await queue.discardAll({ limit, upTo: BigInt(counts.upTo.letters), signal: call.signal })
  call.out.result({ path, discarded }, `deleted ${letters(discarded)}`)
  return 0
}

export function declined({ out }: QueueCall): number {
  out.notes(['nothing was deleted'])
  return 1
}

export async function putBack(call: QueueCall): Promise<void> {
  const { queue, path } = await open(call)
  const count = await queue.putBackAll({ signal: call.signal })
  call.out.result({ path, putBack: count }, `put back ${counted(count, 'dead letter')} of ${path}`)
}

async function open({ operands, connect }: QueueCall) {
  const [path, zk] = [operands[1]!, await connect()]
  const queue = await existingQueue(zk, path)
  const counts = await queueView(readsBelow(zk, path), path)
  if (counts === undefined) throw new ZooKeeperError('NO_NODE', `there is no queue at ${path}`, { path })
  return { queue, path, counts }
}

function print({ out }: QueueCall, queues: readonly QueueView[]): void {
  const rows = queues.map(({ path, waiting, delayed, inProgress: running, dead, pausedAt }) => {
    const pausedSince = pausedAt === undefined ? undefined : new Date(pausedAt).toISOString()
    return { path, waiting, delayed, running, dead, paused: pausedAt !== undefined, pausedSince }
  })
  const cells = rows.map(({ path, waiting, delayed, running, dead, pausedSince }) => [
    ...[path, waiting, delayed, running, dead].map(String),
    pausedSince === undefined ? 'no' : `since ${pausedSince}`,
  ])
  if (out.isJson) for (const row of rows) out.result(row)
  else if (rows.length > 0) for (const line of aligned([HEADINGS, ...cells])) out.line(line)
}

/** The shell reads the terminal itself, and would run the answer as its next line. */
export async function confirms({ stdin, out, signal, workingPath }: QueueCall, items: string): Promise<boolean> {
  if (!isTerminal(stdin) || workingPath !== undefined) refuse(`this would delete ${items}. Add --yes to confirm that`)
  const message = `Delete ${items}? [y/N]`
  out.diagnostic({ kind: 'question', message }, message)
  for await (const line of createInterface({ input: stdin, signal })) return /^y(?:es)?$/i.test(line.trim())
  signal.throwIfAborted()
  return false
}
