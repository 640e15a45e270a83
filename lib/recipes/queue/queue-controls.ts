/**
 * What an operator does to a queue, and the calls for one key (K21, K22).
 * - No call touches a running item.
 * - A call on all items lists them first. It changes no item that is put later, so it ends beside any producer.
 * - Its writes have many items each, and are pipelined. After a conflict, it reads again and writes smaller ones.
 */
import { type MultiOp, op } from '../../client/calls/transaction.js'
import { internalsOf } from '../../client/session/client-internals.js'
import { badArguments } from '../../client/values/client-options.js'
import { raw } from '../../client/values/codec.js'
import { endOfDelay, queueFigures } from '../../model/tree/background-work.js'
import { joinPath } from '../../model/tree/path.js'
import type { Clock } from '../../platform/clock.js'
import { isWhole } from '../../platform/option-checks.js'
import { NEVER_ABORTS } from '../../platform/waits.js'
import { callsAtOnce } from '../lease/concurrency-limit.js'
import { inOneSession, once } from '../lease/once.js'
import { answered, inDoubt, isUnknown, Retry, unlessAborted, untilDone, type WaitOptions } from '../lease/scope.js'
import { childrenOf, uuid } from '../lease/znodes.js'
import { lacksSpace } from '../refused-writes.js'
import { batchBytesMax, inBatches, stepBytes } from './batches.js'
import { putBackSteps } from './dead-letters.js'
import { type ItemState, type ItemStatus, isConflict, readStates, removalSteps, unlessMissing } from './item-states.js'
import type { QueueContext } from './queue-context.js'
import { keyRemovalSteps, nextRunOf, readKeys } from './queue-keys.js'
import { compareEntries, hashOf } from './queue-layout.js'

/** How many items of a `Queue` are in each state. */
export type QueueCounts = Readonly<Record<ItemStatus, number>>

/** Options of `Queue.purge` and `Queue.putBackAll`. A tool uses them to change no more than its user has confirmed. */
export interface BulkOptions extends WaitOptions {
  /** The most items to change. @default all */
  readonly limit?: number | undefined
  /** A zxid. An item that was put after it stays, as does a letter that has died after it. @default no limit */
  readonly upTo?: bigint | undefined
}

type Steps = MultiOp<Uint8Array>[]

interface Listing {
  readonly ids: string[]
  readonly limit: number
  readonly upTo: bigint
}

/** What a call does to all items. */
interface Change {
  /** When the item got into the state that the call changes. Undefined if it is in another one. */
  readonly since: (item: ItemState) => bigint | undefined
  readonly bytesOf: (item: ItemState, bytesOfStep: number) => number
  /** The steps of each batch. */
  readonly stepsOf: (batches: readonly ItemState[][]) => Promise<Steps[]>
}

const ITEMS_PER_ROUND = 2000
/** Writes that are in flight together share one round trip to a store. */
const WRITES_AT_ONCE = 16
/** After this many conflicts in a row, a write has one item, and the call backs off. */
const SPLITS_MAX = 4
const SPLIT_INTO = 4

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
  const [delays, ...folders] = await answered(internalsOf(zk), signal, () =>
    zk.withCodec(raw).multiRead(steps, { signal }),
  )
  const [entries = 0, taken = 0, letters = 0] = folders.map(folder => unlessMissing(folder)?.stat.numChildren)
  const delayEnds = unlessMissing(delays)?.children.map(endOfDelay) ?? []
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
  for (const retry = new Retry(internalsOf(zk), signal); ; ) {
    const { item } = (await readKeys(context, [hash], signal)).get(hash)!
    if (item?.status === undefined || item.status === 'running') return false
    const steps = [...removalSteps(layout, item, await folders.acl(signal)), ...keyRemovalSteps(layout, item)]
    const conflict = await writeOnce(context, steps, signal)
    if (conflict === undefined) return true
    await retry.after(conflict)
  }
}

/** @param listed is called once later puts are safe from this call */
export async function purge(
  context: QueueContext,
  options: BulkOptions,
  signal: AbortSignal,
  listed: () => void,
): Promise<number> {
  const { layout, folders } = context
  // A put on a running item changes neither folder. But that item waits only after it has lost its lock.
  const listing = await listItems('purge', context, [layout.entries, layout.taken], options, signal)
  listed()
  // The workers begin at the other end.
  listing.ids.reverse()
  return changeAll(context, listing, signal, {
    since: ({ status, pointer, entry }) =>
      status === 'waiting' || status === 'delayed' ? (pointer?.stat.mzxid ?? entry!.czxid) : undefined,
    bytesOf: ({ id }, bytesOfStep) => (hashOf(id) === undefined ? 4 : 7) * bytesOfStep,
    stepsOf: async batches => {
      const acl = await folders.acl(signal)
      const stepsOf = (item: ItemState) => [...removalSteps(layout, item, acl), ...keyRemovalSteps(layout, item)]
      return batches.map(items => items.flatMap(stepsOf))
    },
  })
}

export async function putBackAll(context: QueueContext, options: BulkOptions, signal: AbortSignal): Promise<number> {
  const listing = await listItems('putBackAll', context, [context.layout.dead], options, signal)
  return changeAll(context, listing, signal, {
    since: ({ hasLetter, lock }) => (hasLetter ? (lock?.czxid ?? 0n) : undefined),
    bytesOf: ({ id, entry }, bytesOfStep) =>
      (hashOf(id) === undefined ? 4 : 8) * bytesOfStep + (entry?.dataLength ?? 0),
    stepsOf: batches => putBackSteps(context, batches, signal),
  })
}

