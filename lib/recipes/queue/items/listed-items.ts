/**
 * `Queue.items`: one page of the items that wait, are delayed or run.
 * - A key, or the names in the folders, choose the items. Only those of the page are read, and their state is checked.
 * - The order follows from the ids alone, so a page can continue after an item that is gone.
 * - Each long listing, and each megabyte of values, has its own turn of the event loop.
 */
import type { ReadValue } from '../../../client/calls/transaction.ts'
import { internalsOf } from '../../../client/session/client-internals.ts'
import { badArguments } from '../../../client/values/client-options.ts'
import { hasCode, ZooKeeperError } from '../../../model/errors.ts'
import { endOfDelay } from '../../../model/tree/background-work.ts'
import { isWhole } from '../../../platform/option-checks.ts'
import { answered, Retry, type WaitOptions } from '../../lease/scope.ts'
import { type AnyClient, childrenOf } from '../../lease/znodes.ts'
import {
  batchBytesMax,
  inBatches,
  inTurns,
  LONG_LISTING,
  sortedEntries,
  stepBytes,
  yieldAfterListing,
  yieldThread,
} from '../batches.ts'
import { lastErrorIn } from '../delivery-record.ts'
import { type ItemState, readStates, revisionOf } from '../item-states.ts'
import { readEntries } from '../queue-claim.ts'
import type { QueueContext } from '../queue-context.ts'
import { sync, wallTime } from '../queue-controls.ts'
import { hashOfKey, hasLaterPut, nextRunOf, readKeys } from '../queue-keys.ts'
import { compareEntries, delayOf, deliveriesOf, priorityOf } from '../queue-layout.ts'

/** An item of a `Queue`, as `items()` has found it. */
export interface ListedItem<T> {
  readonly id: string
  /** Names the put that gave the item its value, because a further put of its key may keep the id. */
  readonly revision: string
  /** An item whose delay is over counts as waiting. */
  readonly status: 'waiting' | 'delayed' | 'running'
  /** Undefined also if the codec or the schema refuses it. With `hasLaterPut`, it is the value of the next run. */
  readonly value: T | undefined
  /**
   * The item is running, and its key was put again since that run began. That put has replaced the stored value. So
   * `value` is the key's next value, and `deliveries` is 0. `remove` ends only the run, and that value stays.
   */
  readonly hasLaterPut: boolean
  readonly priority: number
  /** How often the item was delivered, a running delivery included. */
  readonly deliveries: number
  /** The messages of its last failure, as in the reason of a dead letter. Undefined if no failure has left any. */
  readonly lastError: string | undefined
  /** When it was queued. All times are by the leader's clock. */
  readonly putAt: Date
  /** When its delay or back-off ends. Undefined without one. */
  readonly dueAt: Date | undefined
  /** When its taker took it. Undefined unless it is running. */
  readonly takenAt: Date | undefined
  /** The name of that taker. */
  readonly taker: string | undefined
}

/** Options of `Queue.items`. */
export interface ItemsOptions extends WaitOptions {
  /** Lists only the item of this key, as given to `put`. It reads no other item, however long the queue is. */
  readonly key?: string | undefined
  /** Lists only the items in this state. @default all three */
  readonly status?: ListedItem<unknown>['status'] | undefined
  /** The most items, from 1 to 1000. A shorter list is the last one. @default 100 */
  readonly limit?: number | undefined
  /** The id of the last item of the list before. That item need not exist any more. @default from the first item */
  readonly after?: string | undefined
}

type Status = ListedItem<unknown>['status']

export type ListContext = Pick<QueueContext, 'zk' | 'layout' | 'time' | 'decodeItem'>

export const ITEMS_OPTIONS = ['key', 'status', 'limit', 'after']
const LISTED_STATUSES: readonly Status[] = ['waiting', 'delayed', 'running']
const ITEMS_MAX = 1000
const ITEMS_PER_TURN = 100
const BYTES_PER_TURN = 1024 * 1024

type Folder = 'entries' | 'taken' | 'dead' | 'delayed'

/** An item with this status has a znode in the first folder. The second has the items that are left out. */
const FOLDERS: Readonly<Record<Status | 'all', readonly [Folder, Folder?]>> = {
  waiting: ['entries', 'taken'],
  delayed: ['delayed'],
  running: ['taken', 'dead'],
  all: ['entries', 'dead'],
}

/** What the names in the folders say. */
export interface Listing {
  readonly ids: readonly string[]
  /** By item. */
  readonly delays: Map<string, string>
  readonly now: number
}

interface Candidates extends Listing {
  /** Whether an item of `ids` seems to have the status. */
  readonly fits: (id: string) => boolean
}

