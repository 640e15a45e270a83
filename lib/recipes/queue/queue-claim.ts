/**
 * Claims one item for a taker: creates its lock and the lease's znode in one transaction.
 * Each claim counts as a delivery. A claim that is given up takes that back, by a write of the item's own value.
 */

import { op } from '../../client/calls/transaction.js'
import { callbackLog } from '../../client/session/callback.js'
import { internalsOf } from '../../client/session/client-internals.js'
import { raw, text } from '../../client/values/codec.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import { joinPath } from '../../model/tree/path.js'
import { once } from '../lease/once.js'
import { answered, unlessAborted, untilEnd } from '../lease/scope.js'
import { type IsFenceStale, staleFenceCheck } from '../lease/stale-fence.js'
import { uuid } from '../lease/znodes.js'
import { giveBack, type QueueContext, QueueItem } from './queue-item.js'
import { deliveriesOf } from './queue-layout.js'
import { storeDelivery } from './restored-items.js'

/**
 * Resolves with `collision` if another taker was faster, and with undefined if the item has become a dead letter.
 * Rejects with NO_NODE if the item or a folder is gone.
 *
 * @param isFree asked just before the transaction
 */
export async function claim<T>(
  context: QueueContext,
  id: string,
  isFree: () => boolean,
  signal: AbortSignal,
): Promise<QueueItem<T> | 'collision' | undefined> {
  const { zk, layout, folders, name } = context
  const internals = internalsOf(zk)
  const acl = await folders.acl(signal)
  // With the value at hand, giving up is one request, which is sent before the application can close the client.
  const { value } = await answered(internals, signal, () => zk.withCodec(raw).get(layout.entry(id), { signal }))
  if (!isFree()) return 'collision'
  const path = joinPath(layout.entry(id), uuid(internals.random))
  const steps = [
    op.create(path, undefined, { ephemeral: true, acl }),
    op.create(layout.lock(id), name, { ephemeral: true, acl }),
  ]
  const isFenceStale = staleFenceCheck(zk)
  try {
    await once(internals, signal, 'NODE_EXISTS', () => zk.withCodec(text).multi(steps, { signal }))
    return await deliver<T>(context, id, path, isFenceStale, signal)
  } catch (error) {
    if (hasCode(error, 'NODE_EXISTS')) return 'collision'
    const { session } = internals
    if (session !== undefined) untilEnd(session, over => giveUp(context, id, path, value, over)).catch(() => undefined)
    // The claim is undone, so its outcome is not in doubt.
    signal.throwIfAborted()
    if (hasCode(error, 'LEASE_LOST')) return undefined
    throw error
  }
}

async function deliver<T>(
  context: QueueContext,
  id: string,
  path: string,
  isFenceStale: IsFenceStale,
  signal: AbortSignal,
): Promise<QueueItem<T> | undefined> {
  const { zk, layout, deliveriesMax } = context
  const internals = internalsOf(zk)
  let unreadable: unknown
  const [stat, entry] = await Promise.all([
    answered(internals, signal, () => zk.exists(path, { signal })),
    answered(internals, signal, () => zk.get(layout.entry(id), { signal })).catch(error => {
      if (!hasCode(error, 'CODEC_ERROR') && !hasCode(error, 'INVALID_DATA')) throw error
      unreadable = error
      callbackLog(internals).failed({ what: 'the codec of a queue', path: layout.root }, error, { item: id })
    }),
  ])
  if (stat !== undefined && (await isFenceStale(stat, signal)))
    throw new ZooKeeperError('LEASE_LOST', `${path}: the claim is from before a recovery`)
  if (entry !== undefined) await storeDelivery(context, entry.stat, signal)
  const { session } = internals
  // If the taker's znodes are gone or belong to an earlier session, the item is delivered again.
  if (stat === undefined || stat.ephemeralOwner !== session?.id) return undefined
  const deliveries = entry === undefined ? 1 : Math.max(1, deliveriesOf(entry.stat))
  const item = new QueueItem<T>(context, { id, value: entry?.value, deliveries, path, stat, session })
  if (unreadable === undefined && deliveries <= deliveriesMax) return item
  await unlessAborted(signal, item.fail(unreadable ?? `not done in ${deliveriesMax} deliveries`)).catch(error => {
    // `claim` must not give up an item that is becoming a dead letter.
    if (!signal.aborted) throw error
  })
  return undefined
}

/** Undoes a claim, if it took effect. */
async function giveUp(
  context: QueueContext,
  id: string,
  path: string,
  value: Uint8Array | undefined,
  signal: AbortSignal,
): Promise<void> {
  const { zk, layout } = context
  const steps = [op.delete(path), op.delete(layout.lock(id)), op.set(layout.entry(id), value)]
  try {
    await once(internalsOf(zk), signal, 'NO_NODE', () => zk.withCodec(raw).multi(steps, { signal }))
  } catch {
    // The item must not stay locked, even if this client may not write it.
    await giveBack(context, id, path, signal)
  }
}
