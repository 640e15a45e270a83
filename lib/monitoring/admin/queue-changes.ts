/**
 * The changes that the admin page makes to a queue, each by the method of `Queue`.
 * One that takes many items names the count and the zxid that the operator has confirmed, and takes no others.
 */
import type { Client } from '../../client/client.js'
import { internalsOf } from '../../client/session/client-internals.js'
import { ZooKeeperError } from '../../model/errors.js'
import { aclFor } from '../../recipes/lease/protection.js'
import { Queue } from '../../recipes/queue/queue.js'
import { QueueLayout } from '../../recipes/queue/queue-layout.js'
import { badParameter, wholeNumberIn, zxidIn } from './parameters.js'
import { CALL_TIMEOUT_MS } from './source.js'

const ONE = { timeout: CALL_TIMEOUT_MS }
/** The page waits for this long, in two requests. */
const MANY = { timeout: 110_000 }

export interface QueueChange {
  readonly zk: Client
  readonly path: string
  readonly query: URLSearchParams
}

export const queueChanges: Readonly<Record<string, (change: QueueChange) => Promise<unknown>>> = {
  pause: async ({ zk, path }) => (await existingQueue(zk, path)).pause(ONE),
  resume: async ({ zk, path }) => (await existingQueue(zk, path)).resume(ONE),
  purge: async ({ zk, path, query }) => (await existingQueue(zk, path)).purge({ ...confirmedIn(query), ...MANY }),
  'put-back-all': async ({ zk, path, query }) =>
    (await existingQueue(zk, path)).putBackAll({ ...confirmedIn(query), ...MANY }),
  'put-back': change => settleLetter(change, 'putBack'),
  discard: change => settleLetter(change, 'discard'),
}

/** A `Queue` creates its folders, so a mistyped path would become a queue. Rejects with NO_NODE. */
export async function existingQueue(zk: Client, path: string): Promise<Queue<Uint8Array>> {
  const { entries, taken } = new QueueLayout(path)
  const folders = await Promise.all([entries, taken].map(folder => zk.exists(folder, { fresh: true })))
  if (folders.includes(undefined)) throw new ZooKeeperError('NO_NODE', `there is no queue at ${path}`, { path })
  // The folders may have a stricter ACL than the queue's znode.
  return new Queue(zk, path, { acl: await aclFor(zk, entries, undefined, undefined) })
}

function confirmedIn(query: URLSearchParams): { readonly limit: number; readonly upTo: bigint } {
  const [limit, upTo] = [wholeNumberIn(query, 'limit'), zxidIn(query, 'upTo')]
  if (limit !== undefined && upTo !== undefined) return { limit, upTo }
  throw badParameter('This change must give the count and the zxid that were confirmed, as limit and upTo.')
}

async function settleLetter({ zk, path, query }: QueueChange, how: 'putBack' | 'discard'): Promise<void> {
  const [layout, id] = [new QueueLayout(path), query.get('id') ?? '']
  if (id === '' || id.includes('/')) throw badParameter('id must be the id of a dead letter.')
  if (!(await zk.exists(layout.letter(id)))) {
    // An earlier request may have removed the letter, and timed out before the store had that.
    await internalsOf(zk).durability.storedWithin(undefined, {})
    throw new ZooKeeperError('NO_NODE', `${path} has no dead letter ${id}. It may have been put back already`, { path })
  }
  // The item keeps its ACL, which may be stricter than that of the queue's znode.
  const acl = await aclFor(zk, layout.entry(id), undefined, undefined)
  await new Queue(zk, path, { acl })[how]({ id }, ONE)
}
