/**
 * Claims items for the takers of a process: creates their locks and the leases' znodes in one transaction.
 * - Each claim counts as a delivery. A claim that is given up takes that back, by a write of the item's own value.
 * - The transaction is never sent again, since a taker may have given up its part. After a lost answer, each taker
 *   looks for its own znode.
 */

import { type Created, op, type ReadValue } from '../../client/calls/transaction.js'
import { callbackLog } from '../../client/session/callback.js'
import { codecOf, type HeldSession, internalsOf } from '../../client/session/client-internals.js'
import { decodeValue, raw, text } from '../../client/values/codec.js'
import type { Stat } from '../../client/values/stat.js'
import { hasCode, ZooKeeperError } from '../../model/errors.js'
import type { Acl } from '../../model/tree/acl.js'
import { joinPath } from '../../model/tree/path.js'
import { once } from '../lease/once.js'
import { answered, isUnknown, unlessAborted, untilEnd } from '../lease/scope.js'
import { type IsFenceStale, staleFenceCheck } from '../lease/stale-fence.js'
import { uuid } from '../lease/znodes.js'
import { counted, type EarlierDeliveries, isSuspect, readDeliveries } from './delivery-record.js'
import { giveBack, type QueueContext, QueueItem } from './queue-item.js'
import { deliveriesOf } from './queue-layout.js'
import { storeDelivery } from './restored-items.js'
import type { RunningItems } from './running-items.js'

/** An item as it was read before its claim. With its value at hand, giving up is one request, and is sent at once. */
export interface FreeItem extends ReadValue<Uint8Array> {
  readonly id: string
  readonly earlier: EarlierDeliveries
}

/** The answer to a transaction of claims. */
interface Written {
  readonly error?: unknown
  readonly created?: readonly Created[]
  /** The items just after it, unless that read has failed. */
  readonly entries?: readonly (ReadValue<Uint8Array> | ZooKeeperError)[] | undefined
}

/** One item's part of a transaction in flight. It must be passed to `deliver` or `abandon`. */
export interface Claim {
  readonly item: FreeItem
  readonly index: number
  /** The znode of the lease. */
  readonly path: string
  readonly written: Promise<Written>
  readonly isFenceStale: IsFenceStale
  /** Only for a worker, as is `ended`, which takes the item out of it. */
  readonly running: RunningItems | undefined
  readonly ended: (() => void) | undefined
}

