/** One page of the items of a queue in one state. Running items come oldest first, and others as in `Queue.items`. */
import { internalsOf } from '../../../client/session/client-internals.ts'
import { LeaderTime } from '../../../recipes/lease/leader-time.ts'
import { withClientTimeout } from '../../../recipes/lease/scope.ts'
import { readStates } from '../../../recipes/queue/item-states.ts'
import { type ListContext, type ListedItem, listIds, readItems } from '../../../recipes/queue/items/listed-items.ts'
import { QueueLayout } from '../../../recipes/queue/queue-layout.ts'
import type { ItemsView, ItemView } from '../page/answers.ts'
import { badParameter, pathIn } from '../parameters.ts'
import { searchItems } from './item-search.ts'
import { queueView } from './recipe-views.ts'
import { pageIn, previewOf, shortened, type TreeReads } from './tree-reads.ts'

const ITEMS_A_PAGE = 25
const ERROR_LENGTH_MAX = 1000

/** Throws for an invalid parameter. */
export function itemsReader(query: URLSearchParams, offset: number): (reads: TreeReads) => Promise<ItemsView> {
  const [path, status] = [pathIn(query), query.get('status')]
  if (status !== 'waiting' && status !== 'delayed' && status !== 'running')
    throw badParameter('status must be waiting, delayed or running.')
  const layout = new QueueLayout(path)
  return async reads => {
    const { zk } = reads
    const context: ListContext = { zk, layout, time: new LeaderTime(zk, layout.delayed), decodeItem: data => data }
    const limited = <R>(read: (signal: AbortSignal) => Promise<R>) =>
      withClientTimeout(internalsOf(zk), `listing the items of ${path}`, {}, read)
    const [queue, listing] = await Promise.all([
      queueView(reads, path),
      limited(signal => listIds(context, status, signal)),
    ])
    const all = status === 'running' ? await limited(signal => oldestFirst(context, listing.ids, signal)) : listing.ids
    const { ids, search } = await searchItems(reads, layout, all, query.get('filter') ?? '')
    const page = pageIn(ids, offset, ITEMS_A_PAGE)
    const items = await limited(signal =>
      readItems<Uint8Array>(context, { ...listing, ids: page.rows }, status, signal),
    )
    return { ...page, queue, search, rows: items.map(item => itemView(layout, item)) }
  }
}

/** Leaves out the items that do not run. */
async function oldestFirst(context: ListContext, ids: readonly string[], signal: AbortSignal): Promise<string[]> {
  const running = (await readStates(context, ids, signal)).filter(({ status }) => status === 'running')
  return running.sort((a, b) => Number(a.lock!.czxid - b.lock!.czxid)).map(({ id }) => id)
}

function itemView(layout: QueueLayout, item: ListedItem<Uint8Array>): ItemView {
  const { id, revision, deliveries, value, hasLaterPut, lastError, taker, putAt, dueAt, takenAt } = item
  return {
    ...{ id, revision, deliveries, hasLaterPut, path: layout.entry(id), value: previewOf(value) },
    ...{ lastError: shortened(lastError, ERROR_LENGTH_MAX), taker: shortened(taker) },
    ...{ putAt: putAt.getTime(), dueAt: dueAt?.getTime() || undefined, takenAt: takenAt?.getTime() },
  }
}
