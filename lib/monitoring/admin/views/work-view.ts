/** Queues and schedules as a client reads them. The overview uses this where no peer answers from its own tree. */
import { formatId } from '../../../model/ids.ts'
import type {
  InspectedQueue,
  InspectedSchedule,
  InspectedWork,
  RunningItem,
} from '../../../model/messages/inspection.ts'
import {
  dueTimeOf,
  endOfDelay,
  isPutBefore,
  itemOfDelay,
  numberOf,
  type QueueContents,
  queueFigures,
  runsIn,
  summarizeWork,
} from '../../../model/tree/background-work.ts'
import { joinPath } from '../../../model/tree/path.ts'
import { QueueLayout } from '../../../recipes/queue/queue-layout.ts'
import type { QueueView } from '../page/answers.ts'
import { readFound } from './recipe-search.ts'
import { ifReadable, namesAt, type TreeReads } from './tree-reads.ts'

const READ_MAX = 200
const LOCKS_AT_ONCE = 50
/** The names of a longer folder may not fit into one answer. */
const LISTED_MAX = 10_000

export async function workView(reads: TreeReads): Promise<InspectedWork> {
  const queues = await readFound(await reads.find('queues', ''), READ_MAX, path => queueAt(reads, path))
  const schedules = await readFound(await reads.find('schedules', ''), READ_MAX, path => scheduleAt(reads, path))
  const isCut = [queues, schedules].some(({ rows, total, partial }) => partial || total > rows.length)
  const hasLong = queues.rows.some(each => each.waiting + each.running + each.delayed + each.dead > LISTED_MAX)
  return summarizeWork(queues.rows, schedules.rows, reads.now, isCut || hasLong)
}

/** Undefined if the path is no queue. It lists no items, and so leaves out the oldest. */
export async function contentsOfQueue(
  reads: TreeReads,
  path: string,
): Promise<(QueueContents & Pick<QueueView, 'upTo'>) | undefined> {
  const layout = new QueueLayout(path)
  const folders = [layout.entries, layout.taken, layout.delayed, layout.dead, joinPath(path, 'paused')]
  const stats = await Promise.all(folders.map(folder => ifReadable(reads.zk.exists(folder))))
  // kazoo's queue has only the first two folders.
  const [entries, taken, delayed = 0, dead = 0] = stats.map(stat => stat?.numChildren)
  if (entries === undefined || taken === undefined) return undefined
  const delays = delayed > 0 && delayed <= LISTED_MAX ? await namesAt(reads, layout.delayed) : []
  // A put on a running item changes no child of `entries`. That item waits once it has lost its lock.
  const [ofEntries, ofLocks] = [stats[0]!.pzxid, stats[1]!.pzxid]
  // biome-ignore lint/complexity/useMathMinMax: Math.max takes no bigint
  const upTo = { items: formatId(ofEntries > ofLocks ? ofEntries : ofLocks), letters: formatId(stats[3]?.pzxid ?? 0n) }
  const [delayEnds, pausedAt] = [delays.map(endOfDelay), stats[4]?.ctime]
  return { entries, taken, delayed, dead, delayEnds, pausedAt, upTo, oldest: Number.POSITIVE_INFINITY }
}

async function queueAt(reads: TreeReads, path: string): Promise<InspectedQueue | undefined> {
  const contents = await contentsOfQueue(reads, path)
  if (contents === undefined) return undefined
  const isListed = contents.entries > contents.taken && contents.entries <= LISTED_MAX
  const oldest = isListed ? await oldestIn(reads, new QueueLayout(path)) : contents.oldest
  const hasRun = contents.taken > contents.delayed + contents.dead && contents.taken <= LISTED_MAX
  const oldestRun = hasRun ? await oldestRunIn(reads, new QueueLayout(path)) : undefined
  return queueFigures(path, { ...contents, oldest, oldestRun }, reads.now)
}

/** The names tell which locks are those of parked items, so only the others are read. */
async function oldestRunIn(reads: TreeReads, layout: QueueLayout): Promise<RunningItem | undefined> {
  const parked = new Set([
    ...(await namesAt(reads, layout.dead)),
    ...(await namesAt(reads, layout.delayed)).map(itemOfDelay),
  ])
  const ids = (await namesAt(reads, layout.taken)).filter(id => !parked.has(id))
  let oldest: RunningItem | undefined
  while (ids.length > 0) {
    const some = ids.splice(0, LOCKS_AT_ONCE)
    const locks = await Promise.all(some.map(id => ifReadable(reads.zk.exists(layout.lock(id)))))
    for (const [at, lock] of locks.entries())
      if (lock?.ephemeralOwner && (!oldest || lock.ctime < oldest.since)) oldest = { id: some[at]!, since: lock.ctime }
  }
  return oldest
}

async function oldestIn(reads: TreeReads, layout: QueueLayout): Promise<number> {
  const taken = new Set(await namesAt(reads, layout.taken))
  let oldest = Number.POSITIVE_INFINITY
  let first: string | undefined
  for (const name of await namesAt(reads, layout.entries)) {
    if (taken.has(name)) continue
    oldest = Math.min(oldest, dueTimeOf(name) ?? oldest)
    if (isPutBefore(numberOf(name), first === undefined ? undefined : numberOf(first))) first = name
  }
  const stat = first === undefined ? undefined : await ifReadable(reads.zk.exists(layout.entry(first)))
  return Math.min(oldest, stat?.ctime ?? oldest)
}

async function scheduleAt({ zk }: TreeReads, path: string): Promise<InspectedSchedule | undefined> {
  const runs = runsIn((await ifReadable(zk.get(joinPath(path, 'state'))))?.value)
  const election = await ifReadable(zk.exists(joinPath(path, 'leader')))
  return runs && { path, processes: election?.numChildren ?? 0, ...runs }
}
