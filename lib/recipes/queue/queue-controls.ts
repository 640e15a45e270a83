/**
 * The pause of a queue, its counts, and the calls for one key (K21, K22). bulk-changes.ts has the calls on all items.
 * - No call touches a running item.
 * - A call that finds nothing to do waits until the store has that state, as its write would.
 */
import { UNSORTED } from '../../client/calls/recipe-calls.ts'
import { type MultiOp, op } from '../../client/calls/transaction.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { raw } from '../../client/values/codec.ts'
import { endOfDelay, queueFigures } from '../../model/tree/background-work.ts'
import { joinPath } from '../../model/tree/path.ts'
import type { Clock } from '../../platform/clock.ts'
import { NEVER_ABORTS } from '../../platform/waits.ts'
import { inOneSession, once } from '../lease/once.ts'
import { answered, isUnknown, Retry, unlessAborted, untilDone } from '../lease/scope.ts'
import { uuid } from '../lease/znodes.ts'
import { lacksSpace } from '../refused-writes.ts'
import { yieldAfterListing } from './batches.ts'
import { type ItemStatus, isConflict, removalSteps, unlessMissing } from './item-states.ts'
import type { QueueContext } from './queue-context.ts'
import { keepingUsedKeys, keyRemovalSteps, nextRunOf, outdatingSteps, readKeys } from './queue-keys.ts'

/** How many items of a `Queue` are in each state. */
export type QueueCounts = Readonly<Record<ItemStatus, number>>

type Steps = MultiOp<Uint8Array>[]

export async function pause({ durableZk: zk, layout, folders }: QueueContext, signal: AbortSignal): Promise<void> {
  await untilDone(internalsOf(zk), signal, async () => {
    await folders.restore(signal)
    await zk.create(layout.paused, undefined, { ifMissing: true, acl: await folders.acl(signal), signal })
  })
}

export async function resume({ durableZk: zk, layout }: QueueContext, signal: AbortSignal): Promise<void> {
  await untilDone(internalsOf(zk), signal, () => zk.delete(layout.paused, { ifExists: true, signal }))
}

export async function isPaused(context: QueueContext, signal: AbortSignal): Promise<boolean> {
  const { zk, layout } = context
  await sync(context, signal)
  return (await answered(internalsOf(zk), signal, () => zk.exists(layout.paused, { signal }))) !== undefined
}

export async function readCounts(context: QueueContext, signal: AbortSignal): Promise<QueueCounts> {
  const { zk, layout } = context
  await sync(context, signal)
  const steps = [
    op.getChildren(layout.delayed),
    op.get(layout.entries),
    op.get(layout.taken),
    op.get(layout.dead),
  ] as const
  const options = { signal, [UNSORTED]: true }
  const [delays, ...folders] = await answered(internalsOf(zk), signal, () =>
    zk.withCodec(raw).multiRead(steps, options),
  )
  const [entries = 0, taken = 0, letters = 0] = folders.map(folder => unlessMissing(folder)?.stat.numChildren)
  const names = unlessMissing(delays)?.children ?? []
  await yieldAfterListing(zk, names)
  const delayEnds = names.map(endOfDelay)
  const contents = { entries, taken, dead: letters, delayed: delayEnds.length, delayEnds, oldest: 0 }
  const now = delayEnds.length === 0 ? 0 : await wallTime(context, signal)
  const { waiting, delayed, running, dead } = queueFigures(layout.root, contents, now)
  return { waiting, delayed, running, dead }
}

export async function readStatus(
  context: QueueContext,
  hash: string,
  signal: AbortSignal,
): Promise<ItemStatus | undefined> {
  await sync(context, signal)
  const { item } = (await readKeys(context, [hash], signal)).get(hash)!
  if (item?.status !== 'waiting' && item?.status !== 'delayed') return item?.status
  const until = item.delay === undefined ? (nextRunOf(item.pointer)?.until ?? 0) : endOfDelay(item.delay)
  return until > (await wallTime(context, signal)) ? 'delayed' : 'waiting'
}

export async function cancel(context: QueueContext, hash: string, signal: AbortSignal): Promise<boolean> {
  const { zk, layout, folders } = context
  await sync(context, signal)
  for (const retry = new Retry(internalsOf(zk), signal); ;) {
    const { item, others } = (await readKeys(context, [hash], signal)).get(hash)!
    if (item?.status === undefined) await internalsOf(zk).durability.stored(undefined, signal)
    if (item?.status === undefined || item.status === 'running') return false
    const removal = removalSteps(layout, item, await folders.acl(signal))
    const steps = [...outdatingSteps(layout, others), ...removal, ...keyRemovalSteps(layout, item)]
    const conflict = await writeOnce(context, steps, signal)
    if (conflict === undefined) return true
    await retry.after(conflict)
  }
}

/**
 * Resolves with the conflict that has prevented the write, if any.
 * Any step could also fail because of a taker. So the write creates a receipt, which tells a retry what has happened.
 */
export async function writeOnce(context: QueueContext, steps: Steps, signal: AbortSignal): Promise<unknown> {
  try {
    await keepingUsedKeys(context.layout, steps, kept => writeWithReceipt(context, kept, signal))
  } catch (error) {
    if (!isConflict(error)) throw error
    return error
  }
}

async function writeWithReceipt(
  { zk, durableZk, layout, folders }: QueueContext,
  steps: Steps,
  signal: AbortSignal,
): Promise<void> {
  const internals = internalsOf(zk)
  const receipt = joinPath(layout.puts, uuid(internals.random))
  const all = [op.create<Uint8Array>(receipt, undefined, { ephemeral: true, acl: folders.lastAcl }), ...steps]
  const write = inOneSession(internals, () => durableZk.withCodec(raw).multi(all, { signal }))
  let hasConflict = false
  try {
    await once(internals, signal, 'NODE_EXISTS', write).catch(error => {
      const deletes = lacksSpace(error) && !isUnknown(error) ? onlyDeletes(steps) : undefined
      if (deletes === undefined) throw error
      // Without a receipt, a lost answer has the outcome `unknown`.
      return durableZk.withCodec(raw).multi([op.check(layout.entries), ...deletes], { signal })
    })
  } catch (error) {
    hasConflict = isConflict(error)
    throw error
  } finally {
    // If this fails, the receipt goes with the session.
    const discard = () => answered(internals, NEVER_ABORTS, () => zk.delete(receipt, { ifExists: true }))
    if (!hasConflict) await unlessAborted(signal, discard()).catch(() => undefined)
  }
}

/**
 * A removal for a tree that has no space, so without the locks that it creates and deletes. No taker can lock an item
 * then, and the lease of one that has done so keeps its entry from being deleted. Undefined for another write.
 */
function onlyDeletes(steps: Steps): Steps | undefined {
  const locks = new Set(steps.flatMap(step => (step.kind === 'create' && step.options.ephemeral ? step.path : [])))
  const others = steps.filter(({ path }) => !locks.has(path))
  return others.every(({ kind }) => kind === 'delete') ? others : undefined
}

/** Another instance may have put the item a moment ago. */
export async function sync({ zk, layout }: Pick<QueueContext, 'zk' | 'layout'>, signal: AbortSignal): Promise<void> {
  await answered(internalsOf(zk), signal, () => zk.sync(layout.root, { signal }))
}

/** The leader's time costs a write, and the local one is good enough to tell `delayed` from `waiting`. */
export async function wallTime({ zk, time }: Pick<QueueContext, 'zk' | 'time'>, signal: AbortSignal): Promise<number> {
  return (internalsOf(zk).clock as Partial<Clock>).wall?.() ?? (await time.now(signal)).earliest
}
