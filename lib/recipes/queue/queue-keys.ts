/**
 * Items with a key (K21). The pointer `keys/<hash>/<entry>` names the key's item, and changes in its transactions.
 * - No two items get the same name. So a step on a pointer cannot hit a later item of the key.
 * - A put on a running item overwrites its value, and writes the next run into the pointer. The taker ends the item
 *   only at the pointer's version of its claim. Otherwise it, or the taker after a crash, queues the next run.
 * - kazoo would delete that value unseen. So if it holds the item, a put creates another one.
 * - An item without its pointer is outdated. A taker removes it, and does not run it.
 * - An import of release 0.13 may have given a key two pointers. Their items run in turn, until a put outdates both.
 */
import { createHash } from 'node:crypto'
import { type MultiOp, op, type ReadValue } from '../../client/calls/transaction.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { raw, text } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import { hasCode, type ZooKeeperError } from '../../model/errors.ts'
import { parseAs } from '../../model/members/member-list.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath, parentOf } from '../../model/tree/path.ts'
import { isWhole } from '../../platform/option-checks.ts'
import type { TimeBounds } from '../lease/leader-time.ts'
import { answered, Retry } from '../lease/scope.ts'
import { childrenOf, uuid } from '../lease/znodes.ts'
import { type ItemState, type ReadContext, readStates, removalSteps, unlessMissing } from './item-states.ts'
import type { QueueContext } from './queue-context.ts'
import {
  HASH_LENGTH,
  hashOf,
  keyedEntry,
  lengthData,
  nextNumber,
  priorityOf,
  type QueueLayout,
} from './queue-layout.ts'

type Steps = MultiOp<Uint8Array>[]

/** Ends the name of a lease whose taker knows keys. */
export const KEYED_LEASE = '-keyed'
const KEYS_AT_ONCE = 100

export interface KeyState {
  readonly hash: string
  readonly exists: boolean
  /** The item that the key's pointer names. */
  readonly item: ItemState | undefined
  /** The items of further pointers. */
  readonly others: readonly string[]
}

/** What a put asks for. `now` is needed with a delay. */
export interface KeyedValue {
  readonly data: Uint8Array | undefined
  readonly priority: number
  readonly delay: number
  readonly now: TimeBounds | undefined
}

/** Where a new item goes. `number` is the next sequence number of `entries/`. */
export interface Placement {
  readonly acl: Acl
  readonly number: number
}

/** The data of a pointer after a put on a running item. `until` is 0 without a delay. */
interface NextRun {
  readonly priority: number
  readonly delay: number
  readonly until: number
}

/** Throws BAD_ARGUMENTS unless the key is a string. UTF-8 would give all lone surrogates the same bytes. */
export function hashOfKey(call: string, key: unknown): string {
  if (typeof key !== 'string') throw badArguments(`${call}: key must be a string, not ${typeof key}`)
  return createHash('sha256').update(key, 'utf16le').digest('base64url').slice(0, HASH_LENGTH)
}

/** The zxid of the put that gave an item its value. The pointer of a next run names it, since a taker wrote that. */
export function putOf({
  stat,
  pointer,
}: {
  readonly stat: Stat
  readonly pointer: ReadValue<Uint8Array> | undefined
}): bigint {
  if (pointer === undefined) return stat.czxid
  const named = pointer.value?.length ? parseAs(namesPut, new TextDecoder().decode(pointer.value)) : undefined
  return named === undefined ? pointer.stat.mzxid : BigInt(named.put)
}

function namesPut(value: unknown): value is { readonly put: string } {
  return /^\d{1,19}$/.test(Object(value).put)
}

export function nextRunOf(pointer: ReadValue<Uint8Array> | undefined): NextRun | undefined {
  return pointer?.value?.length ? parseAs(isNextRun, new TextDecoder().decode(pointer.value)) : undefined
}

/** Whether a taker has claimed the item, and a put of its key has come since. */
export function hasLaterPut({ status, pointer, lock }: Pick<ItemState, 'status' | 'pointer' | 'lock'>): boolean {
  return status === 'running' && nextRunOf(pointer) !== undefined && pointer!.stat.mzxid > lock!.czxid
}

function isNextRun(value: unknown): value is NextRun {
  const { priority, delay, until } = Object(value)
  return isWhole(priority, 0, 999) && delay >= 0 && until >= 0
}

