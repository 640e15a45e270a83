/** Queues and their dead letters. The depth comes from the Stats of four folders, so a long queue costs no more. */
import type { Rows } from '../../../model/messages/inspection.js'
import { deliveriesOf, QueueLayout } from '../../../recipes/queue/queue-layout.js'
import type { LettersView, LetterView, QueueView } from '../page/answers.js'
import { readFound } from './recipe-search.js'
import { ifReadable, jsonOf, namesAt, pageIn, previewOf, shortened, type TreeReads } from './tree-reads.js'

const QUEUES_SHOWN = 100
const LETTERS_A_PAGE = 20

export async function queuesView(reads: TreeReads, filter: string): Promise<Rows<QueueView>> {
  return readFound(await reads.find('queues', filter), QUEUES_SHOWN, path => queueView(reads, path))
}

async function queueView({ zk }: TreeReads, path: string): Promise<QueueView | undefined> {
  const layout = new QueueLayout(path)
  const folders = [layout.entries, layout.taken, layout.delayed, layout.dead]
  const stats = await Promise.all(folders.map(folder => ifReadable(zk.exists(folder))))
  // kazoo's queue has only the first two folders.
  const [items, locked, delayed = 0, dead = 0] = stats.map(stat => stat?.numChildren)
  if (items === undefined || locked === undefined) return undefined
  // Delayed items and dead letters are locked too. A write may come between the reads.
  return { path, waiting: Math.max(0, items - locked), inProgress: Math.max(0, locked - delayed - dead), delayed, dead }
}

export async function lettersView(reads: TreeReads, path: string, offset: number): Promise<LettersView> {
  const layout = new QueueLayout(path)
  const [queue, ids] = await Promise.all([queueView(reads, path), namesAt(reads, layout.dead)])
  const page = pageIn(ids, offset, LETTERS_A_PAGE)
  const letters = await Promise.all(page.rows.map(id => letterView(reads, layout, id)))
  return { ...page, queue, rows: letters.filter(letter => letter !== undefined) }
}

async function letterView({ zk }: TreeReads, layout: QueueLayout, id: string): Promise<LetterView | undefined> {
  const path = layout.entry(id)
  const [letter, item] = await Promise.all([ifReadable(zk.get(layout.letter(id))), ifReadable(zk.get(path))])
  if (letter === undefined || item === undefined) return undefined
  const { reason, taker } = jsonOf(letter.value)
  return {
    ...{ id, path, value: previewOf(item.value), reason: shortened(reason), taker: shortened(taker) },
    ...{ deliveries: deliveriesOf(item.stat), since: letter.stat.ctime },
  }
}