export async function readItemPage<T>(
  context: ListContext,
  options: ItemsOptions,
  signal: AbortSignal,
): Promise<ListedItem<T>[]> {
  const { zk } = context
  const { key, status, limit = 100, after } = options
  if (status !== undefined && !LISTED_STATUSES.includes(status))
    throw badArguments(`items: status must be one of ${LISTED_STATUSES.join(', ')}. dead() lists the dead letters`)
  if (!isWhole(limit, 1, ITEMS_MAX))
    throw badArguments(`items: limit must be a whole number from 1 to ${ITEMS_MAX}. Continue with after`)
  if (after !== undefined && typeof after !== 'string') throw badArguments('items: after must be the id of an item')
  if (key !== undefined) return readByKey(context, hashOfKey('items', key), { status, limit, after }, signal)
  const candidates = await findCandidates(context, status, signal)
  const page: ListedItem<T>[] = []
  // Workers may take the first items faster than they are read, so each further choice is larger.
  for (let last = after, most = limit; ; most = Math.min(2 * most, ITEMS_MAX)) {
    const ids = await firstIds(zk, candidates, last, most)
    page.push(...(await readItems<T>(context, { ...candidates, ids }, status, signal, limit - page.length)))
    if (page.length === limit || ids.length < most) return page
    last = ids.at(-1)
  }
}

/** For a tool that shows positions: all items that seem to have this status, in the order of `items`. */
export async function listIds(context: ListContext, status: Status, signal: AbortSignal): Promise<Listing> {
  const { ids, fits, delays, now } = await findCandidates(context, status, signal)
  const fitting: string[] = []
  await inTurns(context.zk, ids, part => fitting.push(...part.filter(fits)))
  return { ids: await sortedEntries(context.zk, fitting), delays, now }
}

/** Leaves out the items that no longer have the status. */
export async function readItems<T>(
  context: ListContext,
  { ids, delays, now }: Listing,
  status: Status | undefined,
  signal: AbortSignal,
  limit = ids.length,
): Promise<ListedItem<T>[]> {
  const items: ListedItem<T>[] = []
  for (let at = 0; at < ids.length && items.length < limit; at += ITEMS_PER_TURN) {
    if (at > 0) await yieldThread(context.zk)
    const states = await readStates(context, ids.slice(at, at + ITEMS_PER_TURN), signal, delays)
    const fitting = states.filter(state => hasStatus(state, status, now)).slice(0, limit - items.length)
    items.push(...(await withValues<T>(context, fitting, now, signal)))
  }
  return items
}

/** It reads again if the key's item changes between the reads, as when its next run gets a new id. */
async function readByKey<T>(
  context: ListContext,
  hash: string,
  { status, limit, after }: ItemsOptions,
  signal: AbortSignal,
): Promise<ListedItem<T>[]> {
  await sync(context, signal)
  for (const retry = new Retry(internalsOf(context.zk), signal); ; await retry.after(undefined)) {
    const { item, others } = (await readKeys(context, [hash], signal)).get(hash)!
    const now = await wallTime(context, signal)
    const states = [...(item ? [item] : []), ...(await readStates(context, others, signal))]
      .filter(state => hasStatus(state, status, now) && (!after || compareEntries(state.id, after) > 0))
      .sort((a, b) => compareEntries(a.id, b.id))
      .slice(0, limit)
    const items = await withValues<T>(context, states, now, signal)
    if (items.length === states.length) return items
  }
}

async function findCandidates(
  context: ListContext,
  status: Status | undefined,
  signal: AbortSignal,
): Promise<Candidates> {
  const { zk } = context
  const [including, excluding] = FOLDERS[status ?? 'all']
  const names = await listFolders(
    context,
    [...new Set([including, excluding ?? including, 'delayed'] as const)],
    signal,
  )
  const [delays, excluded] = [new Map<string, string>(), new Set<string>()]
  await inTurns(zk, names.get('delayed')!, part => {
    for (const name of part) delays.set(delayOf(name).id, name)
  })
  await inTurns(zk, excluding === undefined ? [] : names.get(excluding)!, part => {
    for (const id of part) excluded.add(id)
  })
  const now = delays.size === 0 ? 0 : await wallTime(context, signal)
  const fits = (id: string): boolean => {
    const delay = delays.get(id)
    if (delay === undefined || status === undefined) return !excluded.has(id)
    return status === (endOfDelay(delay) <= now ? 'waiting' : 'delayed')
  }
  return { ids: including === 'delayed' ? [...delays.keys()] : names.get(including)!, fits, delays, now }
}

