/** The failed items of a queue, with the reason. They stay until the application puts them back or discards them. */

import { type MultiOp, op } from '../../client/calls/transaction.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { json, raw } from '../../client/values/codec.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { once } from '../lease/once.ts'
import { answered } from '../lease/scope.ts'
import { childrenOf } from '../lease/znodes.ts'
import { sortedEntries, yieldThread } from './batches.ts'
import { type ItemState, readStates, removalSteps, unlessMissing } from './item-states.ts'
import type { QueueContext, RunStep } from './queue-context.ts'
import type { Failure } from './queue-item.ts'
import { keepingUsedKeys, keyRemovalSteps, newItemSteps } from './queue-keys.ts'
import { deliveriesOf, entryPrefix, hashOf, nextNumber, priorityOf } from './queue-layout.ts'

/** An item that a `Queue` no longer delivers, and why. */
export interface DeadLetter<T> {
  /** The id of the item. */
  readonly id: string
  /** Undefined also if the codec or the schema refuses it. */
  readonly value: T | undefined
  readonly priority: number
  /** The messages of its last error and of those inside it. If its workers lost their sessions, it says so. */
  readonly reason: string
  readonly deliveries: number
  /** The name of the last taker. */
  readonly taker: string
  /** When it became a dead letter, by the leader's clock. */
  readonly since: Date
}

/** How many letters are read at once, so that their values fit into an answer. */
const LETTERS_AT_ONCE = 20
const LETTERS_PER_SLICE = 10 * LETTERS_AT_ONCE

/** All letters, those of the highest priority first. */
export async function readLetters<T>(
  { zk, layout, itemCodec }: QueueContext,
  runStep: RunStep,
): Promise<DeadLetter<T>[]> {
  const internals = internalsOf(zk)
  const letters: DeadLetter<T>[] = []
  const ids = await sortedEntries(zk, await runStep(signal => childrenOf(zk, layout.dead, signal, false)))
  for (let first = 0; first < ids.length; first += LETTERS_AT_ONCE) {
    if (first % LETTERS_PER_SLICE === 0 && ids.length > LETTERS_PER_SLICE) await yieldThread(zk)
    const some = ids.slice(first, first + LETTERS_AT_ONCE)
    const reasonReads = some.map(id => op.get(layout.letter(id)))
    const valueReads = some.map(id => op.get(layout.entry(id)))
    const read = async (signal: AbortSignal) => {
      const [reasons, values] = await Promise.all([
        zk.withCodec(json).multiRead(reasonReads, { signal }),
        zk.withCodec(itemCodec).multiRead(valueReads, { signal }),
      ])
      // A value that cannot be read comes without its Stat.
      const stats = values.map((value, at) =>
        value instanceof ZooKeeperError ? zk.exists(layout.entry(some[at]!), { signal }) : value.stat,
      )
      return [reasons, await Promise.all(stats), values] as const
    }
    const [reasons, items, values] = await runStep(signal => answered(internals, signal, () => read(signal)))
    for (const [index, id] of some.entries()) {
      const why = reasons[index]!
      const item = items[index]
      const value = values[index]!
      // The letter was put back or discarded meanwhile.
      if (why instanceof ZooKeeperError || item === undefined) continue
      letters.push({
        id,
        value: value instanceof ZooKeeperError ? undefined : (value.value as T | undefined),
        priority: priorityOf(id),
        ...(why.value as Failure),
        deliveries: deliveriesOf(item),
        since: new Date(why.stat.ctime),
      })
    }
  }
  return letters
}

/** Throws BAD_ARGUMENTS unless `letter` has a valid id. */
export function idOf(letter: Pick<DeadLetter<unknown>, 'id'>): string {
  const id: unknown = letter?.id
  if (typeof id === 'string' && id !== '' && !id.includes('/')) return id
  throw badArguments('a dead letter must have a string as its id; pass one that dead() returned')
}

/** Requeues a dead letter as the last item of its priority, and resets its delivery count. */
export async function putBack(context: QueueContext, id: string, signal: AbortSignal): Promise<void> {
  const [steps] = await putBackSteps(context, [[await readLetter(context, id, signal)]], signal)
  await write(context, steps!, signal)
}

export async function discard(context: QueueContext, id: string, signal: AbortSignal): Promise<void> {
  const { layout, folders } = context
  const item = await readLetter(context, id, signal)
  const acl = await folders.acl(signal)
  await write(context, [...removalSteps(layout, item, acl), ...keyRemovalSteps(layout, item)], signal)
}

/** The steps of `putBack`, by batch. A letter is only removed if its entry is gone, or its key has a later item. */
export async function putBackSteps(
  context: QueueContext,
  batches: readonly ItemState[][],
  signal: AbortSignal,
): Promise<MultiOp<Uint8Array>[][]> {
  const { zk, layout, folders } = context
  const acl = await folders.acl(signal)
  const read = async (paths: readonly string[]) => {
    const steps = paths.map(path => op.get(path))
    const results = await answered(internalsOf(zk), signal, () => zk.withCodec(raw).multiRead(steps, { signal }))
    return results.map(result => unlessMissing(result))
  }
  const paths = batches.map(items => items.map(({ id }) => layout.entry(id)))
  const [[entries], values] = await Promise.all([read([layout.entries]), Promise.all(paths.map(read))])
  let number = entries === undefined ? 0 : nextNumber(entries.stat)
  const stepsOf = (item: ItemState, data: Uint8Array | undefined): MultiOp<Uint8Array>[] => {
    const { id, entry, pointer } = item
    const [priority, hash] = [priorityOf(id), hashOf(id)]
    if (entry === undefined || (hash !== undefined && pointer === undefined)) return keyRemovalSteps(layout, item)
    const placement = { acl, number: number++ }
    if (hash === undefined) return [op.create(layout.entry(entryPrefix(priority)), data, { sequential: true, acl })]
    const value = { data, priority, delay: 0, now: undefined }
    return [op.delete(layout.pointer(id)), ...newItemSteps(context, hash, value, placement)]
  }
  return batches.map((items, batch) =>
    items.flatMap((item, at) => [...removalSteps(layout, item, acl), ...stepsOf(item, values[batch]![at]?.value)]),
  )
}

async function readLetter(context: QueueContext, id: string, signal: AbortSignal): Promise<ItemState> {
  const { zk, layout } = context
  // Another instance may have listed the letter.
  await answered(internalsOf(zk), signal, () => zk.sync(layout.root, { signal }))
  const item = (await readStates(context, [id], signal))[0]!
  if (item.hasLetter) return item
  // An earlier call may have removed the letter, and timed out before the store had that.
  await internalsOf(zk).durability.stored(undefined, signal)
  throw new ZooKeeperError('NO_NODE', `${layout.root} has no dead letter ${id}`, { path: layout.letter(id) })
}

/** The first step deletes the letter. */
function write(
  { durableZk: zk, layout }: QueueContext,
  steps: readonly MultiOp<Uint8Array>[],
  signal: AbortSignal,
): Promise<void> {
  return keepingUsedKeys(layout, steps, kept =>
    once(internalsOf(zk), signal, 'NO_NODE', () => zk.withCodec(raw).multi(kept, { signal })),
  )
}