export async function readKeys(
  context: ReadContext,
  hashes: readonly string[],
  signal: AbortSignal,
): Promise<Map<string, KeyState>> {
  const { zk, layout } = context
  const internals = internalsOf(zk)
  const keys = new Map<string, KeyState>()
  const retry = new Retry(internals, signal)
  for (const left = [...hashes]; left.length > 0;) {
    const some = left.splice(0, KEYS_AT_ONCE)
    const steps = some.map(hash => op.getChildren(layout.key(hash)))
    const results = await answered(internals, signal, () => zk.multiRead(steps, { signal }))
    const names = results.map(result => unlessMissing(result)?.children)
    const pointers = names.map((each = [], at) => each.filter(id => hashOf(id) === some[at]))
    const ids = pointers.map(([first]) => first)
    const items = await readStates(
      context,
      ids.flatMap(id => id ?? []),
      signal,
    )
    for (const [at, hash] of some.entries()) {
      const item = ids[at] === undefined ? undefined : items.shift()
      if (item !== undefined && item.pointer === undefined) left.push(hash)
      else keys.set(hash, { hash, exists: names[at] !== undefined, item, others: pointers[at]!.slice(1) })
    }
    if (some.some(hash => !keys.has(hash))) await retry.after(undefined)
  }
  return keys
}

/** Whether a put makes the queue longer. */
export function addsItem({ item }: KeyState): boolean {
  return item?.status === undefined || (item.status === 'running' && !item.lease?.endsWith(KEYED_LEASE))
}

/** The steps of a put. They fail if the key's item has left the state that was read. */
export function putSteps(context: ReadContext, key: KeyState, value: KeyedValue, placement: Placement): Steps {
  return [...outdatingSteps(context.layout, key.others), ...replacementSteps(context, key, value, placement)]
}

/** Takers then remove these items, and do not run them. */
export function outdatingSteps(layout: QueueLayout, ids: readonly string[]): Steps {
  return ids.map(id => op.delete(layout.pointer(id)))
}

function replacementSteps(context: ReadContext, key: KeyState, value: KeyedValue, placement: Placement): Steps {
  const { layout } = context
  const { hash, exists, item } = key
  const { data, priority, delay, now } = value
  const { acl } = placement
  const created = () => newItemSteps(context, hash, value, placement)
  if (item === undefined)
    return [...(exists ? [] : [op.create<Uint8Array>(layout.key(hash), undefined, { acl })]), ...created()]
  const [entry, pointer] = [layout.entry(item.id), layout.pointer(item.id)]
  if (item.status === undefined) return [op.delete(pointer), ...created()]
  if (addsItem(key)) return [op.check(layout.lock(item.id)), op.delete(pointer), ...created()]
  if (item.status === 'running') {
    const next: NextRun = { priority, delay, until: delay === 0 ? 0 : Math.ceil(now!.latest + delay) }
    return [
      op.check(joinPath(entry, item.lease!)),
      op.set(entry, data),
      op.set(pointer, text.encode(JSON.stringify(next))),
    ]
  }
  const removal = removalSteps(layout, item, acl)
  // The item keeps its name, or repeated puts would keep it from its turn. The new znode has no deliveries.
  if (item.status === 'waiting' && delay === 0 && priority === priorityOf(item.id))
    return [...removal, op.create(entry, data, { acl }), op.set<Uint8Array>(pointer)]
  return [...removal, op.delete(pointer), ...created()]
}

/** Creates an item and its pointer. The key's znode must exist, and have no other pointer. */
export function newItemSteps(
  { zk, layout }: ReadContext,
  hash: string,
  { data, priority, delay, now }: KeyedValue,
  { acl, number }: Placement,
  pointerData?: Uint8Array,
): Steps {
  const position = delay === 0 ? { number } : { until: now!.latest + delay }
  const id = keyedEntry(priority, position, uuid(internalsOf(zk).random).slice(0, 8), hash)
  return [
    ...(delay === 0 ? [] : layout.park(id, now!, delay, acl, lengthData(now!, delay))),
    op.create(layout.pointer(id), pointerData, { acl }),
    op.create(layout.entry(id), data, { acl }),
  ]
}

/** Deletes the key of an item. The first step fails if a put has come since the pointer was read. */
export function keyRemovalSteps(layout: QueueLayout, { id, pointer }: Pick<ItemState, 'id' | 'pointer'>): Steps {
  if (pointer === undefined) return []
  const path = layout.pointer(id)
  return [op.delete(path, { version: pointer.stat.version }), op.delete(parentOf(path))]
}

