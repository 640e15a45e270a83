/** One page of the items of a queue in one state, as `Queue.items` lists them. */
import { Queue } from '../../../recipes/queue/queue.ts'
import { QueueLayout } from '../../../recipes/queue/queue-layout.ts'
import type { ItemsView } from '../page/answers.ts'
import { badParameter, pathIn } from '../parameters.ts'
import { queueView } from './recipe-views.ts'
import { previewOf, shortened, type TreeReads } from './tree-reads.ts'

const ITEMS_A_PAGE = 25
const ERROR_LENGTH_MAX = 1000

/** Throws for an invalid parameter. */
export function itemsReader(query: URLSearchParams): (reads: TreeReads) => Promise<ItemsView> {
  const [path, status, after] = [pathIn(query), query.get('status'), query.get('after') ?? undefined]
  if (status !== 'waiting' && status !== 'delayed' && status !== 'running')
    throw badParameter('status must be waiting, delayed or running.')
  return async reads => {
    const [queue, items] = await Promise.all([
      queueView(reads, path),
      new Queue(reads.zk, path).items({ status, after, limit: ITEMS_A_PAGE + 1 }),
    ])
    const layout = new QueueLayout(path)
    const rows = items.slice(0, ITEMS_A_PAGE).map(item => {
      const { id, revision, deliveries, value, lastError, taker, putAt, dueAt, takenAt } = item
      return {
        ...{ id, revision, deliveries, path: layout.entry(id), value: previewOf(value) },
        ...{ lastError: shortened(lastError, ERROR_LENGTH_MAX), taker: shortened(taker) },
        ...{ putAt: putAt.getTime(), dueAt: dueAt?.getTime() || undefined, takenAt: takenAt?.getTime() },
      }
    })
    return { queue, rows, hasMore: items.length > ITEMS_A_PAGE }
  }
}