/** Short listings share a round trip. */
async function listFolders(
  context: ListContext,
  folders: readonly Folder[],
  signal: AbortSignal,
): Promise<Map<Folder, string[]>> {
  const { zk, layout } = context
  const [, stats] = await Promise.all([
    sync(context, signal),
    answered(internalsOf(zk), signal, () => Promise.all(folders.map(folder => zk.exists(layout[folder], { signal })))),
  ])
  const names = new Map<Folder, string[]>()
  const list = async (folder: Folder): Promise<void> => {
    names.set(folder, await childrenOf(zk, layout[folder], signal, false))
    await yieldAfterListing(zk, names.get(folder)!)
  }
  const size = stats.reduce((sum, stat) => sum + (stat?.numChildren ?? 0), 0)
  if (size <= LONG_LISTING) await Promise.all(folders.map(list))
  else for (const folder of folders) await list(folder)
  return names
}

/** The first candidates after an id, in order. It sorts only those that may be among them. */
async function firstIds(zk: AnyClient, { ids, fits }: Candidates, after: string | undefined, most: number) {
  let first: string[] = []
  await inTurns(zk, ids, part => {
    const before = first[most - 1]
    const isAmong = (id: string): boolean =>
      (before === undefined || compareEntries(id, before) < 0) && (!after || compareEntries(id, after) > 0) && fits(id)
    first = first.concat(part.filter(isAmong)).sort(compareEntries).slice(0, most)
  })
  return first
}

function hasStatus(state: ItemState, status: Status | undefined, now: number): boolean {
  const found = statusAt(state, now)
  return found !== undefined && found === (status ?? found)
}

/** Undefined for an item that is gone or dead. */
export function statusAt({ status, delay }: ItemState, now: number): Status | undefined {
  if (status === 'dead') return undefined
  return status === 'delayed' && delay !== undefined && endOfDelay(delay) <= now ? 'waiting' : status
}

/** Leaves out the items that have gone since their states were read. */
async function withValues<T>(
  context: ListContext,
  states: readonly ItemState[],
  now: number,
  signal: AbortSignal,
): Promise<ListedItem<T>[]> {
  const { zk, layout } = context
  const bytes = 2 * stepBytes(zk, layout.root)
  const requestBytesMax = batchBytesMax(zk)
  const shareOf = ({ entry }: ItemState) => Math.max(bytes / requestBytesMax, entry!.dataLength / BYTES_PER_TURN)
  const items: ListedItem<T>[] = []
  for (const [at, batch] of inBatches(states, 1, shareOf).entries()) {
    if (at > 0) await yieldThread(zk)
    const ids = batch.map(({ id }) => id)
    const entries = await answered(internalsOf(zk), signal, () => readEntries(context, ids, signal))
    for (const [index, entry] of entries.entries()) {
      if (hasCode(entry, 'NO_NODE')) continue
      if (entry instanceof ZooKeeperError) throw entry
      const state = batch[index]!
      // That run has ended, and a put has given its id to another value.
      if (state.status === 'running' && entry.stat.czxid !== state.entry!.czxid) continue
      items.push(listed(context, state, entry, now))
    }
  }
  return items
}

/** The revision and the value come from one read. */
function listed<T>(
  context: ListContext,
  state: ItemState,
  { value, stat, pointer }: ReadValue<Uint8Array> & Pick<ItemState, 'pointer'>,
  now: number,
): ListedItem<T> {
  const { id, status, lock, taker, delay, record } = state
  const isRun = hasLaterPut({ status, pointer, lock })
  // The entry counts a put during a run as a claim that was given up, so its count does not hold for that put.
  const isReplaced = nextRunOf(pointer) !== undefined
  return {
    id,
    // The row stands for the run. A later put has replaced the zxid of the run's own, so the entry's names it.
    revision: String(isRun ? stat.czxid : revisionOf(stat, pointer)),
    status: statusAt(state, now)!,
    value: decoded<T>(context, id, value),
    hasLaterPut: isRun,
    priority: priorityOf(id),
    deliveries: isReplaced ? Number(status === 'running' && !isRun) : deliveriesOf(stat),
    lastError: lastErrorIn(record?.value),
    putAt: new Date(pointer?.stat.mtime ?? stat.ctime),
    dueAt: delay === undefined ? undefined : new Date(endOfDelay(delay)),
    takenAt: status === 'running' ? new Date(lock!.ctime) : undefined,
    taker,
  }
}

function decoded<T>({ decodeItem, layout }: ListContext, id: string, data: Uint8Array | undefined): T | undefined {
  try {
    return decodeItem(data, layout.entry(id)) as T
  } catch {
    // A worker logs that error, and counts a failure.
    return undefined
  }
}