/** Lists the first folder. What has come after the last change of the folders' children counts as later. */
async function listItems(
  call: string,
  context: QueueContext,
  folders: readonly [string, ...string[]],
  { limit = Number.MAX_SAFE_INTEGER, upTo }: BulkOptions,
  signal: AbortSignal,
): Promise<Listing> {
  const { zk } = context
  if (!isWhole(limit, 0, Number.MAX_SAFE_INTEGER)) throw badArguments(`${call}: limit must be a whole number from 0`)
  if (upTo !== undefined && typeof upTo !== 'bigint')
    throw badArguments(`${call}: upTo must be a zxid, which is a bigint`)
  await sync(context, signal)
  const [stats, ids] = await Promise.all([
    answered(internalsOf(zk), signal, () => Promise.all(folders.map(folder => zk.exists(folder, { signal })))),
    childrenOf(zk, folders[0], signal),
  ])
  const last = stats.reduce((most, stat) => (stat && stat.pzxid > most ? stat.pzxid : most), 0n)
  return { ids: ids.sort(compareEntries), limit, upTo: upTo !== undefined && upTo < last ? upTo : last }
}

/** Resolves with the number of changed items. An error after the first change has the outcome `unknown`. */
async function changeAll(
  context: QueueContext,
  { ids, limit, upTo }: Listing,
  signal: AbortSignal,
  change: Change,
): Promise<number> {
  const { zk, layout, folders } = context
  const internals = internalsOf(zk)
  const delays = new Map<string, string>()
  const changed = new Set<string>()

  const write = async (batches: readonly ItemState[][]): Promise<unknown> => {
    const writes = (await change.stepsOf(batches)).map(async (steps, at) => {
      const conflict = await writeOnce(context, steps, signal)
      if (conflict === undefined) for (const { id } of batches[at]!) changed.add(id)
      else for (const { id } of batches[at]!) delays.delete(id)
      return conflict
    })
    await Promise.allSettled(writes)
    return (await Promise.all(writes)).find(Boolean)
  }

  const fits = (item: ItemState): boolean => {
    const since = change.since(item)
    return since !== undefined && since <= upTo
  }

  const round = async (some: readonly string[]): Promise<void> => {
    const retry = new Retry(internals, signal)
    for (let left = some, splits = 0; left.length > 0 && changed.size < limit; splits++) {
      const items = (await readStates(context, left, signal, delays)).filter(fits)
      const bytes = stepBytes(zk, layout.root, folders.lastAcl)
      const bytesMax = batchBytesMax(zk) / SPLIT_INTO ** splits
      const batches = inBatches(items.slice(0, limit - changed.size), bytesMax, item => change.bytesOf(item, bytes))
      let conflict: unknown
      while (batches.length > 0) {
        // A value may be as large as a whole request.
        const together = inBatches(
          batches.slice(0, callsAtOnce(internals, WRITES_AT_ONCE)),
          WRITES_AT_ONCE * batchBytesMax(zk),
          batch => batch.reduce((sum, item) => sum + change.bytesOf(item, bytes), 0),
        )[0]!
        conflict = (await write(batches.splice(0, together.length))) ?? conflict
      }
      left = items.flatMap(({ id }) => (changed.has(id) ? [] : id))
      if (conflict !== undefined && splits >= SPLITS_MAX) await retry.after(conflict)
    }
  }

  try {
    for (let at = 0; at < ids.length; at += ITEMS_PER_ROUND) await round(ids.slice(at, at + ITEMS_PER_ROUND))
  } catch (error) {
    throw changed.size > 0 ? inDoubt(error) : error
  }
  return changed.size
}

/**
 * Resolves with the conflict that has prevented the write, if any.
 * Any step could also fail because of a taker. So the write creates a receipt, which tells a retry what has happened.
 */
async function writeOnce(
  { zk, durableZk, layout, folders }: QueueContext,
  steps: Steps,
  signal: AbortSignal,
): Promise<unknown> {
  const internals = internalsOf(zk)
  const receipt = joinPath(layout.puts, uuid(internals.random))
  const all = [op.create<Uint8Array>(receipt, undefined, { ephemeral: true, acl: folders.lastAcl }), ...steps]
  const write = inOneSession(internals, () => durableZk.withCodec(raw).multi(all, { signal }))
  let conflict: unknown
  try {
    await once(internals, signal, 'NODE_EXISTS', write).catch(error => {
      const deletes = lacksSpace(error) && !isUnknown(error) ? onlyDeletes(steps) : undefined
      if (deletes === undefined) throw error
      // Without a receipt, a lost answer has the outcome `unknown`.
      return durableZk.withCodec(raw).multi([op.check(layout.entries), ...deletes], { signal })
    })
  } catch (error) {
    if (!isConflict(error)) throw error
    conflict = error
  } finally {
    // If this fails, the receipt goes with the session.
    const discard = () => answered(internals, NEVER_ABORTS, () => zk.delete(receipt, { ifExists: true }))
    if (conflict === undefined) await unlessAborted(signal, discard()).catch(() => undefined)
  }
  return conflict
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
async function sync({ zk, layout }: QueueContext, signal: AbortSignal): Promise<void> {
  await answered(internalsOf(zk), signal, () => zk.sync(layout.root, { signal }))
}

/** The leader's time costs a write, and the local one is good enough to tell `delayed` from `waiting`. */
async function wallTime({ zk, time }: QueueContext, signal: AbortSignal): Promise<number> {
  return (internalsOf(zk).clock as Partial<Clock>).wall?.() ?? (await time.now(signal)).earliest
}
