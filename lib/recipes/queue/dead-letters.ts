/** The failed items of a queue, with the reason. They stay until the application puts them back or discards them. */

import { type MultiOp, op } from '../../client/calls/transaction.js'
import { internalsOf } from '../../client/session/client-internals.js'
import { badArguments } from '../../client/values/client-options.js'
import { json, raw } from '../../client/values/codec.js'
import { ZooKeeperError } from '../../model/errors.js'
import { once } from '../lease/once.js'
import { answered } from '../lease/scope.js'
import { childrenOf } from '../lease/znodes.js'
import type { Failure, QueueContext } from './queue-item.js'
import { compareEntries, deliveriesOf, entryPrefix, priorityOf } from './queue-layout.js'

/** An item that a `Queue` no longer delivers, and why. */
export interface DeadLetter<T> {
  /** The id of the item. */
  readonly id: string
  /** Undefined also if the client's codec cannot decode it. */
  readonly value: T | undefined
  readonly priority: number
  /** The reason that its last taker gave. */
  readonly reason: string
  readonly deliveries: number
  /** The name of the last taker. */
  readonly taker: string
  /** When it became a dead letter, by the leader's clock. */
  readonly since: Date
}

/** How many letters are read at once, so that their values fit into an answer. */
const LETTERS_AT_ONCE = 20

/** All letters, those of the highest priority first. */
export async function readLetters<T>({ zk, layout }: QueueContext, signal: AbortSignal): Promise<DeadLetter<T>[]> {
  const internals = internalsOf(zk)
  const letters: DeadLetter<T>[] = []
  const ids = (await childrenOf(zk, layout.dead, signal)).sort(compareEntries)
  for (let first = 0; first < ids.length; first += LETTERS_AT_ONCE) {
    const some = ids.slice(first, first + LETTERS_AT_ONCE)
    const reasonReads = some.map(id => op.get(layout.letter(id)))
    const valueReads = some.map(id => op.get(layout.entry(id)))
    const [reasons, items, values] = await Promise.all([
      answered(internals, signal, () => zk.withCodec(json).multiRead(reasonReads, { signal })),
      answered(internals, signal, () => Promise.all(some.map(id => zk.exists(layout.entry(id), { signal })))),
      answered(internals, signal, () => zk.multiRead(valueReads, { signal })),
    ])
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
  const { zk, layout, folders } = context
  const acl = await folders.acl(signal)
  const { value } = await answered(internalsOf(zk), signal, () => zk.withCodec(raw).get(layout.entry(id), { signal }))
  const path = layout.entry(entryPrefix(priorityOf(id)))
  await discard(context, id, signal, [op.create(path, value, { sequential: true, acl })])
}

/** @param further steps of the same transaction */
export async function discard(
  { zk, layout }: QueueContext,
  id: string,
  signal: AbortSignal,
  further: readonly MultiOp<Uint8Array>[] = [],
): Promise<void> {
  const steps = [op.delete(layout.letter(id)), op.delete(layout.lock(id)), op.delete(layout.entry(id)), ...further]
  await once(internalsOf(zk), signal, 'NO_NODE', () => zk.withCodec(raw).multi(steps, { signal }))
}