/** Leaves out the items that are gone. Rejects with another error of the first item. */
export async function readItems(
  context: QueueContext,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<FreeItem[]> {
  const entries = await answered(internalsOf(context.zk), signal, () => readEntries(context, ids, signal))
  if (entries[0] instanceof ZooKeeperError && entries[0].code !== 'NO_NODE') throw entries[0]
  const found = entries.flatMap((entry, index) =>
    entry instanceof ZooKeeperError ? [] : { id: ids[index]!, entry, deliveries: deliveriesOf(entry.stat) },
  )
  const earlier = await readDeliveries(context, found, signal)
  return found.map(({ id, entry: { value, stat } }, index) => ({ id, value, stat, earlier: earlier[index]! }))
}

function readEntries({ zk, layout }: QueueContext, ids: readonly string[], signal: AbortSignal) {
  const steps = ids.map(id => op.get(layout.entry(id)))
  return zk.withCodec(raw).multiRead(steps, { signal })
}

/** Sends the transaction. It fails with NODE_EXISTS or NO_NODE if another taker was faster. */
export function claim(
  context: QueueContext,
  items: readonly FreeItem[],
  acl: Acl,
  running: RunningItems | undefined,
  signal: AbortSignal,
): Claim[] {
  const { zk, layout, name } = context
  const lease = uuid(internalsOf(zk).random)
  const options = { ephemeral: true, acl }
  const ids = items.map(({ id }) => id)
  const steps = ids.flatMap(id => [
    op.create<string>(joinPath(layout.entry(id), lease), undefined, options),
    op.create(layout.lock(id), name, options),
  ])
  const isFenceStale = staleFenceCheck(zk)
  const written = Promise.all([
    zk.withCodec(text).multi(steps, { signal }),
    // This read is answered right behind the write. If it fails, each taker reads its own item.
    readEntries(context, ids, signal).catch(() => undefined),
  ]).then(
    ([created, entries]) => ({ created, entries }),
    error => ({ error }),
  )
  return items.map((item, index) => {
    const ended = running?.add(isSuspect(item.earlier, context))
    return { item, index, path: steps[2 * index]!.path, written, isFenceStale, running, ended }
  })
}

/** Resolves with undefined if the claim has failed, or the item has become a dead letter. */
export async function deliver<T>(
  context: QueueContext,
  claimed: Claim,
  signal: AbortSignal,
): Promise<QueueItem<T> | undefined> {
  let item: QueueItem<T> | undefined
  try {
    const written = await unlessAborted(signal, claimed.written)
    const stat = written.created?.[2 * claimed.index]?.stat ?? (await findLease(context, claimed, written, signal))
    item = stat && (await toItem<T>(context, claimed, written, stat, signal))
  } catch (error) {
    abandon(context, claimed)
    // The claim is undone, so its outcome is not in doubt.
    signal.throwIfAborted()
    if (!hasCode(error, 'LEASE_LOST') && !hasCode(error, 'NO_NODE')) throw error
  } finally {
    if (item === undefined) claimed.ended?.()
  }
  return item
}

/** After a sync, an unanswered claim has taken effect, or never will. */
async function findLease(
  { zk }: QueueContext,
  { path }: Claim,
  { error }: Written,
  signal: AbortSignal,
): Promise<Stat | undefined> {
  if (!isUnknown(error)) return undefined
  await answered(internalsOf(zk), signal, () => zk.sync(path, { signal }))
  return answered(internalsOf(zk), signal, () => zk.exists(path, { signal }))
}

async function toItem<T>(
  context: QueueContext,
  { item: before, index, path, isFenceStale, running, ended }: Claim,
  { entries }: Written,
  stat: Stat,
  signal: AbortSignal,
): Promise<QueueItem<T> | undefined> {
  const { zk, layout, deliveriesMax } = context
  const { id } = before
  const internals = internalsOf(zk)
  const entry = entries?.[index] ?? (await answered(internals, signal, () => readEntries(context, [id], signal)))[0]!
  if (entry instanceof ZooKeeperError) throw entry
  if (await isFenceStale(stat, signal))
    throw new ZooKeeperError('LEASE_LOST', `${path}: the claim is from before a recovery`)
  let { earlier } = before
  // Another taker has had the item between the read and the claim.
  if (entry.stat.cversion !== before.stat.cversion + 1) {
    earlier = (await readDeliveries(context, [{ id, deliveries: deliveriesOf(entry.stat) - 1 }], signal))[0]!
    if (running !== undefined && isSuspect(earlier, context) && !isSuspect(before.earlier, context))
      throw new ZooKeeperError('LEASE_LOST', `${path}: the item must run alone`)
  }
  let unreadable: unknown
  const value = await decode<T>(context, id, entry.value, signal).catch((error): undefined => {
    if (!hasCode(error, 'CODEC_ERROR') && !hasCode(error, 'INVALID_DATA')) throw error
    unreadable = error
    callbackLog(internals).failed({ what: 'the codec of a queue', path: layout.root }, error, { item: id })
  })
  if (unreadable === undefined) await storeDelivery(context, entry.stat, signal)
  signal.throwIfAborted()
  const { session } = internals
  // If the taker's znodes belong to an earlier session, the item is delivered again.
  if (stat.ephemeralOwner !== session?.id) return undefined
  const item = new QueueItem<T>(context, { id, value, earlier, path, stat, session, running, ended })
  if (unreadable === undefined && counted(earlier, context) <= deliveriesMax) return item
  await unlessAborted(signal, item.fail(unreadable ?? `not done in ${deliveriesMax} deliveries`)).catch(error => {
    // `deliver` must not give up an item that is becoming a dead letter.
    if (!signal.aborted) throw error
  })
  return undefined
}

async function decode<T>(
  { zk, layout }: QueueContext,
  id: string,
  data: Uint8Array | undefined,
  signal: AbortSignal,
): Promise<T | undefined> {
  const codec = codecOf<T>(zk)
  if (codec !== undefined) return decodeValue(codec, data ?? null, layout.entry(id))
  // A client of 0.2 hides its codec.
  return (await answered(internalsOf(zk), signal, () => zk.get(layout.entry(id), { signal }))).value
}

/** Gives the claim up at once, before the application can close the client. */
export function abandon(context: QueueContext, { item, path, written, ended }: Claim): void {
  ended?.()
  const internals = internalsOf(context.zk)
  const giveUpIn = (session: HeldSession | undefined): void => {
    if (session === undefined) return
    untilEnd(session, over => giveUp(context, item.id, path, item.value, over)).catch(() => undefined)
  }
  const { session } = internals
  giveUpIn(session)
  // The transaction goes on for the other takers, and may take effect in the next session.
  void written.then(() => internals.session !== session && giveUpIn(internals.session))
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
