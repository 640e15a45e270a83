/**
 * The calls that change all items in one state: `purge`, `putBackAll` and `discardAll` (K22).
 * - A call lists the items first, and changes only those that were in that state then, or at its `upTo`.
 * - It works in small rounds, so that a peer in the same thread goes on. After a conflict, it writes smaller batches.
 * - It waits for the store once, at its end, even if it has changed nothing. An earlier call may have done its work.
 */
import type { MultiOp } from '../../client/calls/transaction.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { isWhole } from '../../platform/option-checks.ts'
import { callsAtOnce } from '../lease/concurrency-limit.ts'
import { answered, inDoubt, Retry, unlessAborted, type WaitOptions } from '../lease/scope.ts'
import { childrenOf } from '../lease/znodes.ts'
import { batchBytesMax, inBatches, sortedEntries, stepBytes, yieldThread } from './batches.ts'
import { putBackSteps } from './dead-letters.ts'
import { wasWaitingAt } from './delivery-record.ts'
import { type ItemState, readStates, removalSteps } from './item-states.ts'
import type { QueueContext, RunStep } from './queue-context.ts'
import { sync, writeOnce } from './queue-controls.ts'
import { keyRemovalSteps } from './queue-keys.ts'
import { hashOf } from './queue-layout.ts'

/**
 * Options of `purge`, `putBackAll` and `discardAll` of a `Queue`. A tool uses them to change no more than its user has
 * confirmed. Without `timeout`, the client's timeout limits each step of the call.
 */
export interface BulkOptions extends WaitOptions {
  /** The most items to change. @default all */
  readonly limit?: number | undefined
  /** A zxid. An item stays if it was running at that zxid, or was put or has died after it. @default no limit */
  readonly upTo?: bigint | undefined
}

interface Listing {
  readonly ids: string[]
  readonly limit: number
  readonly upTo: bigint
}

/** What a call does to all items. */
interface Change {
  /** Whether the item is in the state that the call changes, and was in it at that zxid. */
  readonly fits: (item: ItemState, upTo: bigint) => boolean
  readonly bytesOf: (item: ItemState, bytesOfStep: number) => number
  /** The steps of each batch. */
  readonly stepsOf: (batches: readonly ItemState[][], signal: AbortSignal) => Promise<MultiOp<Uint8Array>[][]>
}

const ITEMS_PER_ROUND = 250
const WRITES_AT_ONCE = 2
/** After this many conflicts in a row, a write has one item, and the call backs off. */
const SPLITS_MAX = 4
const SPLIT_INTO = 4

/** @param listed is called once later puts are safe from this call */
export async function purge(
  context: QueueContext,
  options: BulkOptions,
  runStep: RunStep,
  listed: () => void,
): Promise<number> {
  const { entries, taken } = context.layout
  // The end of a delivery changes no child of `entries`.
  const listing = await runStep(signal => listItems('purge', context, [entries, taken], options, signal))
  listed()
  // The workers begin at the other end.
  listing.ids.reverse()
  return changeAll(context, listing, runStep, removal(context, wasQueuedAt))
}

export async function putBackAll(context: QueueContext, options: BulkOptions, runStep: RunStep): Promise<number> {
  const listing = await runStep(signal => listItems('putBackAll', context, [context.layout.dead], options, signal))
  return changeAll(context, listing, runStep, {
    fits: wasDeadAt,
    bytesOf: ({ id, entry }, bytesOfStep) =>
      (hashOf(id) === undefined ? 4 : 8) * bytesOfStep + (entry?.dataLength ?? 0),
    stepsOf: (batches, signal) => putBackSteps(context, batches, signal),
  })
}

export async function discardAll(context: QueueContext, options: BulkOptions, runStep: RunStep): Promise<number> {
  const listing = await runStep(signal => listItems('discardAll', context, [context.layout.dead], options, signal))
  return changeAll(context, listing, runStep, removal(context, wasDeadAt))
}

