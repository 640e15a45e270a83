/**
 * `Queue.remove`: deletes one listed item, in one transaction (K24).
 * - The transaction fails if the item's key has got another put, or the item has left the state that was read.
 * - It deletes the lease of a running item too, so that the taker can no longer finish it.
 * - If a later put waits for the end of the listed run, only that run ends.
 */
import { type MultiOp, op } from '../../../client/calls/transaction.ts'
import { internalsOf } from '../../../client/session/client-internals.ts'
import { badArguments } from '../../../client/values/client-options.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { joinPath, validatePath } from '../../../model/tree/path.ts'
import { Retry, type WaitOptions } from '../../lease/scope.ts'
import type { AnyClient } from '../../lease/znodes.ts'
import { type ItemState, readStates, removalSteps, revisionOf, withLease } from '../item-states.ts'
import type { QueueContext } from '../queue-context.ts'
import { sync, writeOnce } from '../queue-controls.ts'
import { hasLaterPut, keyRemovalSteps } from '../queue-keys.ts'
import { delayName, hashOf, QueueLayout } from '../queue-layout.ts'
import type { ListedItem } from './listed-items.ts'

/** Options of `Queue.remove`. */
export interface RemoveOptions extends WaitOptions {
  /**
   * Also removes the item if it is running, and aborts its `lease.signal`. Its handler may work on for a while, beside
   * the next item of its key. @default false
   */
  readonly running?: boolean | undefined
}

/** What `Queue.remove` needs of a listed item. Only an item with a key needs its `revision`. */
export type ItemToRemove = Pick<ListedItem<unknown>, 'id'> & Partial<Pick<ListedItem<unknown>, 'revision'>>

/** Resolves with whether it has removed the item. */
export async function removeItem(
  context: QueueContext,
  listed: ItemToRemove,
  { running = false }: RemoveOptions,
  signal: AbortSignal,
): Promise<boolean> {
  const { id, revision } = checked(listed)
  if (typeof running !== 'boolean') throw badArguments('remove: running must be true or false')
  const internals = internalsOf(context.zk)
  let delays = delayIn(listed)
  // A write checks what was read, so only a refusal needs a current state.
  let isFresh = false
  for (const retry = new Retry(internals, signal); ; delays = new Map()) {
    const item = (await readStates(context, [id], signal, delays))[0]!
    const mayGo = running || item.status !== 'running'
    const steps = mayGo ? await stepsFor(context, await withLease(context, item, signal), revision, signal) : undefined
    if (steps === undefined && isFresh) break
    if (steps === undefined) {
      await sync(context, signal)
      isFresh = true
      continue
    }
    const conflict = await writeOnce(context, steps, signal)
    if (conflict === undefined) return true
    await retry.after(conflict)
  }
  // An earlier call may have removed the item, and timed out before the store had that.
  await internals.durability.stored(undefined, signal)
  return false
}

/** For a tool: why `remove` has resolved with false. The code is NO_NODE, BAD_VERSION, or NOT_EMPTY for a lease. */
export async function notRemovedError(
  zk: AnyClient,
  path: string,
  listed: ItemToRemove,
  signal: AbortSignal,
): Promise<ZooKeeperError> {
  const { id, revision } = checked(listed)
  const item = (await readStates({ zk, layout: new QueueLayout(path) }, [id], signal))[0]!
  const { entry, pointer } = item
  if (entry === undefined) return new ZooKeeperError('NO_NODE', `${path} has no item ${id}. It may be done`, { path })
  return revision === undefined || revision === revisionOf(entry, pointer) || isRunOf(revision, item)
    ? new ZooKeeperError('NOT_EMPTY', `the item ${id} is running, so it stays`, { path })
    : new ZooKeeperError('BAD_VERSION', `the item ${id} has the value of another put, so it stays`, { path })
}

/** For a tool: whether `remove` would end only the item's run, because a later put waits behind it. */
export async function endsOnlyRun(zk: AnyClient, path: string, listed: ItemToRemove, signal: AbortSignal) {
  const { id, revision } = checked(listed)
  const item = (await readStates({ zk, layout: new QueueLayout(path) }, [id], signal))[0]!
  return revision !== undefined && isRunOf(revision, item)
}

function checked(listed: ItemToRemove): { readonly id: string; readonly revision: bigint | undefined } {
  const { id, revision }: Partial<Record<keyof ItemToRemove, unknown>> = Object(listed)
  const advice = 'Pass an item that items() has listed'
  if (typeof id !== 'string' || id === '' || id.includes('/') || validatePath(`/${id}`) !== undefined)
    throw badArguments(`remove: the item has no valid id. ${advice}`)
  if (typeof revision === 'string' && /^\d{1,20}$/.test(revision)) return { id, revision: BigInt(revision) }
  if (revision !== undefined) throw badArguments(`remove: the revision must be a string of digits. ${advice}`)
  if (hashOf(id) === undefined) return { id, revision }
  throw badArguments(`remove: ${id} has a key, so only its revision tells it from a later put. ${advice}`)
}

/** The delay that was listed. With it, the first attempt need not list all delays. */
function delayIn({ id, dueAt }: ItemToRemove & { readonly dueAt?: unknown }): Map<string, string> {
  return new Map(dueAt instanceof Date ? [[id, delayName(id, dueAt.getTime(), false)]] : [])
}

/** Undefined if the queue does not have that revision of the item. */
async function stepsFor(
  { layout, folders }: QueueContext,
  item: ItemState,
  revision: bigint | undefined,
  signal: AbortSignal,
): Promise<MultiOp<Uint8Array>[] | undefined> {
  const { id, entry, pointer, lease } = item
  if (entry === undefined) return undefined
  const isListed = revision === undefined || revision === revisionOf(entry, pointer)
  if (!isListed && !isRunOf(revision, item)) return undefined
  const acl = await folders.acl(signal)
  const ofLease = lease === undefined ? [] : [op.delete(joinPath(layout.entry(id), lease))]
  // The next taker queues the later put, as after a crash.
  if (!isListed) return [...ofLease, op.delete(layout.lock(id))]
  return [...ofLease, ...removalSteps(layout, item, acl), ...keyRemovalSteps(layout, item)]
}

/** Whether a taker has claimed the item with this revision, and a later put has come since. */
function isRunOf(revision: bigint, item: ItemState): boolean {
  const { entry, lock } = item
  return hasLaterPut(item) && entry!.czxid <= revision && revision < lock!.czxid
}
