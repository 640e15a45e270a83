/**
 * The changes that the admin page makes to a queue, each by the method of `Queue`.
 * One that takes many items names the count and the zxid that the operator has confirmed, and takes no others.
 */
import { op } from '../../client/calls/transaction.ts'
import type { Client } from '../../client/client.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { NEVER_ABORTS } from '../../platform/waits.ts'
import { aclFor } from '../../recipes/lease/protection.ts'
import { notRemovedError } from '../../recipes/queue/items/item-removal.ts'
import { Queue } from '../../recipes/queue/queue.ts'
import { QueueLayout } from '../../recipes/queue/queue-layout.ts'
import { Refusal } from './http-answers.ts'
import { badParameter, wholeNumberIn, zxidIn } from './parameters.ts'

export interface QueueChange {
  readonly zk: Client
  readonly path: string
  readonly query: URLSearchParams
}

/** A write that may do less than the operator has confirmed resolves with its count. Any other rejects then. */
export type Written = Promise<number> | Promise<void>

export const queueChanges: Readonly<Record<string, (change: QueueChange) => Written>> = {
  pause: async ({ zk, path }) => (await existingQueue(zk, path)).pause(),
  resume: async ({ zk, path }) => (await existingQueue(zk, path)).resume(),
  purge: change => changeAll(change, 'purge'),
  'put-back-all': change => changeAll(change, 'putBackAll'),
  'discard-all': change => changeAll(change, 'discardAll'),
  'put-back': change => settleLetter(change, 'putBack'),
  discard: change => settleLetter(change, 'discard'),
  remove: removeItem,
}

/** A `Queue` creates its folders, so a mistyped path would become a queue. Rejects with NO_NODE. */
export async function existingQueue(zk: Client, path: string): Promise<Queue<Uint8Array>> {
  const { entries, taken } = new QueueLayout(path)
  const folders = await Promise.all([entries, taken].map(folder => zk.exists(folder, { fresh: true })))
  if (folders.includes(undefined)) throw new ZooKeeperError('NO_NODE', `there is no queue at ${path}`, { path })
  // The folders may have a stricter ACL than the queue's znode.
  return new Queue(zk, path, { acl: await aclFor(zk, entries, undefined, undefined) })
}

async function changeAll({ zk, path, query }: QueueChange, how: 'purge' | 'putBackAll' | 'discardAll') {
  const confirmed = confirmedIn(query)
  const queue = await existingQueue(zk, path)
  await requireEphemerals(zk, new QueueLayout(path).entries)
  return queue[how](confirmed)
}

async function removeItem({ zk, path, query }: QueueChange): Promise<void> {
  const item = { id: query.get('id') ?? '', revision: query.get('revision') ?? '' }
  const queue = await existingQueue(zk, path)
  await requireEphemerals(zk, new QueueLayout(path).entries)
  if (!(await queue.remove(item, { running: query.has('running') })))
    throw await notRemovedError(zk, path, item, NEVER_ABORTS)
}

/**
 * A change of items creates ephemeral znodes, which a client in another process cannot while the store is down
 * (A33). The queue would retry until its timeout, and end in doubt. This write always fails, and tells which holds.
 */
async function requireEphemerals(zk: Client, existing: string): Promise<void> {
  await zk.multi([op.check(existing), op.create(existing, undefined, { ephemeral: true })]).catch(error => {
    // The change itself meets any other error too.
    if (!hasCode(error, 'THROTTLED_OP')) return
    const remedy = 'Try again later, or use the admin page of a member, which does not need the store for this'
    throw new Refusal(503, 'THROTTLED_OP', `The store is down, or the member is busy. ${remedy}.`)
  })
}

function confirmedIn(query: URLSearchParams): { readonly limit: number; readonly upTo: bigint } {
  const [limit, upTo] = [wholeNumberIn(query, 'limit'), zxidIn(query, 'upTo')]
  if (limit !== undefined && upTo !== undefined) return { limit, upTo }
  throw badParameter('This change must give the count and the zxid that were confirmed, as limit and upTo.')
}

async function settleLetter({ zk, path, query }: QueueChange, how: 'putBack' | 'discard'): Promise<void> {
  const [layout, id] = [new QueueLayout(path), query.get('id') ?? '']
  if (id === '' || id.includes('/')) throw badParameter('id must be the id of a dead letter.')
  if (!(await zk.exists(layout.letter(id))))
    throw new ZooKeeperError('NO_NODE', `${path} has no dead letter ${id}. It may have been put back already`, { path })
  // The queue would only remove such a letter.
  if (how === 'putBack' && !(await zk.exists(layout.entry(id))))
    throw new ZooKeeperError('NO_NODE', `The item of the dead letter ${id} is deleted. Discard the letter`, { path })
  // The item keeps its ACL, which may be stricter than that of the queue's znode.
  const acl = await aclFor(zk, layout.entry(id), undefined, undefined)
  await new Queue(zk, path, { acl })[how]({ id })
}