/** Writes steps that come from `keyRemovalSteps`. If a key has a further pointer, it writes them without its delete. */
export async function keepingUsedKeys<Step extends MultiOp<unknown>>(
  layout: QueueLayout,
  steps: readonly Step[],
  write: (steps: Step[]) => Promise<unknown>,
): Promise<void> {
  try {
    await write([...steps])
  } catch (error) {
    const { path = '/' } = Object(error) as ZooKeeperError
    const isKey = hasCode(error, 'NOT_EMPTY') && parentOf(path) === layout.keys
    const at = isKey ? steps.findIndex(step => step.path === path) : -1
    if (at === -1) throw error
    await keepingUsedKeys(layout, steps.toSpliced(at, 1), write)
  }
}

/**
 * Replaces a held item by its next run, or removes an outdated one. The first step fails after a further put.
 * @param mayGrow if false, the item itself waits for the next run's delay, which adds no znode. Its next taker goes on.
 */
export async function nextRunSteps(
  context: QueueContext,
  id: string,
  signal: AbortSignal,
  mayGrow = true,
): Promise<Steps> {
  const { zk, layout, folders, time } = context
  const reads = [layout.pointer(id), layout.entry(id), layout.entries].map(path => op.get(path))
  const results = await answered(internalsOf(zk), signal, () => zk.withCodec(raw).multiRead(reads, { signal }))
  const [pointer, entry, entries] = results.map(result => unlessMissing(result))
  const removal = [op.delete(layout.entry(id)), op.delete(layout.lock(id))]
  if (pointer === undefined || entry === undefined || entries === undefined) return removal
  const { priority = priorityOf(id), delay: whole = 0, until = 0 } = nextRunOf(pointer) ?? {}
  const now = whole === 0 ? undefined : await time.now(signal)
  // The time is too late if a clock was ahead at the put.
  const delay = now === undefined || until <= now.earliest ? 0 : Math.min(whole, Math.max(1, until - now.latest))
  const acl = await folders.acl(signal)
  const { version } = pointer.stat
  if (!mayGrow && delay > 0)
    return [
      op.check(layout.pointer(id), { version }),
      op.delete(layout.lock(id)),
      ...layout.park(id, now!, delay, acl, lengthData(now!, delay)),
    ]
  const put = text.encode(JSON.stringify({ put: String(putOf({ stat: entry.stat, pointer })) }))
  const placement = { acl, number: nextNumber(entries.stat) }
  return [
    op.delete(layout.pointer(id), { version }),
    ...removal,
    ...newItemSteps(context, hashOf(id)!, { data: entry.value, priority, delay, now }, placement, put),
  ]
}

/**
 * Deletes what takers that know no keys have left: keys whose item is gone, and outdated items that are not running.
 * It never rejects, because a later sweep finds the same znodes.
 *
 * @param ids the items that may be outdated
 */
export async function sweepKeys(
  context: QueueContext,
  hashes: readonly string[],
  ids: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { zk, layout, folders } = context
  const write = (steps: Steps) => keepingUsedKeys(layout, steps, kept => zk.withCodec(raw).multi(kept, { signal }))
  try {
    const acl = await folders.acl(signal)
    const keys = [...(await readKeys(context, hashes, signal)).values()]
    const items = await readStates(context, ids, signal)
    const writes = [
      ...keys.flatMap(({ item }) => (item && item.status === undefined ? [keyRemovalSteps(layout, item)] : [])),
      ...items
        .filter(({ pointer, status }) => pointer === undefined && status !== undefined && status !== 'running')
        .map(item => removalSteps(layout, item, acl)),
    ]
    while (writes.length > 0) await Promise.allSettled(writes.splice(0, KEYS_AT_ONCE).map(write))
  } catch {}
}

/** For a producer, since no taker sweeps a queue whose takers are all kazoo's. */
export async function sweepAllKeys(context: QueueContext, signal: AbortSignal): Promise<void> {
  const { zk, layout } = context
  const [hashes, ids] = await Promise.all([childrenOf(zk, layout.keys, signal), childrenOf(zk, layout.entries, signal)])
  const used = new Set(ids.map(hashOf))
  await sweepKeys(
    context,
    hashes.filter(hash => !used.has(hash)),
    [],
    signal,
  )
}