function wasQueuedAt({ status, pointer, entry, record }: ItemState, zxid: bigint): boolean {
  if (status !== 'waiting' && status !== 'delayed') return false
  return (pointer?.stat.mzxid ?? entry!.czxid) <= zxid && wasWaitingAt(zxid, entry!, record?.value)
}

function wasDeadAt({ hasLetter, lock }: ItemState, zxid: bigint): boolean {
  return hasLetter && (lock?.czxid ?? 0n) <= zxid
}

function removal({ layout, folders }: QueueContext, fits: Change['fits']): Change {
  return {
    fits,
    bytesOf: ({ id }, bytesOfStep) => (hashOf(id) === undefined ? 4 : 7) * bytesOfStep,
    stepsOf: async (batches, signal) => {
      const acl = await folders.acl(signal)
      const stepsOf = (item: ItemState) => [...removalSteps(layout, item, acl), ...keyRemovalSteps(layout, item)]
      return batches.map(items => items.flatMap(stepsOf))
    },
  }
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
    childrenOf(zk, folders[0], signal, false),
  ])
  const last = stats.reduce((most, stat) => (stat && stat.pzxid > most ? stat.pzxid : most), 0n)
  return { ids: await sortedEntries(zk, ids), limit, upTo: upTo !== undefined && upTo < last ? upTo : last }
}

/** Resolves with the number of changed items. An error after the first change has the outcome `unknown`. */
async function changeAll(
  context: QueueContext,
  { ids, limit, upTo }: Listing,
  runStep: RunStep,
  change: Change,
): Promise<number> {
  const { zk, layout, folders } = context
  const internals = internalsOf(zk)
  const withoutWait = { ...context, durableZk: zk }
  const delays = new Map<string, string>()
  const changed = new Set<string>()
  const ended = new AbortController()
  /** Each wait begins behind its write, so that it notices a restore that loses this write. */
  const storeWaits: Promise<void>[] = []

  const beginStoreWait = (): void => {
    const stored = internals.durability.stored(undefined, ended.signal)
    // The end of the call reports it.
    stored.catch(() => undefined)
    storeWaits.push(stored)
  }

  const write = async (batches: readonly ItemState[][], signal: AbortSignal): Promise<unknown> => {
    const writes = (await change.stepsOf(batches, signal)).map(async (steps, at) => {
      const conflict = await writeOnce(withoutWait, steps, signal)
      if (conflict === undefined) for (const { id } of batches[at]!) changed.add(id)
      else for (const { id } of batches[at]!) delays.delete(id)
      return conflict
    })
    await Promise.allSettled(writes)
    beginStoreWait()
    return (await Promise.all(writes)).find(Boolean)
  }

  const round = async (some: readonly string[], signal: AbortSignal): Promise<void> => {
    const retry = new Retry(internals, signal)
    for (let left = some, splits = 0; left.length > 0 && changed.size < limit; splits++) {
      const items = (await readStates(context, left, signal, delays)).filter(item => change.fits(item, upTo))
      const bytes = stepBytes(zk, layout.root, folders.lastAcl)
      const bytesMax = batchBytesMax(zk) / SPLIT_INTO ** splits
      const batches = inBatches(items.slice(0, limit - changed.size), bytesMax, item => change.bytesOf(item, bytes))
      let conflict: unknown
      while (batches.length > 0)
        conflict = (await write(batches.splice(0, callsAtOnce(internals, WRITES_AT_ONCE)), signal)) ?? conflict
      left = items.flatMap(({ id }) => (changed.has(id) ? [] : id))
      if (conflict !== undefined && splits >= SPLITS_MAX) await retry.after(conflict)
    }
  }

  try {
    for (let at = 0; at < ids.length && changed.size < limit; at += ITEMS_PER_ROUND) {
      if (ids.length > ITEMS_PER_ROUND) await yieldThread(zk)
      await runStep(signal => round(ids.slice(at, at + ITEMS_PER_ROUND), signal))
    }
    beginStoreWait()
    for (const stored of storeWaits) await runStep(signal => unlessAborted(signal, stored))
  } catch (error) {
    throw changed.size > 0 ? inDoubt(error) : error
  } finally {
    ended.abort()
  }
  return changed.size
}
